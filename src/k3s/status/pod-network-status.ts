import type { PathFailure } from '../network/probe/failures.ts';
import type { PodNetworkResult } from '../network/probe/pod-network-test.ts';

/** The field `podNetwork` of `fleet status --output json`. */
export interface PodNetworkStatus {
  /** `untested`: nothing has failed, but not everything could be shown. `off`: see `pod_network_test`. */
  readonly state: 'ok' | 'failed' | 'untested' | 'off';
  /** How many paths have passed. */
  readonly passed: number;
  readonly failures: readonly PathFailure[];
  /** The reason, also beside failures. */
  readonly untested?: string | undefined;
}

interface Observed {
  readonly podNetwork?: PodNetworkResult | 'off' | undefined;
}

export function podNetworkStatus({ podNetwork }: Observed): PodNetworkStatus {
  if (podNetwork === 'off') return { state: 'off', passed: 0, failures: [] };
  const { passed = [], failures = [], untested } = podNetwork ?? { untested: 'no API server answers' };
  const state = failures.length > 0 ? 'failed' : untested === undefined ? 'ok' : 'untested';
  return { state, passed: passed.length, failures, untested };
}
