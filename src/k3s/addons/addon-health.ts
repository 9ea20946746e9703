import type { AddonPod, AddonPods } from './addon-pods.ts';

/** An enabled k3s add-on that is not running. */
export interface AddonProblem {
  readonly addon: string;
  readonly because: string;
  readonly pod?: AddonPod;
}

/** Age after which a pod that cannot pull its image or keeps crashing counts as stuck. */
const stuckAfterS = 45;
/** Age after which a pod that is only slow counts as stuck. */
const lateAfterS = 600;

/** @param withoutCharts the Helm controller is disabled, so charts such as Traefik are never installed */
export function addonProblems(observed: AddonPods, withoutCharts: boolean): readonly AddonProblem[] {
  if (observed.kind !== 'seen') return [];
  return observed.enabled.flatMap((addon) => {
    const problem = problemOf(addon, observed, withoutCharts);
    return problem === undefined ? [] : [{ addon, ...problem }];
  });
}

function problemOf(
  addon: string,
  { deployments, charts, pods }: Extract<AddonPods, { kind: 'seen' }>,
  withoutCharts: boolean,
): Omit<AddonProblem, 'addon'> | undefined {
  const deployment = deployments.get(addon);
  // Chart values can rename the Deployment or change its kind, so only the chart's pods are checked.
  const isChart = charts.has(addon);
  if (isChart && withoutCharts) return undefined;
  if (!isChart) {
    if (deployment === undefined) return { because: 'it is not installed yet' };
    if (deployment.available >= deployment.desired) return undefined;
  }
  if (isChart && charts.get(addon) === false) return { because: 'its chart is not installed yet' };
  const addonPods = pods.filter(
    ({ name }) => name.startsWith(`${addon}-`) || name.startsWith(`helm-install-${addon}-`),
  );
  const pod = addonPods.find(({ isReady, phase }) => !isReady && phase !== 'Succeeded' && phase !== 'Failed');
  if (pod !== undefined) return { because: reasonOf(pod), pod };
  if (deployment?.failure !== undefined)
    return { because: `its pods cannot be created: ${deployment.failure}` };
  return isChart ? undefined : { because: 'it has no running pod' };
}

function reasonOf({ name, reason, phase, message }: AddonPod): string {
  const detail = message === '' ? '' : `: ${message}`;
  const state = phase === 'Running' ? 'not ready' : phase;
  return `pod ${name} is ${reason === '' ? state : reason}${detail}`;
}

/** Whether waiting makes sense. */
export function mayRecover({ pod }: AddonProblem): boolean {
  if (pod === undefined) return true;
  const isStuck = pod.reason !== '' && pod.reason !== 'ContainerCreating' && pod.reason !== 'PodInitializing';
  return pod.ageS < (isStuck ? stuckAfterS : lateAfterS);
}

export function problemsText(problems: readonly Pick<AddonProblem, 'addon' | 'because'>[]): string {
  return problems.map(({ addon, because }) => `${addon}: ${because}`).join('; ');
}
