import { createReadStream } from 'node:fs';
import { posix } from 'node:path';
import { PassThrough } from 'node:stream';
import { FleetError } from '../../core/errors.ts';
import type { Secret } from '../../core/secret.ts';
import { whyFailed } from '../../core/system-failure.ts';
import type { HostSession } from '../../engine/hosts/host-session.ts';
import { sourceUnreadable } from '../../engine/transfer/error-codes.ts';
import { lastError } from '../facts/last-error.ts';
import { type OperationContext, unlessAborted, warn } from '../operation/context.ts';
import type { LoadedCluster } from '../operation/loaded-cluster.ts';
import { withHostQueries } from '../operation/query-hosts.ts';
import type { K3sVersion } from '../rules/version.ts';
import { fetchDeadlineMs, type SnapshotSource, sourceInStore, sourceOf } from './download-source.ts';
import { snapshotDamaged, snapshotNewer, snapshotOlder, snapshotTokenDiffers } from './error-codes.ts';
import { inspectedSnapshot } from './facts/snapshot-content.ts';
import { inspectStream } from './inspect-stream.ts';
import type { RestoreTarget } from './restore-target.ts';
import { bootstrapKey, type InspectedSnapshot, newerComponent } from './rules/snapshot-content.ts';
import { snapshotFolderOf } from './snapshot-folder.ts';

export type Inspection = InspectedSnapshot | { readonly unreadable: string };

/** Reads the whole snapshot where it is, and changes nothing. k3s may reach an object store that fleet cannot read. */
export async function inspectSnapshot(
  loaded: LoadedCluster,
  { target, snapshot, file, stored }: RestoreTarget,
  context: OperationContext,
): Promise<Inspection> {
  if (file !== undefined) return unlessAborted(context.signal, () => inspectFile(snapshot, file));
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

export function inspectFile(snapshot: string, path: string): Promise<InspectedSnapshot> {
  return inspectStream(snapshot, createReadStream(path)).catch((cause: unknown) => {
    throw new FleetError({
      ...sourceUnreadable({ path, reason: whyFailed(cause) }),
      where: { file: path },
      cause,
    });
  });
}

async function inspectDownload(
  session: HostSession,
  snapshot: string,
  { read }: SnapshotSource,
): Promise<Inspection> {
  const received = new PassThrough();
  const [answer, inspected] = await Promise.all([
    session
      .runBeside(read, { deadlineMs: fetchDeadlineMs, onStdout: (chunk) => void received.write(chunk) })
      .finally(() => received.end()),
    inspectStream(snapshot, received),
  ]);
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
  if (isDamaged) throw new FleetError(snapshotDamaged({ snapshot }));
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
