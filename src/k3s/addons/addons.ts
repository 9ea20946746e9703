import { argumentsOf, flag } from '../../ansible/steps/arguments.ts';
import { run } from '../../ansible/steps/run-action.ts';
import { scaled } from '../../core/timeout-factor.ts';
import { commaParts } from '../../core/words.ts';
import { type Wait, waitUntil } from '../../engine/action.ts';
import { type ApiFact, ask, askEach, type Fact, type Queries } from '../../engine/fact.ts';
import { hostless } from '../../engine/phrase.ts';
import { change, type HostView, type Plan, unchanged, unchangedBut } from '../../engine/step.ts';
import { delaysPods, type ImageImport } from '../facts/image-import.ts';
import { companions } from '../host/companions.ts';
import { importFacts, importsInCluster } from '../node/import-watch.ts';
import { k3sStep } from '../node/k3s-step.ts';
import { manifestsFolder } from '../node/manifests-folder.ts';
import { k3sNode } from '../node/node.ts';
import { usesCustomCni } from '../node/readiness.ts';
import { k3sSetting } from '../node/written-settings.ts';
import { type AddonProblem, addonProblems, mayRecover, problemsText } from './addon-health.ts';
import { type AddonPods, addonPods, recordAddonsRan, withoutDisabled } from './addon-pods.ts';
import { addonsNotRunning } from './error-codes.ts';

const args = argumentsOf([], {
  wait: flag(
    'Waits up to node_ready_timeout for the add-ons to run. Pods that cannot start are not waited for.',
  ),
});

interface Observed {
  readonly addons: AddonPods;
  /** By host. Absent without `airgap_dir`. */
  readonly imports?: ReadonlyMap<string, ImageImport | undefined>;
}

/** The result of `k3s_addons`. */
export type AddonsState = {
  /** The add-ons that are not running yet, and probably will. */
  readonly starting?: readonly string[];
};

/**
 * Runs on one server of the cluster: `run_once`. Pods that are not running do not fail the step, because the cause may be outside
 * the cluster (a registry, a network plugin to be installed later).
 */
export const k3sAddonsStep = k3sStep<typeof args, Observed>({
  name: 'k3s_addons',
  k3s: { isDocumented: true },
  summary:
    'Checks that the enabled k3s add-ons are running: CoreDNS, local storage, metrics-server, Traefik and its ServiceLB pods. Names those that are still starting. A warning names the pods that cannot start, and the reason. Skipped once they have run with the installed version, the same hosts and the same list in disable.',
  does: ({ wait }) => hostless(wait === true ? 'wait for the add-ons' : 'check the add-ons'),
  readsOnly: true,
  args,
  examples: ['- k3s_addons: {wait: true}\n  run_once: true\n', '- k3s_addons:\n  run_once: true\n'],
  look: (_args, host) => ({ addons: ask(addonPodsOn(host)), ...askImports(host) }),
  plan(observed, args, host): Plan<Observed> {
    const node = k3sNode(host);
    const disabled = disabledOn(host);
    const addons = withoutDisabled(observed.addons, disabled);
    if (addons.kind === 'ran') return unchanged('the add-ons have already run with this k3s version');
    if (addons.kind === 'unavailable') return unchanged(`the API does not answer: ${addons.because}`);
    if (addons.enabled.length === 0) return unchanged('this server has no k3s add-ons');
    const withoutCharts = k3sSetting(node, 'disable-helm-controller') === 'true';
    const problemsIn = (now: AddonPods): readonly AddonProblem[] =>
      addonProblems(withoutDisabled(now, disabled), withoutCharts);
    const problems = problemsIn(addons);
    if (problems.length === 0) {
      return change(
        `${addons.enabled.join(', ')} run`,
        [run('record that they run', recordAddonsRan(setupOf(host)))],
        { does: ['record that the add-ons run'], changesNothing: true, after: { addons: { kind: 'ran' } } },
      );
    }
    const waitsForNetwork = usesCustomCni(node);
    const isImporting = [...(observed.imports?.values() ?? [])].some(delaysPods);
    const mayStart = (problem: AddonProblem): boolean => isImporting || mayRecover(problem);
    if (args.wait === true) {
      if (waitsForNetwork || !problems.some(mayStart)) return unchanged('waiting would not help');
      return change(problemsText(problems), [addonsWait(host, node.settings.nodeReadyTimeoutS, problemsIn)], {
        changesNothing: true,
        imperative: true,
      });
    }
    const stuck = problems.filter((problem) => !mayStart(problem));
    const starting = problems.filter(mayStart).map(({ addon }) => addon);
    const result: AddonsState = { starting };
    if (stuck.length === 0) return unchanged(`still starting: ${starting.join(', ')}`, result);
    const pods = stuck.flatMap(({ pod }) => pod?.name ?? []);
    const warning = addonsNotRunning({ addons: stuck, pods, waitsForNetwork });
    return { ...unchangedBut('some k3s add-ons are not running', warning), result };
  },
});

function disabledOn(host: HostView): readonly string[] {
  return commaParts(k3sSetting(k3sNode(host), 'disable') ?? '');
}

/** A new node gets a ServiceLB pod. */
function setupOf(host: HostView): string {
  return `hosts=${host.fleet.hosts.size},disable=${disabledOn(host).join()}`;
}

function addonPodsOn(host: HostView): ApiFact<AddonPods> {
  return addonPods(manifestsFolder(host), setupOf(host));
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
function addonsWait(
  host: HostView,
  seconds: number,
  problemsIn: (observed: AddonPods) => readonly AddonProblem[],
): Wait {
  const delay = importsInCluster(k3sNode(host));
  let end: number | undefined;
  return waitUntil({
    what: 'the add-ons of k3s to run',
    fact: addonPodsOn(host),
    holds: (now) => {
      const isImporting = delay.current?.isStalled === false;
      if (isImporting) end = undefined;
      end ??= Date.now() + scaled(seconds * 1000);
      const problems = problemsIn(now);
      if (now.kind === 'unavailable') return Date.now() > end || now.because;
      return (
        Date.now() > end || !problems.some((one) => isImporting || mayRecover(one)) || problemsText(problems)
      );
    },
    // A backstop for the deadline in `holds`.
    deadlineMs: (seconds + 60) * 1000,
    isOptional: true,
    delay,
    everyMs: 1000,
  });
}
