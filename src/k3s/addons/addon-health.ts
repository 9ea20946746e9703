import { hasFailed } from '../charts/chart-errors.ts';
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
  const problems = observed.enabled.flatMap((addon) => {
    const problem = problemOf(addon, observed, withoutCharts);
    return problem === undefined ? [] : [{ addon, ...problem }];
  });
  // These pods open Traefik's ports on the nodes. They have no probe: one that runs without being ready is on a node that is down.
  const pod = observed.pods.find(
    (one) => one.name.startsWith('svclb-traefik-') && (one.phase === 'Pending' || one.reason !== ''),
  );
  return pod === undefined ? problems : [...problems, { addon: 'servicelb', ...problemOfPod(pod) }];
}

function problemOf(
  addon: string,
  { deployments, charts, pods }: Extract<AddonPods, { kind: 'seen' }>,
  withoutCharts: boolean,
): Omit<AddonProblem, 'addon'> | undefined {
  const isChart = charts.has(addon);
  if (isChart && withoutCharts) return undefined;
  const livePods = (prefix: string): readonly AddonPod[] =>
    pods.filter(({ name, phase }) => name.startsWith(prefix) && phase !== 'Succeeded' && phase !== 'Failed');
  if (charts.get(addon) === false || charts.get(`${addon}-crd`) === false) {
    const jobs = livePods(`helm-install-${addon}-`).map(problemOfPod);
    return jobs.find((job) => !mayRecover(job)) ?? { because: 'Helm is installing its chart' };
  }
  // Chart values can rename the Deployment or change its kind.
  const deployment = deployments.get(addon);
  if (deployment === undefined && !isChart) return { because: 'it is not installed yet' };
  if (deployment !== undefined && deployment.available >= deployment.desired) return undefined;
  const pod = livePods(`${addon}-`).find(({ isReady }) => !isReady);
  if (pod !== undefined) return problemOfPod(pod);
  if (deployment?.failure !== undefined)
    return { because: `its pods cannot be created: ${deployment.failure}` };
  return deployment && { because: 'it has no running pod' };
}

function problemOfPod(pod: AddonPod): Omit<AddonProblem, 'addon'> {
  const { name, reason, phase, message, attempts } = pod;
  if (attempts !== undefined && attempts.failures > 0)
    return { because: `Helm has failed ${attempts.failures} times in pod ${name}`, pod };
  const detail = message === '' ? '' : `: ${message}`;
  const state = phase === 'Running' ? 'not ready' : phase;
  return { because: `pod ${name} is ${reason === '' ? state : reason}${detail}`, pod };
}

/** Whether waiting makes sense. */
export function mayRecover({ pod }: Pick<AddonProblem, 'pod'>): boolean {
  if (pod === undefined) return true;
  if (pod.attempts !== undefined && pod.attempts.failures > 0)
    return !hasFailed({ ...pod.attempts, error: '', status: '' });
  const isStuck = pod.reason !== '' && pod.reason !== 'ContainerCreating' && pod.reason !== 'PodInitializing';
  return pod.ageS < (isStuck ? stuckAfterS : lateAfterS);
}

export function problemsText(problems: readonly Pick<AddonProblem, 'addon' | 'because'>[]): string {
  return problems.map(({ addon, because }) => `${addon}: ${because}`).join('; ');
}
