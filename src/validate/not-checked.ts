import { unreadCodes } from '../ansible/inventory/confinement.ts';
import { sopsNotRun } from '../ansible/inventory/error-codes.ts';
import type { ErrorCode } from '../core/declare-error.ts';
import { type FleetError, usageError } from '../core/errors.ts';
import type { Fleet } from '../engine/fleet.ts';
import type { ValidationResult } from '../k3s/inventory/validate.ts';
import { nothingChecked } from './error-codes.ts';

/** Errors about a missing setting or host, which may be defined in a file that was not read. */
const missingCodes: ReadonlySet<ErrorCode> = new Set([
  'CLUSTER_NONE',
  'CLUSTER_UNKNOWN',
  'HOSTS_NONE',
  'K3S_VERSION_MISSING',
  'TEMPLATE_UNDEFINED',
]);

/** The findings for an inventory that may be only partly read, because of `--no-programs`. */
export interface Checked extends Pick<ValidationResult, 'errors' | 'warnings'> {
  /** Findings that depend on unread files. */
  readonly notChecked: readonly FleetError[];
}

/** Separates the findings that depend on skipped files, which `fleet.warnings` lists. If no host was read, the inventory is invalid. */
export function checkedOf(
  { errors, warnings }: Pick<ValidationResult, 'errors' | 'warnings'>,
  { warnings: read, hosts, sources }: Pick<Fleet, 'warnings' | 'hosts' | 'sources'>,
): Checked {
  // If sops was run and has failed, a run would fail too.
  const isUnread = (error: FleetError): boolean =>
    error.code === sopsNotRun.code ? sopsNotRun.detailsOf(error) !== undefined : unreadCodes.has(error.code);
  const lacksFiles = read.some(isUnread);
  const isUnsure = (error: FleetError): boolean =>
    isUnread(error) || (lacksFiles && missingCodes.has(error.code));
  const unread = read.find(isUnread);
  if (unread !== undefined && hosts.size === 0) {
    const error = usageError({ ...nothingChecked({ sources, cause: unread }), where: unread.where });
    return { errors: [error], warnings: [], notChecked: read.filter(isUnread) };
  }
  return {
    errors: errors.filter((error) => !isUnsure(error)),
    warnings: warnings.filter((warning) => !isUnread(warning)),
    notChecked: [...warnings.filter(isUnread), ...errors.filter(isUnsure)],
  };
}
