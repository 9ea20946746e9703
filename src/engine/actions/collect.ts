import { createHash } from 'node:crypto';
import { writeSync } from 'node:fs';
import { FleetError } from '../../core/errors.ts';
import { sh } from '../../core/shell.ts';
import type { Collect } from '../action.ts';
import type { HostSession } from '../hosts/host-session.ts';
import { resumed } from '../hosts/resume.ts';
import { slowestBytesPerMs, throttledProgress } from '../transfer/upload.ts';
import { fetchDamaged, fetchFailed } from './error-codes.ts';
import { writeWhole } from './save.ts';

/**
 * Copies a file of the host to the control node as a stream on a separate channel, and verifies its sha256. After a lost connection it
 * resumes at the same byte. A file that grows meanwhile, such as a log, arrives as it was at some moment.
 * @throws FleetError FETCH_FAILED with the host's stderr, FETCH_DAMAGED on a checksum mismatch, FILE_UNWRITABLE
 */
export async function collectFile(
  session: Pick<HostSession, 'host' | 'runBeside' | 'reconnect'>,
  { source, path, mode, sizeBytes, sha256 }: Collect,
  deadlineMs: number,
  onProgress: (arrivedBytes: number) => void,
): Promise<void> {
  const options = { deadlineMs: deadlineMs + sizeBytes / slowestBytesPerMs };
  const report = throttledProgress(sizeBytes, onProgress);
  const hash = createHash('sha256');
  let arrived = 0;
  await writeWhole(path, mode, async (file) => {
    const full = new AbortController();
    const onStdout = (chunk: Buffer): void => {
      if (full.signal.aborted) return;
      try {
        // Writing synchronously slows the transfer down to the speed of the disk, so that data does not pile up in memory.
        writeSync(file.fd, chunk);
      } catch (cause) {
        full.abort(cause);
        return;
      }
      hash.update(chunk);
      arrived += chunk.length;
      report(arrived);
    };
    const fetchRest = async (): Promise<void> => {
      const rest = sh`tail -c +${arrived + 1} -- ${source}`;
      const { code, stderr } = await session
        .runBeside(rest, { ...options, signal: full.signal, onStdout })
        .finally(() => full.signal.throwIfAborted());
      if (code !== 0)
        throw new FleetError({
          ...fetchFailed({ source, stderr: stderr.trim(), status: code }),
          host: session.host,
        });
    };
    await resumed(session, fetchRest, () => arrived);
    const sum = hash.digest('hex');
    if (sum === sha256) return;
    const there = await session.runBeside(sh`head -c ${arrived} -- ${source} | sha256sum`, options);
    if (there.stdout.startsWith(sum)) return;
    throw new FleetError({
      ...fetchDamaged({ source, expected: there.stdout.slice(0, 64), got: sum }),
      host: session.host,
    });
  });
}
