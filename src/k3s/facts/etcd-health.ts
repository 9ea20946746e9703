import { linesOf } from '../../ansible/facts/answer-lines.ts';
import { cacheByString } from '../../core/once-per.ts';
import { sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import { effectiveQuota, isNearlyFull } from '../rules/etcd-quota.ts';
import { causeOf, type EtcdFault } from '../rules/log-causes.ts';
import { etcdFunctions, etcdGetFunction } from './etcd-requests.ts';
import { kubeletListens } from './late-agent.ts';
import { startQueries, startStateIn } from './start.ts';

/** What the etcd member of a server reports, or else what k3s has logged about it. */
export interface EtcdHealth {
  /** `undefined` while the member does not run. */
  readonly revision: number | undefined;
  readonly hasLeader: boolean;
  readonly sizeBytes: number | undefined;
  /** That of its last start. */
  readonly quotaBytes: number;
  readonly fault: EtcdFault | undefined;
}

/**
 * `undefined` without etcd data. Not volatile, because a rollout needs it only before its first wave. The metric of alarms misses those
 * from before the start, so `/health` is asked.
 */
export const etcdHealth = cacheByString(
  (dataFolder): Fact<EtcdHealth | undefined> => ({
    key: `k3s:etcd-health:${dataFolder}`,
    sh: sh`[ -d ${dataFolder}/server/db/etcd/member/wal ] || exit 0
${etcdFunctions(dataFolder)}
${etcdGetFunction}
echo "quota $(etcd_setting quota-backend-bytes)"
etcd_get /metrics | grep -E '^etcd_(debugging_mvcc_current_revision|server_has_leader|mvcc_db_total_size_in_bytes) '
case $(etcd_get '/health?serializable=true') in
  *'"true"'*) echo 'alarm none' ;;
  *NOSPACE*) echo 'alarm NOSPACE' ;;
  *ServiceUnavailable*) etcd_get '/health?serializable=true&exclude=NOSPACE' | grep -q '"true"' && echo 'alarm NOSPACE' ;;
esac
if ${kubeletListens}; then exit 0; fi
${startQueries('server')}`,
    parse: ({ stdout }) => {
      if (stdout === '') return undefined;
      const numberOf = (name: string): number | undefined => Number(linesOf(stdout, name)[0]) || undefined;
      const { state, ending, started, lastWords } = startStateIn(stdout);
      // A server without a kubelet has started if systemd says so. OpenRC also calls a k3s active that keeps exiting.
      const hasStarted = state === 'active' && ending === undefined && started && /^NRestarts=/m.test(stdout);
      const logged = hasStarted ? undefined : causeOf(lastWords)?.etcdFault;
      const [alarm] = linesOf(stdout, 'alarm');
      const sizeBytes = numberOf('etcd_mvcc_db_total_size_in_bytes');
      const quotaBytes = effectiveQuota(numberOf('quota'));
      // A starting k3s disarms the alarm, and its first write raises it again unless there is room now.
      const isCured = alarm === 'none' && !isNearlyFull({ sizeBytes, quotaBytes });
      const isFull = alarm === 'NOSPACE' || (logged === 'full' && !isCured);
      return {
        revision: numberOf('etcd_debugging_mvcc_current_revision'),
        hasLeader: numberOf('etcd_server_has_leader') === 1,
        sizeBytes,
        quotaBytes,
        fault: logged !== undefined && logged !== 'full' ? logged : isFull ? 'full' : undefined,
      };
    },
  }),
);
