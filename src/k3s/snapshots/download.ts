import { createHash } from 'node:crypto';
import { createWriteStream } from 'node:fs';
import { chmod, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { finished } from 'node:stream/promises';
import type { Invocation } from '../../cli/command.ts';
import { type ExitCode, exit } from '../../cli/exit-codes.ts';
import { FleetError } from '../../core/errors.ts';
import { replaceFile } from '../../core/local-system.ts';
import { makeFolder } from '../../core/make-folder.ts';
import type { ShellScript } from '../../core/shell.ts';
import { saveFile } from '../../engine/actions/save.ts';
import type { HostSession } from '../../engine/hosts/host-session.ts';
import { Sessions } from '../../engine/hosts/sessions.ts';
import type { OpenedFleet } from '../load/load-cluster.ts';
import { accessTo } from '../operation/connect.ts';
import { asRoot } from '../operation/query-hosts.ts';
import { type SnapshotSource, sourceOf } from './download-source.ts';
import { tokenAt } from './facts/old-tokens.ts';
import { sealFrom, sealToken, tokenSuffix } from './sealed-token.ts';
import type { SeenServer } from './server-states.ts';

/** The deadline for the transfer of a snapshot. */
const fetchDeadlineMs = 2 * 60 * 60 * 1000;

/** Fetches a snapshot, verifies its checksum, and writes the token that opens it, encrypted, beside it. */
export async function fetchSnapshot(
  invocation: Invocation,
  opened: OpenedFleet,
  servers: readonly SeenServer[],
  name: string,
): Promise<ExitCode> {
  const { console, flags } = invocation;
  const { holder, at, from } = await sourceOf(invocation, opened, servers, name);
  const folder = flags.text('to') ?? '.';
  const path = join(folder, name);
  const token = tokenAt(holder.oldTokens, at) ?? holder.data?.token;
  // Ask for the passphrase before the long transfer.
  const seal = flags.has('withoutToken') || token === undefined ? undefined : await sealFrom(invocation);
  makeFolder(folder, 0o700);
  await fetchFile(invocation, opened, holder.host.name, from, path);
  if (token !== undefined && seal !== undefined) {
    await saveFile({
      kind: 'save',
      path: `${path}${tokenSuffix}`,
      content: await sealToken(token, seal),
      mode: '0600',
    });
  }
  console.result(path);
  console.note(
    seal === undefined
      ? 'The token of the cluster is not with it: without that token the snapshot opens nowhere else.'
      : `${path}${tokenSuffix} holds the token that opens it, encrypted. It restores with: fleet snapshot restore ${path}`,
  );
  return exit.ok;
}

/** @throws FleetError FETCH_DAMAGED if size or checksum differ */
async function fetchFile(
  invocation: Invocation,
  opened: OpenedFleet,
  host: string,
  from: SnapshotSource,
  to: string,
): Promise<void> {
  const temporary = `${to}.part`;
  const sessions = new Sessions(await accessTo(opened, invocation), () => {});
  const out = createWriteStream(temporary, { mode: 0o600 });
  try {
    await chmod(temporary, 0o600).catch(() => {});
    const session = sessions.of(host, asRoot);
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
      throw new FleetError({
        code: 'FETCH_DAMAGED',
        message: `${from.what} did not arrive whole: ${sent.stderr.trim() || `${bytes} bytes of ${from.sizeBytes}, sha256 ${arrived}, there ${sum}`}`,
        host,
        fix: 'Run it again. If it is in an object store, check the etcd-s3 settings first.',
      });
    }
    await replaceFile(temporary, to);
  } finally {
    out.destroy();
    await rm(temporary, { force: true });
    await sessions.close();
  }
}

async function sumBy(session: HostSession, script: ShellScript): Promise<string> {
  const { stdout } = await session.runBeside(script, { deadlineMs: fetchDeadlineMs });
  const [sum = ''] = stdout.split(/\s/);
  return sum.replace(/^\\/, '');
}
