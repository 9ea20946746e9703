import { sh } from '../../core/shell.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { ask, askStable, type Queries } from '../../engine/fact.ts';
import { defineStep, type Plan, refuse, unchanged } from '../../engine/step.ts';
import { type Content, type FileState, noContent, noFile } from '../facts/file.ts';
import { type KernelModuleState, kernelModule } from '../facts/kernel-module.ts';
import { withSbin } from '../facts/sbin.ts';
import { sysctlInUse } from '../facts/sysctl.ts';
import { argumentsOf, choice, path, text } from './arguments.ts';
import { ChangeParts } from './change-parts.ts';
import { type FileTarget, fileTargetQueries, planFileWrite } from './file-write.ts';
import { run } from './run-action.ts';

const args = argumentsOf(['name'], {
  name: text('The module, for instance br_netfilter.'),
  state: choice(['present', 'absent'], 'Loaded (the default) or not.'),
  params: text(
    'Module parameters. If the module is loaded at boot, they are also written to /etc/modprobe.d/NAME.conf.',
  ),
  persistent: choice(
    ['disabled', 'present', 'absent'],
    'Whether a file in /etc/modules-load.d loads it at boot. `disabled` leaves that file alone. Default: present for `kernel_module`, disabled for `modprobe`.',
  ),
  load_file: path('The file that loads the module at boot. Default /etc/modules-load.d/NAME.conf.'),
});

interface Observed extends FileTarget {
  readonly module: KernelModuleState;
  /** Only for br_netfilter: the parameter that Kubernetes requires. */
  readonly bridgeFilter?: string;
  /** The modprobe.d file with the module's parameters, if there are any. */
  readonly options?: FileState;
  readonly optionsText?: Content;
  readonly optionsParent?: FileState;
}

function moduleStep(name: string, isPersistent: boolean, summary: string) {
  return defineStep<typeof args, Observed>({
    name,
    summary,
    // Without the name, so that the items of a loop share a line.
    does: ({ state }) => (state === 'absent' ? 'unload kernel modules' : 'load kernel modules'),
    args,
    freeForm: 'name',
    examples: [`- ${name}: name=br_netfilter persistent=present`],
    look(args): Queries<Observed> {
      const site = {
        module: ask(kernelModule(args.name)),
        ...fileTargetQueries(fileOf(args)),
        ...(args.name === 'br_netfilter'
          ? { bridgeFilter: askStable(sysctlInUse('net.bridge.bridge-nf-call-iptables')) }
          : {}),
      };
      if (args.params === undefined) return site;
      const {
        file: options,
        content: optionsText,
        parent: optionsParent,
      } = fileTargetQueries(optionsFile(args));
      return { ...site, options, optionsText, optionsParent };
    },
    plan(observed, args): Plan<Observed> {
      const { name: module, state = 'present' } = args;
      const persistent = args.persistent ?? (isPersistent ? state : 'disabled');
      const file = fileOf(args);
      const parts = new ChangeParts<Observed>();
      if (state === 'present' && observed.module === 'missing') {
        return refuse(
          `kernel module ${module} is neither built in nor installed for the running kernel`,
          'Install the package that has it (kernel-modules-extra, linux-modules-extra-…), or reboot into the installed kernel.',
        );
      }
      if (state === 'present' && observed.module === 'available') {
        const parameters = (args.params ?? '').split(/\s+/).filter((word) => word !== '');
        parts.add(
          'not loaded',
          run(
            `load ${module}`,
            sh`${withSbin}; modprobe -- ${module} ${parameters}`,
            dangerSubject('module-load', module),
          ),
        );
        // The default of the parameter. Source: Documentation/networking/ip-sysctl.rst of Linux.
        parts.after = { module: 'loaded', ...(module === 'br_netfilter' ? { bridgeFilter: '1' } : {}) };
      }
      if (state === 'absent' && observed.module === 'loaded') {
        parts.add(
          'currently loaded',
          run(
            `unload ${module}`,
            sh`${withSbin}; modprobe -r -- ${module}`,
            dangerSubject('module-unload', module),
          ),
        );
        parts.after = { module: 'available' };
      }
      let bootPhrase = `${persistent === 'absent' ? 'disable' : 'enable'} kernel modules at boot`;
      if (persistent === 'present' && observed.module !== 'built-in') {
        const writePlan = planFileWrite(observed, { path: file, content: `${module}\n`, makeParents: true });
        parts.join(writePlan, 'not loaded at boot');
        const { options, optionsText, optionsParent } = observed;
        if (options !== undefined && optionsText !== undefined && optionsParent !== undefined) {
          const place = { file: options, content: optionsText, parent: optionsParent, me: observed.me };
          const content = `options ${module} ${args.params?.trim()}\n`;
          const written = planFileWrite(place, { path: optionsFile(args), content, makeParents: true });
          const { after } = parts;
          if (writePlan.verdict === 'unchanged') bootPhrase = 'set the parameters of kernel modules';
          parts.join(written, 'parameters are not set at boot');
          if (written.verdict === 'change')
            parts.after = { ...after, options: written.after?.file, optionsText: written.after?.content };
        }
      } else if (persistent === 'absent' && observed.file.self !== undefined) {
        parts.add('loaded at boot', { kind: 'remove', path: file, danger: 'none' });
        parts.after = { ...parts.after, file: noFile, content: noContent };
      }
      return parts.plan(unchanged(`${module} is ${observed.module}`, { name: module }), {
        subject: module,
        does: parts.after.module === undefined ? [bootPhrase] : undefined,
        after: parts.after,
        touches: parts.after.module === undefined ? [] : effectsOf(module),
        result: () => ({ name: module, state }),
      });
    },
  });
}

/** The kernel parameters that come with the modules of k3s. None of these modules needs another of them. Source: `modinfo`, /proc/sys. */
const knownParameters: Readonly<Record<string, readonly string[]>> = {
  overlay: [],
  br_netfilter: ['net.bridge.*'],
  nf_conntrack: ['net.netfilter.*', 'net.nf_conntrack_max'],
};

/** The facts that loading or unloading a module can change. */
function effectsOf(module: string): readonly string[] {
  return Object.hasOwn(knownParameters, module)
    ? (knownParameters[module] ?? []).map((name) => `sysctl:${name}`)
    : ['sysctl:*', 'kernel-module:*'];
}

function optionsFile({ name }: { readonly name: string }): string {
  return `/etc/modprobe.d/${name}.conf`;
}

function fileOf(args: { readonly name: string; readonly load_file?: string }): string {
  return args.load_file ?? `/etc/modules-load.d/${args.name}.conf`;
}

export const kernelModuleStep = moduleStep('kernel_module', true, 'Loads a kernel module, now and at boot.');

/** community.general's `modprobe`, which changes nothing for the next boot by default. */
export const modprobeStep = moduleStep('modprobe', false, 'Loads or unloads a kernel module.');
