import { nameList } from '../core/wording.ts';
import type { RestoreOutcome } from '../k3s/restore/restore-run.ts';
import type { Invocation } from './command.ts';

type Restored = NonNullable<RestoreOutcome['restored']>;

/** Prints the databases and hosts that a restore or a recovery has left as they were. */
export function showKept(
  { settings, console }: Invocation,
  { keptDatabases, skippedHosts }: Pick<Restored, 'keptDatabases' | 'skippedHosts'>,
): void {
  if (settings.output !== 'text') return;
  const kept = keptDatabases.map(({ host, path }) => `  ${host}: ${path}`);
  if (kept.length > 0)
    console.note(`k3s' previous datastore is kept until you delete it:\n${kept.join('\n')}`);
  if (skippedHosts.length > 0)
    console.note(
      `${nameList(skippedHosts, 12)} had no k3s and took no part. To join the cluster again: fleet up.`,
    );
}

/** Prints what is left to the user after a restore or a rollback. */
export function showRestored(invocation: Invocation, { tokenFile, ...kept }: Restored): void {
  const { flags, settings, console } = invocation;
  const gone = flags.list('gone');
  showKept(invocation, kept);
  if (settings.output === 'text' && gone.length > 0)
    console.note(
      `Take ${nameList(gone, 12)} out of the inventory, or put new machines in their place; then run fleet up.`,
    );
  if (tokenFile !== undefined)
    console.note(
      `The cluster has the token of the snapshot again, which is now in ${tokenFile} (only you can read it). If the inventory has another, put this one in its place: until then fleet up refuses.`,
    );
}
