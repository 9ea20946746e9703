import type { ErrorCode } from '../../core/declare-error.ts';
import type { Problem } from '../../core/errors.ts';

const urgentCodes: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'AUTHORITY_ENDS',
  'BACKUP_MISSING',
  'CERTIFICATE_ENDS',
  'ETCD_DEGRADED',
  'ETCD_NEARLY_FULL',
  'NODE_PRESSURE',
]);

/** Whether a warning announces an outage or a loss of data. `--quiet` and `--all` do not hide these, so that cron mails them. */
export function isUrgent({ code }: Problem): boolean {
  return urgentCodes.has(code);
}
