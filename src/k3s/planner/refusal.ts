import type { DeclaredProblem } from '../../core/declare-error.ts';
import type { RefusedCluster } from './cluster-plan.ts';

export function refused(problem: DeclaredProblem, host?: string): RefusedCluster {
  return { ...problem, verdict: 'refused', host };
}

/** For refusals whose reason may be gone once the hosts are prepared. */
export function mayPass(refusal: RefusedCluster): RefusedCluster {
  return { ...refusal, mayPass: true };
}

export function isRefused(outcome: object): outcome is RefusedCluster {
  return 'verdict' in outcome && outcome.verdict === 'refused';
}
