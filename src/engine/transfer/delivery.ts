import { FleetError } from '../../core/errors.ts';
import { kept, oncePer } from '../../core/once-per.ts';
import { lines, sh } from '../../core/shell.ts';
import { scaled } from '../../core/timeout-factor.ts';
import type { Origin, Upload } from '../action.ts';
import type { HostSession } from '../hosts/host-session.ts';
import type { SendFenced } from '../locks/fence.ts';
import { fetchScript, noToolExit } from './file-server-script.ts';
import type { LocalFile } from './local-file.ts';
import { type Fetched, type Offer, Swarm } from './spread.ts';
import { Uplink } from './uplink.ts';
import {
  fencedReceive,
  type Sending,
  sendWithResume,
  type TransferReport,
  throttledProgress,
  transferDeadlineMs,
  withUploadSlotFor,
} from './upload.ts';
import { uploadOrDownload } from './upload-or-download.ts';
import { ReceiverOutput, summedAlongFromBytes } from './upload-script.ts';

/** For smaller files, starting a server takes longer than sending them over a fast link. */
const spreadFromBytes = 16 * 1024 * 1024;
/** With fewer hosts, peer-to-peer transfer saves too little on a fast link. */
const minPeers = 3;

/**
 * By sha256, for the whole run: a server that got a file early can pass it to the agents later. Hosts of other runs in this process
 * belong to other clusters, whose networks may have the same addresses.
 */
const deliveriesOf = oncePer((_run: object) => new Map<string, { swarm: Swarm; uplink: Uplink }>());

/**
 * Brings a file to a host: from the control node, or where `upload.spread` allows it, from another host or from its URL.
 * @param deadlineMs excludes the transfer time, which is added by file size
 * @throws the errors of `sendWithResume`
 */
export async function deliverFile(
  session: HostSession,
  upload: Upload,
  file: LocalFile,
  deadlineMs: number,
  report: TransferReport,
  fenced: SendFenced,
): Promise<Origin> {
  const onProgress = throttledProgress(file.size, (arrived, text = `sending ${upload.path}`) =>
    report.progress(text, arrived, file.size),
  );
  const sending: Sending = { session, upload, file, deadlineMs, onProgress, report, fenced };
  const { spread } = upload;
  if (spread === undefined || !isSpread(spread, file)) return sendDirectly(sending);
  const { swarm, uplink } = kept(deliveriesOf(session.clock), file.sha256, () => ({
    swarm: new Swarm(),
    uplink: new Uplink(),
  }));
  const { onSlowLink } = spread;
  const waitMs = scaled(transferDeadlineMs(sending));
  return swarm.bring(
    { session, address: spread.address, path: upload.path, sizeBytes: file.size },
    {
      direct: (onMoved) => {
        const watched: Sending = {
          ...sending,
          onProgress: (arrived, text) => {
            onMoved(arrived);
            onProgress(arrived, text);
          },
        };
        return onSlowLink === undefined
          ? sendDirectly(watched)
          : uploadOrDownload(watched, uplink, onSlowLink.url);
      },
      fetch: (offer) => fetchFromHost(sending, offer),
      isDirectForAll: () => onSlowLink !== undefined && uplink.takesAll,
      waitMs,
      onWait: (reason) => report.waiting('another node to pass the file on', reason, waitMs),
    },
  );
}

function isSpread({ peers, onSlowLink }: NonNullable<Upload['spread']>, { size }: LocalFile): boolean {
  // A link is measured by the reports of the hosts.
  if (onSlowLink !== undefined) return size >= summedAlongFromBytes;
  return peers >= minPeers && size >= spreadFromBytes;
}

async function sendDirectly(sending: Sending): Promise<Origin> {
  await withUploadSlotFor(sending, () => sendWithResume(sending));
  return { from: 'control' };
}

/** Lets the host fetch the whole file from another one. If that is interrupted, the rest is sent directly. */
async function fetchFromHost(sending: Sending, { address, port, secret }: Offer): Promise<Fetched> {
  const { session, file, onProgress, fenced } = sending;
  const fetch = lines(sh`: > "$part"`, fetchScript(address, port, secret));
  const output = new ReceiverOutput((report, bytes) => {
    if (report === 'at' && bytes > 0 && bytes < file.size) onProgress(bytes);
  });
  try {
    const answer = await fenced((fence) =>
      session.runBeside(fencedReceive(sending, fence, fetch), {
        deadlineMs: transferDeadlineMs(sending),
        onStdout: output.read,
      }),
    );
    if (answer.code === 0) onProgress(file.size);
    return answer.code === 0 ? 'fetched' : answer.code === noToolExit ? 'unable' : 'failed';
  } catch (thrown) {
    // Sending it directly opens the connection again, or reports why it cannot.
    if (thrown instanceof FleetError) return 'failed';
    throw thrown;
  }
}
