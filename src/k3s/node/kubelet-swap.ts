import { posix } from 'node:path';
import { type Content, contentOf, touchesOfPath } from '../../ansible/facts/file.ts';
import { type HostFacts, hostFacts } from '../../ansible/facts/host.ts';
import { argumentsOf, flag } from '../../ansible/steps/arguments.ts';
import { type FileTarget, fileTargetQueries, planFileWrite } from '../../ansible/steps/file-write.ts';
import { sh } from '../../core/shell.ts';
import type { Action } from '../../engine/action.ts';
import { ask, askStable, type Fact, type Queries } from '../../engine/fact.ts';
import { change, type Plan, refuse, unchanged } from '../../engine/step.ts';
import { k3sStep } from '../node-view/k3s-step.ts';
import { k3sNode } from '../node-view/node.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { writtenSettings } from '../node-view/written-settings.ts';
import { settingValues } from '../rules/effective-setting.ts';
import { configFolder, fleetConfigPath } from '../rules/paths.ts';
import { makeFolder, rootFile } from './root-files.ts';

/** The kubelet configuration that `config.yaml.d/90-fleet.yaml` refers to if pods may swap. */
export const kubeletSwapPath = posix.join(configFolder, 'fleet-kubelet.yaml');
/** Used instead if the user already has a kubelet configuration file. */
const swapFolder = posix.join(configFolder, 'fleet-kubelet.conf.d');

const banner =
  '# Written by fleet (swap: limited): burstable pods may swap in proportion to the memory that they ask for.';
const content = `${banner}
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
failSwapOn: false
memorySwap:
  swapBehavior: LimitedSwap
`;

interface SwapConfig {
  readonly path: string;
  /** For `kubelet-arg`. */
  readonly argument: string;
}

/** k3s uses only the last `config=` and the last `config-dir=`, but combines the two. `undefined` if the user sets both. */
export function kubeletSwapConfig(node: K3sNodeView): SwapConfig | undefined {
  const own = kubeletArguments(node);
  if (!own.some((argument) => argument.startsWith('config=')))
    return { path: kubeletSwapPath, argument: `config=${kubeletSwapPath}` };
  if (own.some((argument) => argument.startsWith('config-dir='))) return undefined;
  return { path: posix.join(swapFolder, 'swap.conf'), argument: `config-dir=${swapFolder}` };
}

function kubeletArguments(node: K3sNodeView): readonly string[] {
  return settingValues('kubelet-arg', writtenSettings(node)).map((one) => one.replace(/^--/, ''));
}

/** Writes the configuration again, after all of /etc/rancher/k3s was removed. */
export function kubeletSwapFile(node: K3sNodeView): readonly Action[] {
  const desired = node.settings.swapLimited ? kubeletSwapConfig(node) : undefined;
  return desired === undefined
    ? []
    : [makeFolder(posix.dirname(desired.path)), rootFile(desired.path, content, '0644')];
}

const args = argumentsOf([], { wanted: flag('Whether the step does anything. Default true.') });

type Observed = FileTarget & {
  readonly facts: HostFacts;
  /** fleet's config drop-in for k3s. */
  readonly config: Content;
  readonly copies: readonly string[];
};

/** @see https://kubernetes.io/docs/concepts/cluster-administration/swap-memory-management/ */
export const k3sKubeletSwapStep = k3sStep<typeof args, Partial<Observed>>({
  name: 'k3s_kubelet_swap',
  nodeEffect: 'live',
  summary:
    "With `swap: limited` there is a kubelet configuration that lets burstable pods swap. Otherwise there is none, also no copy of k3s, as soon as k3s' configuration does not refer to it: until then `register` gets `removed_later`.",
  does: 'allow pods to use swap',
  args,
  examples: ['- k3s_kubelet_swap:\n'],
  look(args, host): Queries<Partial<Observed>> {
    if (args.wanted === false) return {};
    const node = k3sNode(host);
    return {
      facts: askStable(hostFacts),
      config: ask(contentOf(fleetConfigPath)),
      copies: ask(kubeletCopies(node.settings.k3sServerLocation, banner)),
      ...fileTargetQueries(kubeletSwapConfig(node)?.path ?? kubeletSwapPath),
    };
  },
  plan(found, args, host): Plan<Partial<Observed>> {
    if (args.wanted === false) return unchanged('no settings for swap are left');
    const observed = found as Observed;
    const node = k3sNode(host);
    const desired = kubeletSwapConfig(node);
    if (!node.settings.swapLimited) return planWithout(observed, desired?.path ?? kubeletSwapPath);
    if (observed.facts.cgroupVersion === 1) {
      return refuse(
        'swap: limited needs cgroup v2, and the host has v1',
        'Boot it with systemd.unified_cgroup_hierarchy=1, or set swap: off.',
      );
    }
    if (desired === undefined) {
      return refuse(
        'swap: limited needs a kubelet configuration of its own, but kubelet-arg already has both config and config-dir',
        'Add memorySwap: {swapBehavior: LimitedSwap} to your kubelet configuration, and set swap: keep.',
      );
    }
    const plan = planFileWrite(observed, {
      path: desired.path,
      content,
      mode: '0644',
      owner: 'root',
      group: 'root',
      makeParents: true,
    });
    const hasContent = observed.file.self?.type === 'file' && observed.content.text === content;
    return plan.verdict === 'change' && hasContent
      ? { ...plan, does: ['set the owner and mode of the swap settings of the kubelet'] }
      : plan;
  },
});

/** k3s does not start without a file that its configuration names, so the file stays until that has changed. */
function planWithout({ file, content: found, config, copies = [] }: Observed, path: string): Plan<Observed> {
  const isUsed = config?.text?.includes(path) === true;
  const unused = [...copies, ...(file.self === undefined || isUsed ? [] : [path])];
  const [first, ...rest] = unused.map((each): Action => ({ kind: 'remove', path: each, danger: 'none' }));
  if (first === undefined)
    return unchanged(
      isUsed ? `k3s' configuration still refers to ${path}, which is removed later` : 'swap is not limited',
      { removed_later: isUsed },
    );
  return change('swap is no longer limited', [first, ...rest], {
    does: ['remove the swap settings of the kubelet'],
    diff: unused.map((subject) => ({
      subject,
      before: subject === path ? found.text : content,
      after: undefined,
    })),
    after: { copies: [] },
    result: () => ({ removed_later: isUsed }),
    touches: unused.flatMap((each) => touchesOfPath(each)),
  });
}

/**
 * The copies of a kubelet configuration that k3s keeps in its data directory and reads again at every start, even if no
 * `kubelet-arg` names the original any more. k3s 1.32 and later do this.
 * @param firstLine of the original
 */
function kubeletCopies(dataFolder: string, firstLine: string): Fact<readonly string[]> {
  return {
    key: `k3s:kubelet-copies:${dataFolder}`,
    sh: sh`for copy in ${dataFolder}/agent/etc/kubelet.conf.d/10-cli-config.conf ${dataFolder}/agent/etc/kubelet.conf.d/20-cli-config-dir/*; do
  if [ -f "$copy" ] && read -r line < "$copy" && [ "$line" = ${firstLine} ]; then echo "$copy"; fi
done; true`,
    parse: ({ stdout }) => stdout.split('\n').filter((line) => line !== ''),
    // k3s creates the copies at startup.
    volatile: true,
  };
}
