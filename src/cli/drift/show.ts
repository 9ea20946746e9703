import type { ClusterDrift } from '../../gitops/drift/cluster-drift.ts';
import { safeJson } from '../../ui/json.ts';
import type { Invocation } from '../command.ts';
import { type ExitCode, exit } from '../exit-codes.ts';

/** Prints a result as `--output` says. Secrets were hidden in it when the hosts were looked at. */
export function showDrift(
  { settings: { output }, console }: Pick<Invocation, 'settings' | 'console'>,
  all: readonly ClusterDrift[],
  as: { readonly json: () => unknown; readonly line: () => string; readonly text: () => string },
): void {
  console.asIs(output === 'json' ? safeJson(as.json(), 2) : output === 'line' ? as.line() : as.text());
  if (output === 'text' && all.some((drift) => drift.new.length + drift.known.length > 0))
    console.note(
      'To see each difference: fleet plan --diff. To make the hosts as the inventory says: fleet up.',
    );
}

/** @param isLeft whether a cluster of the last report is not there any more */
export function driftCode(all: readonly ClusterDrift[], isLeft = false): ExitCode {
  const has = (kind: 'new' | 'known' | 'gone' | 'errors'): boolean =>
    all.some((drift) => drift[kind].length > 0);
  if (has('errors')) return exit.failed;
  if (has('new')) return exit.changes;
  if (has('gone') || isLeft) return exit.driftGone;
  return has('known') ? exit.driftKnown : exit.ok;
}
