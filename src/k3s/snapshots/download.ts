import { createHash } from 'node:crypto';
import { rmSync } from 'node:fs';
import { open, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { FleetError, usageError } from '../../core/errors.ts';
import { replaceFile } from '../../core/local-system.ts';
import { makeFolder } from '../../core/make-folder.ts';
import type { ShellScript } from '../../core/shell.ts';
import { whyFailed } from '../../core/system-failure.ts';
import { writeChunk } from '../../core/write-chunk.ts';
import { fileUnwritable } from '../../engine/actions/error-codes.ts';
import { saveFile } from '../../engine/actions/save.ts';
import type { HostSession } from '../../engine/hosts/host-session.ts';
import { admit } from '../operation/admit.ts';
import { type OperationContext, warn } from '../operation/context.ts';
import type { LoadedCluster } from '../operation/loaded-cluster.ts';
import { withHostQueries } from '../operation/query-hosts.ts';
import type { EncryptionKeys } from './age-thread/messages.ts';
import { throughAge } from './age-thread/through-age.ts';
import { fetchDeadlineMs, readSource, type SnapshotSource, sourceOf } from './download-source.ts';
import {
  noPassphraseForSnapshot,
  snapshotDamaged,
  snapshotDownloadDamaged,
  snapshotNameUnsafe,
  snapshotTokenNotKept,
} from './error-codes.ts';
import { inspectStream } from './inspect-stream.ts';
import { knownTokens, tokenThatOpens } from './known-tokens.ts';
import type { InspectedSnapshot } from './rules/snapshot-content.ts';
import { isSqliteSnapshot } from './rules/sqlite-snapshot.ts';
import { encryptedSuffix, sealFrom, sealToken, type TokenKeys, tokenFileBeside } from './sealed-token.ts';
import { queryServers, refuseWithoutSnapshots } from './server-states.ts';

const partSuffix = '.part';

export interface DownloadOptions extends TokenKeys {
  readonly name: string;
  /** Default: the working directory. */
  readonly directory?: string;
  readonly withoutToken?: boolean;
  /** Writes `NAME.age`, with the keys of the token. Default: true. */
  readonly encrypt?: boolean;
}

/** Downloads a snapshot, verifies its checksum, and writes the token that opens it beside it. Both are encrypted before they reach the disk. */
export async function downloadSnapshot(
  loaded: LoadedCluster,
  options: DownloadOptions,
  context: OperationContext,
): Promise<{ readonly path: string; readonly tokenFile: string | undefined; readonly isDamaged: boolean }> {
  const { name, directory = '.', encrypt = true } = options;
  const states = await queryServers(loaded, context);
  const { servers } = states;
  refuseWithoutSnapshots(states);
  admit('read', states.identity, context);
  const { holder, at, from } = await sourceOf(loaded, servers, name, context);
  const plainPath = pathIn(directory, name, holder.host.name);
  const path = encrypt ? `${plainPath}${encryptedSuffix}` : plainPath;
  const tokens = options.withoutToken ? [] : knownTokens(holder, servers, at);
  // Ask for the passphrase before the long transfer.
  const seal =
    encrypt || tokens.length > 0
      ? await sealFrom(options, encrypt ? noPassphraseForSnapshot() : undefined)
      : undefined;
  makeFolder(directory, 0o700);
  // A killed download without encryption leaves plain text.
  await rm(`${plainPath}${partSuffix}`, { force: true }).catch(() => {});
  const content = await withHostQueries(loaded, context, { asRoot: true }, (query) =>
    fetchSnapshot(
      query.session(holder.host.name),
      from,
      { name, path, seal: encrypt ? seal : undefined },
      context.signal,
    ),
  );
  const { isDamaged } = content;
  if (isDamaged) warn(context, snapshotDamaged({ snapshot: name, isSqlite: isSqliteSnapshot(name) }));
  if (seal === undefined || tokens.length === 0) return { path, tokenFile: undefined, isDamaged };
  const token = tokenThatOpens(content, tokens);
  if (token === undefined) throw new FleetError(snapshotTokenNotKept({ path }));
  const tokenFile = tokenFileBeside(path);
  await saveFile({ kind: 'save', path: tokenFile, content: await sealToken(token, seal), mode: '0600' });
  return { path, tokenFile, isDamaged };
}

/** Scripts pass on the names that a server reports. @throws FleetError SNAPSHOT_NAME */
export function pathIn(directory: string, name: string, host: string): string {
  if (/^\.|[/\\\p{Cc}]/u.test(name)) throw new FleetError({ ...snapshotNameUnsafe({ name }), host });
  return join(directory, name);
}

type Session = Pick<HostSession, 'host' | 'runBeside'>;

/**
 * Inspects the snapshot on its way to the disk: with only a public key, fleet cannot read the file afterwards.
 * @param signal removes the partial file synchronously, so that the process may exit at once
 * @throws FleetError FETCH_DAMAGED if size or checksum differ, FILE_UNWRITABLE
 */
export async function fetchSnapshot(
  session: Session,
  from: SnapshotSource,
  { name, path, seal }: { readonly name: string; readonly path: string; readonly seal?: EncryptionKeys },
  signal?: AbortSignal,
): Promise<InspectedSnapshot> {
  const temporary = `${path}${partSuffix}`;
  const discard = (): void => {
    try {
      rmSync(temporary, { force: true });
    } catch {}
  };
  const plain = new PassThrough();
  const hash = createHash('sha256');
  let bytes = 0;
  async function* copied(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    for await (const chunk of chunks) {
      hash.update(chunk);
      bytes += chunk.length;
      await writeChunk(plain, chunk);
      yield chunk;
    }
    plain.end();
  }
  const stored: AsyncIterable<Uint8Array> = seal === undefined ? plain : throughAge(seal, plain);
  signal?.addEventListener('abort', discard);
  try {
    // The file of a killed run may have another mode.
    await rm(temporary, { force: true });
    const file = await open(temporary, 'wx', 0o600);
    const [[sent, content]] = await Promise.all([
      readSource(session, from, (chunks) => inspectStream(name, copied(chunks))),
      pipeline(stored, file.createWriteStream({ flush: true })),
    ]);
    const arrived = hash.digest('hex');
    const sum = from.sum === undefined ? arrived : await sumBy(session, from.sum);
    if (sent.code !== 0 || sum !== arrived || (from.sizeBytes > 0 && bytes !== from.sizeBytes)) {
      const problem = snapshotDownloadDamaged({
        source: from.what,
        stderr: sent.stderr,
        bytes,
        expectedBytes: from.sizeBytes,
        sha256: arrived,
        expectedSha256: sum,
      });
      throw new FleetError({ ...problem, host: session.host });
    }
    await replaceFile(temporary, path);
    return content;
  } catch (cause) {
    plain.destroy();
    discard();
    if (cause instanceof FleetError) throw cause;
    throw usageError({ ...fileUnwritable({ path, target: path, reason: whyFailed(cause) }), cause });
  } finally {
    signal?.removeEventListener('abort', discard);
  }
}

async function sumBy(session: Session, script: ShellScript): Promise<string> {
  const { stdout } = await session.runBeside(script, { deadlineMs: fetchDeadlineMs });
  const [sum = ''] = stdout.split(/\s/);
  return sum.replace(/^\\/, '');
}
