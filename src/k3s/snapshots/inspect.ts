import { posix } from 'node:path';
import { FleetError } from '../../core/errors.ts';
import type { Secret } from '../../core/secrets/secret.ts';
import type { HostSession } from '../../engine/hosts/host-session.ts';
import { lastError } from '../facts/last-error.ts';
import { type OperationContext, unlessAborted, warn } from '../operation/context.ts';
import type { LoadedCluster } from '../operation/loaded-cluster.ts';
import { withHostQueries } from '../operation/query-hosts.ts';
import type { K3sVersion } from '../rules/version.ts';
import {
  fetchDeadlineMs,
  readSource,
  type SnapshotSource,
  sourceInStore,
  sourceOf,
} from './download-source.ts';
import { snapshotDamaged, snapshotNewer, snapshotOlder, snapshotTokenDiffers } from './error-codes.ts';
import { inspectedSnapshot } from './facts/snapshot-content.ts';
import { inspectStream } from './inspect-stream.ts';
import { readLocalSnapshot } from './local-snapshot.ts';
import { bootstrapKey, type InspectedSnapshot, newerComponent } from './rules/snapshot-content.ts';
import { isSqliteSnapshot } from './rules/sqlite-snapshot.ts';
import { withoutEncryptedSuffix } from './sealed-token.ts';
import type { ServerState } from './server-states.ts';
import { snapshotFolderOf } from './snapshot-folder.ts';

export type Inspection = InspectedSnapshot | { readonly unreadable: string };

/** A snapshot, and the server that reads it. */
export interface SnapshotPlace {
  readonly target: ServerState;
  readonly snapshot: string;
  /** A file of the control node. */
  readonly file: string | undefined;
  /** Decrypts that file. */
  readonly fileKey?: Secret;
  readonly stored: boolean;
}

/** Reads the whole snapshot where it is, and changes nothing. k3s may reach an object store that fleet cannot read. */
export async function inspectSnapshot(
  loaded: LoadedCluster,
  { target, snapshot, file, fileKey, stored }: SnapshotPlace,
  context: OperationContext,
): Promise<Inspection> {
  if (file !== undefined)
    return unlessAborted(context.signal, () => inspectStream(snapshot, readLocalSnapshot(file, fileKey)));
  return withHostQueries(loaded, context, { asRoot: true }, async (query) => {
    const session = query.session(target.host.name);
    if (stored) {
      const source = sourceInStore(loaded, target, snapshot);
      return 'unreadable' in source ? source : inspectDownload(session, snapshot, source);
    }
    const { from } = await sourceOf(loaded, [target], snapshot, context);
    const { sh: script, parse } = inspectedSnapshot(posix.join(snapshotFolderOf(target.node), snapshot));
    return (
      parse(await session.runScript(script, fetchDeadlineMs)) ?? inspectDownload(session, snapshot, from)
    );
  });
}

async function inspectDownload(
  session: HostSession,
  snapshot: string,
  source: SnapshotSource,
): Promise<Inspection> {
  const [answer, inspected] = await readSource(session, source, (chunks) => inspectStream(snapshot, chunks));
  return answer.code === 0 ? inspected : { unreadable: lastError(answer) };
}

/**
 * @param release the version of k3s that will read the snapshot
 * @throws FleetError SNAPSHOT_DAMAGED, SNAPSHOT_NEWER or SNAPSHOT_TOKEN
 */
export function requireRestorable(
  snapshot: string,
  content: InspectedSnapshot,
  { release, token }: { readonly release: K3sVersion; readonly token: Secret | undefined },
  context: Pick<OperationContext, 'emit'>,
): void {
  const { isDamaged, version, bootstrapKeys } = content;
  if (isDamaged)
    throw new FleetError(
      snapshotDamaged({ snapshot, isSqlite: isSqliteSnapshot(withoutEncryptedSuffix(snapshot)) }),
    );
  const component = newerComponent(content, release);
  if (component !== undefined)
    throw new FleetError(
      snapshotNewer({ snapshot, component, writtenBy: version?.text, version: release.text }),
    );
  const hasOtherToken =
    token !== undefined && bootstrapKeys.length > 0 && !bootstrapKeys.includes(bootstrapKey(token));
  if (hasOtherToken) throw new FleetError(snapshotTokenDiffers({ snapshot }));
  if (version !== undefined && version.minor < release.minor)
    warn(context, snapshotOlder({ snapshot, writtenBy: version.text, version: release.text }));
}
