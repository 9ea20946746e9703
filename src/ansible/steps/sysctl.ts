import { posix } from 'node:path';
import type { Static } from '@sinclair/typebox';
import { sh } from '../../core/shell.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { ask, askStable } from '../../engine/fact.ts';
import { defineStep, type Notice, refuse, unchanged, unchangedBut } from '../../engine/step.ts';
import { normalSysctlValue, sysctlInUse, sysctlPath } from '../facts/sysctl.ts';
import {
  isReadAtBoot,
  laterSetting,
  type SysctlFiles,
  type SysctlSetting,
  settingIn,
  sysctlConf,
  sysctlConfLink,
  sysctlFiles,
  sysctlSettings,
  withFile,
} from '../facts/sysctl-files.ts';
import { argumentsOf, choice, flag, path, text } from './arguments.ts';
import { ChangeParts } from './change-parts.ts';
import { unreadable } from './edited-file.ts';
import { sysctlNotAtBoot, sysctlReplacedAtBoot } from './error-codes.ts';
import { fileTargetQueries, planFileWrite } from './file-write.ts';
import { run } from './run-action.ts';

const args = argumentsOf(['name'], {
  name: text('The kernel parameter, for instance net.ipv4.ip_forward.', { aliases: ['key'] }),
  value: text('Its value.', { aliases: ['val'] }),
  state: choice(['present', 'absent'], 'Whether the file sets the parameter. Default present.'),
  sysctl_file: path(
    'The file that sets the parameter at boot. Default /etc/sysctl.conf, which is linked into /etc/sysctl.d where systemd would not read it.',
  ),
  reload: flag('Also applies the value to the running kernel. Default true.'),
  sysctl_set: flag('Applies the value to the running kernel even with reload: false.'),
  ignoreerrors: flag('If the kernel does not have the parameter, only writes the file.'),
  if_present: flag('If the kernel does not have the parameter, does nothing.'),
});

export const sysctlStep = defineStep({
  name: 'sysctl',
  summary: 'Sets a kernel parameter, persistently.',
  does: phraseOf,
  args,
  examples: [
    `- sysctl:
    name: net.ipv4.ip_forward
    value: 1
    sysctl_file: /etc/sysctl.d/90-k3s.conf`,
  ],
  look: ({ name, state, sysctl_file = sysctlConf }) => ({
    inUse: (state === 'absent' ? askStable : ask)(sysctlInUse(name)),
    files: ask(sysctlFiles),
    settings: ask(sysctlSettings(name)),
    ...fileTargetQueries(sysctl_file),
  }),
  plan(observed, args) {
    const { name, sysctl_file: file = sysctlConf } = args;
    const { inUse } = observed;
    const isPresent = args.state !== 'absent';
    const unknown = `the running kernel has no parameter ${name}`;
    if (isPresent && args.value === undefined)
      return refuse('value is missing', 'Add value, or set state: absent.');
    if (isPresent && args.if_present === true && inUse === undefined) return unchanged(unknown);
    const value = normalSysctlValue(args.value ?? '');
    const refusal = unreadable(observed, file);
    if (refusal !== undefined) return refusal;
    const before = observed.content.text ?? '';
    const text = withSetting(before, name, isPresent ? value : undefined);
    const parts = new ChangeParts<typeof observed>();
    if (text !== before) {
      const writePlan = planFileWrite(observed, { path: file, content: text, follow: true });
      parts.join(writePlan, isPresent ? `not set to ${value} in ${file}` : `still set in ${file}`);
    }
    const isLinked = isPresent && file === sysctlConf && !isReadAtBoot(observed.files, file);
    if (isLinked && !observed.files.some(({ path }) => path === sysctlConfLink)) {
      const link = sh`mkdir -p ${posix.dirname(sysctlConfLink)} && ln -sfn ../sysctl.conf ${sysctlConfLink}`;
      parts.add(`${file} is not read at boot`, run(`link ${sysctlConfLink} to ${file}`, link));
      parts.after = {
        ...parts.after,
        files: withFile(observed.files, { path: sysctlConfLink, target: file }),
      };
    }
    const warning = isPresent ? warningOf({ ...observed, ...parts.after }, name, value, file) : undefined;
    const setsRunning = isPresent && (args.reload !== false || args.sysctl_set === true);
    if (setsRunning && inUse === undefined && args.ignoreerrors !== true) {
      return refuse(
        unknown,
        'Load its kernel module first (kernel_module: br_netfilter), correct the name, or set ignoreerrors: true.',
      );
    }
    const changesRunning = setsRunning && inUse !== undefined && inUse !== value;
    if (changesRunning) {
      const script = sh`printf '%s\\n' ${value} >${sysctlPath(name)}`;
      parts.add(
        `currently ${inUse}, not ${value}`,
        run(`set ${name} to ${value}`, script, dangerSubject('sysctl', name, value)),
      );
      parts.diff.push({ subject: `sysctl ${name}`, before: inUse, after: value });
      parts.after = { ...parts.after, inUse: value };
    }
    const because = isPresent ? `${name} is ${value}` : `${file} does not set ${name}`;
    return parts.plan(warning === undefined ? unchanged(because) : unchangedBut(because, warning), {
      subject: name,
      does: isPresent && !changesRunning ? [`${phraseOf(args)} at boot`] : undefined,
      after: parts.after,
      warning,
    });
  },
});

/** The effect of well-known settings. */
const knownSettings: ReadonlyMap<string, string> = new Map([
  ['net.ipv4.ip_forward=1', 'enable IP forwarding'],
  ['net.ipv4.ip_forward=0', 'disable IP forwarding'],
]);

function phraseOf({ name, value, state, sysctl_file = sysctlConf }: Partial<Static<typeof args>>): string {
  if (name !== undefined && state === 'absent') return `remove ${name} from ${sysctl_file}`;
  if (name === undefined || value === undefined) return 'set a kernel parameter';
  return knownSettings.get(`${name}=${value}`) ?? `set ${name} to ${value}`;
}

/** Warns if the value will not survive a reboot. */
function warningOf(
  { files, settings }: { readonly files: SysctlFiles; readonly settings: readonly SysctlSetting[] },
  name: string,
  value: string,
  file: string,
): Notice | undefined {
  if (!isReadAtBoot(files, file)) return sysctlNotAtBoot({ name, value, file });
  const later = laterSetting(files, settings, file, value);
  return later === undefined ? undefined : sysctlReplacedAtBoot({ name, value, file, later });
}

/** Sets a parameter in a sysctl file, or removes it if `value` is undefined. Of duplicate lines, only the last is kept. */
export function withSetting(content: string, name: string, value: string | undefined): string {
  const all = content === '' ? [] : content.replace(/\n$/, '').split('\n');
  const values = all.map((line) => {
    const setting = settingIn(line);
    return setting !== undefined && sysctlPath(setting.name) === sysctlPath(name) ? setting.value : undefined;
  });
  const last = values.findLastIndex((one) => one !== undefined);
  const desired = value === undefined ? [] : [`${name}=${value}`];
  const kept = all.flatMap((line, index) => {
    if (values[index] === undefined) return [line];
    if (index !== last) return [];
    return values[index] === value ? [line] : desired;
  });
  const text = [...kept, ...(last < 0 ? desired : [])].join('\n');
  return text === '' ? '' : `${text}\n`;
}
