import { argumentsOf, flag } from '../../ansible/steps/arguments.ts';
import { scaled } from '../../core/timeout-factor.ts';
import { type Wait, waitUntil } from '../../engine/action.ts';
import { askEach, askStable, type Fact, type Queries } from '../../engine/fact.ts';
import { hostless } from '../../engine/phrase.ts';
import { change, type HostView, type Plan, unchanged, unchangedBut } from '../../engine/step.ts';
import { delaysPods, type ImageImport } from '../facts/image-import.ts';
import { type K3sNodes, k3sNodes } from '../facts/nodes.ts';
import { addonNamespace, packagedAddons } from '../health/facts/absent-addons.ts';
import { clusterWorkloads, type WorkloadsReading } from '../health/facts/cluster-workloads.ts';
import type { NotRunning } from '../health/finding.ts';
import { atPresent, isListed, notRunningIn } from '../health/not-running.ts';
import { companions } from '../host/companions.ts';
import { inputOf } from '../inventory/operation-inputs.ts';
import { importFacts, importsInCluster } from '../node/import-watch.ts';
import { servesApi, usesCustomCni } from '../node/readiness.ts';
import { k3sStep } from '../node-view/k3s-step.ts';
import { k3sNode } from '../node-view/node.ts';
import type { NodeStates } from '../pods/pod-verdict.ts';
import { addonsNotRunning } from './error-codes.ts';

const args = argumentsOf([], {
  wait: flag(
    'Waits up to node_ready_timeout for the add-ons to run. Pods that cannot start are not waited for.',
  ),
});

interface Observed {
  readonly workloads?: WorkloadsReading;
  readonly nodes?: K3sNodes;
  /** By host. Absent without `airgap_dir`. */
  readonly imports?: ReadonlyMap<string, ImageImport | undefined>;
}

/** The result of `k3s_addons`. Add-ons have their own names, and other workloads `namespace/name`. */
export type AddonsState = {
  /** What is not running yet, and probably will. */
  readonly starting?: readonly string[];
  /** The add-ons that have failed. */
  readonly stuck?: readonly string[];
  /** The other workloads that have failed. */
  readonly notRunning?: readonly string[];
  /** The API has not listed the workloads or the nodes, so nothing is known. */
  readonly isUnchecked?: true;
};

/**
 * Runs on one server of the cluster: `run_once`. Pods that are not running do not fail the step, because the cause may be outside
 * the cluster (a registry, a network plugin to be installed later).
 */
export const k3sAddonsStep = k3sStep<typeof args, Observed>({
  name: 'k3s_addons',
  k3s: { isDocumented: true },
  summary:
    'Checks that the enabled k3s add-ons are running: CoreDNS, local storage, metrics-server, Traefik and its ServiceLB pods. A warning names those that cannot start, and the reason. The result names all workloads that are starting or have failed.',
  does: ({ wait }) => hostless(wait === true ? 'wait for the add-ons' : 'check the add-ons'),
  readsOnly: true,
  args,
  examples: ['- k3s_addons: {wait: true}\n  run_once: true\n', '- k3s_addons:\n  run_once: true\n'],
  look(_args, host) {
    const node = k3sNode(host);
    if (!servesApi(node) || inputOf(host, 'reports_drift')) return {};
    return { workloads: askStable(clusterWorkloads(node)), nodes: askStable(k3sNodes), ...askImports(host) };
  },
  plan({ workloads, nodes, imports }, args, host): Plan<Observed> {
    if (workloads === undefined || nodes === undefined)
      return unchanged('the workloads are not checked here');
    if ('unavailable' in workloads) return unchecked(workloads.unavailable);
    if ('unavailable' in nodes) return unchecked(nodes.unavailable);
    const unready = new Set(nodes.nodes.flatMap(({ name, ready }) => (ready ? [] : name)));
    // A node may join during the wait.
    const states = { get: (name: string) => ({ isReady: !unready.has(name) }) };
    const isImporting = [...(imports?.values() ?? [])].some(delaysPods);
    const all = atPresent(notRunningIn(workloads, states)).filter(isListed);
    const failed = all.filter((one) => !one.isStarting && !(isImporting && addonOf(one) !== undefined));
    const starting = all.filter((one) => !failed.includes(one));
    const waitsForNetwork = usesCustomCni(k3sNode(host));
    if (args.wait === true && !waitsForNetwork && addonsAmong(starting).length > 0)
      return change(addonsText(addonsAmong(starting)), [addonsWait(host, states)], {
        changesNothing: true,
        imperative: true,
      });
    const stuck = addonsAmong(failed);
    const result: AddonsState = {
      starting: namesOf(starting),
      stuck: namesOf(stuck),
      notRunning: namesOf(failed.filter((one) => addonOf(one) === undefined)),
    };
    if (stuck.length === 0) return unchanged('no k3s add-on has failed', result);
    const warning = addonsNotRunning({ addons: addonsText(stuck), waitsForNetwork });
    return { ...unchangedBut('some k3s add-ons are not running', warning), result };
  },
});

function unchecked(reason: string): Plan<Observed> {
  const result: AddonsState = { isUnchecked: true };
  return unchanged(`the API does not answer: ${reason}`, result);
}

/** The name of the add-on that a workload belongs to. */
function addonOf({ namespace, name }: NotRunning): string | undefined {
  if (namespace !== addonNamespace) return undefined;
  if (name.startsWith('svclb-traefik-')) return 'servicelb';
  return Object.hasOwn(packagedAddons, name) ? name : undefined;
}

function addonsAmong(workloads: readonly NotRunning[]): readonly NotRunning[] {
  return workloads.filter((one) => addonOf(one) !== undefined);
}

function addonsText(addons: readonly NotRunning[]): string {
  return addons.map((one) => `${addonOf(one)}: ${one.reason}`).join('; ');
}

function namesOf(workloads: readonly NotRunning[]): readonly string[] {
  return [...new Set(workloads.map((one) => addonOf(one) ?? `${one.namespace}/${one.name}`))];
}

function askImports(host: HostView): Queries<Pick<Observed, 'imports'>> {
  const facts = importFacts(
    k3sNode(host),
    companions(host).map(({ name }) => name),
  );
  if (facts.size === 0) return {};
  const query = askEach([...facts.keys()], (name) => facts.get(name) as Fact<ImageImport>);
  return { imports: { ...query, isContext: true, isStable: true } } as Queries<Pick<Observed, 'imports'>>;
}

/** Never fails: a later step reports the add-ons that are not running. */
function addonsWait(host: HostView, nodes: NodeStates): Wait {
  const node = k3sNode(host);
  const seconds = node.settings.nodeReadyTimeoutS;
  const delay = importsInCluster(node);
  let end: number | undefined;
  return waitUntil({
    what: 'the add-ons of k3s to run',
    fact: clusterWorkloads(node),
    holds: (now) => {
      const isImporting = delay.current?.isStalled === false;
      if (isImporting) end = undefined;
      end ??= Date.now() + scaled(seconds * 1000);
      if ('unavailable' in now) return Date.now() > end || now.unavailable;
      const addons = addonsAmong(atPresent(notRunningIn(now, nodes)));
      return Date.now() > end || !addons.some((one) => isImporting || one.isStarting) || addonsText(addons);
    },
    // A backstop for the deadline in `holds`.
    deadlineMs: (seconds + 60) * 1000,
    isOptional: true,
    delay,
    everyMs: 1000,
  });
}
