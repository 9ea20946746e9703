import type { Problem } from '../../core/errors.ts';
import { type Condition, type ConditionName, conditionsOf } from '../history/operation-table.ts';
import { hostsThatAre } from '../planner/cluster-identity.ts';
import { etcdFull } from '../planner/error-codes.ts';
import { decide } from '../recovery/decide.ts';
import { stagesOf } from '../recovery/stages.ts';
import type { Observation } from '../restore/observation.ts';
import { isNearlyFull } from '../rules/etcd-quota.ts';
import { etcdNearlyFull } from './error-codes.ts';

/** What is wrong with the data of a cluster, and the one command that helps. */
export interface DataAdvice {
  /** The rows of the operation table that apply. */
  readonly conditions: readonly Condition[];
  readonly dataErrors: readonly Problem[];
  readonly dataWarnings: readonly Problem[];
}

/** Their own advice does not know the quorum, or the unreachable servers. */
const waitForRecovery: readonly ConditionName[] = [
  'stale',
  'missing',
  'rotate token',
  'rotate ca',
  'rotate encryption-keys',
];

/** @param isLimited some servers may not have been queried */
export function dataAdvice(observed: Observation, isLimited: boolean): DataAdvice {
  const conditions = conditionsOf(observed.identity);
  const current = hostsThatAre(observed.identity, 'current');
  const members = observed.servers.flatMap(({ host, health }) =>
    health && current.includes(host) ? { ...health, host } : [],
  );
  const full = members.find(({ fault }) => fault === 'full');
  const nearlyFull = members.find(isNearlyFull);
  const isAllSilent = observed.servers.length === 0 && observed.silent.some(({ isServer }) => isServer);
  const hasCluster = isAllSilent || observed.servers.some(({ isInstalled }) => isInstalled);
  const hasOwnAdvice = conditions.some(({ name }) => !waitForRecovery.includes(name));
  const cure = isLimited || !hasCluster || hasOwnAdvice ? undefined : adviceOf(observed);
  const isWarning = cure?.code === 'RECOVERY_NOT_NEEDED' || (cure?.code === 'API_SILENT' && !isAllSilent);
  const errors = cure === undefined || isWarning ? [] : [cure];
  const isReplaced = ({ name }: Condition): boolean => errors.length > 0 && waitForRecovery.includes(name);
  return {
    conditions: conditions.map((one) =>
      isReplaced(one) ? { ...one, problem: { code: one.problem.code, message: one.problem.message } } : one,
    ),
    dataErrors: [...(full === undefined || cure?.code === 'ETCD_FULL' ? [] : [etcdFull(full)]), ...errors],
    dataWarnings: [
      ...(nearlyFull && !full ? [etcdNearlyFull(nearlyFull)] : []),
      ...(isWarning ? [cure] : []),
    ],
  };
}

/** While the API works, the lines of the nodes say enough about those that are only down. */
function adviceOf(observed: Observation): Problem | undefined {
  const way = decide(observed, { command: 'advice' });
  const [{ diagnosis }, isApiDown] = [way, observed.nodes === undefined];
  const [plan] = stagesOf(way, 'reset').flatMap((reset) => (reset.data === 'member' ? reset.plan : []));
  if (plan !== undefined) return plan.resets || plan.joining.length > 0 || isApiDown ? diagnosis : undefined;
  const isReported = diagnosis?.code === 'ETCD_FULL' || diagnosis?.code === 'ROTATION_UNDER_WAY';
  return diagnosis?.code === 'RECOVERY_SOURCE' || (isApiDown && !isReported) ? diagnosis : undefined;
}
