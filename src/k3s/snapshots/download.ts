import { createHash } from 'node:crypto';
import { createWriteStream } from 'node:fs';
import { chmod, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { finished } from 'node:stream/promises';
import { FleetError } from '../../core/errors.ts';
import { replaceFile } from '../../core/local-system.ts';
import { makeFolder } from '../../core/make-folder.ts';
import type { ShellScript } from '../../core/shell.ts';
import { saveFile } from '../../engine/actions/save.ts';
import type { HostSession } from '../../engine/hosts/host-session.ts';
import { admit } from '../operation/admit.ts';
import type { OperationContext } from '../operation/context.ts';
import type { LoadedCluster } from '../operation/loaded-cluster.ts';
import { withHostQueries } from '../operation/query-hosts.ts';
import { fetchDeadlineMs, type SnapshotSource, sourceOf } from './download-source.ts';
import { snapshotDownloadDamaged, snapshotTokenNotKept } from './error-codes.ts';
import { inspectFile } from './inspect.ts';
import { knownTokens, tokenThatOpens } from './restore-token.ts';
import { sealFrom, sealToken, type TokenKeys, tokenSuffix } from './sealed-token.ts';
import { queryServers, refuseWithoutSnapshots } from './server-states.ts';

export interface DownloadOptions extends TokenKeys {
  readonly name: string;
  /** Default: the working directory. */
  readonly directory?: string;
  readonly withoutToken?: boolean;
}

/** Downloads a snapshot, verifies its checksum, and writes the token that opens it beside it, encrypted. */
export async function downloadSnapshot(
  loaded: LoadedCluster,
  options: DownloadOptions,
  context: OperationContext,
): Promise<{ readonly path: string; readonly tokenFile: string | undefined }> {
  const { name, directory = '.' } = options;
  const states = await queryServers(loaded, context);
  const { servers } = states;
  refuseWithoutSnapshots(states);
  admit('read', states.identity, context);
  const { holder, at, from } = await sourceOf(loaded, servers, name, context);
  const path = join(directory, name);
  const tokens = knownTokens(holder, servers, at);
  // Ask for the passphrase before the long transfer.
  const seal = options.withoutToken || tokens.length === 0 ? undefined : await sealFrom(options);
  makeFolder(directory, 0o700);
  await withHostQueries(loaded, context, { asRoot: true }, (query) =>
    fetchFile(query.session(holder.host.name), from, path),
  );
  if (seal === undefined) return { path, tokenFile: undefined };
  const token = tokenThatOpens(await inspectFile(name, path), tokens);
  if (token === undefined) throw new FleetError(snapshotTokenNotKept({ path }));
  const tokenFile = `${path}${tokenSuffix}`;
  await saveFile({ kind: 'save', path: tokenFile, content: await sealToken(token, seal), mode: '0600' });
  return { path, tokenFile };
}

/** @throws FleetError FETCH_DAMAGED if size or checksum differ */
async function fetchFile(session: HostSession, from: SnapshotSource, to: string): Promise<void> {
  const temporary = `${to}.part`;

  const out = createWriteStream(temporary, { mode: 0o600 });
  try {
    await chmod(temporary, 0o600).catch(() => {});

    const hash = createHash('sha256');
    let bytes = 0;
    const sent = await session.runBeside(from.read, {
      deadlineMs: fetchDeadlineMs,
      onStdout: (chunk) => {
        hash.update(chunk);
        bytes += chunk.length;
        out.write(chunk);
      },
    });
    out.end();
    await finished(out);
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
    await replaceFile(temporary, to);
  } finally {
    out.destroy();
    await rm(temporary, { force: true });
  }
}

async function sumBy(session: HostSession, script: ShellScript): Promise<string> {
  const { stdout } = await session.runBeside(script, { deadlineMs: fetchDeadlineMs });
  const [sum = ''] = stdout.split(/\s/);
  return sum.replace(/^\\/, '');
}
