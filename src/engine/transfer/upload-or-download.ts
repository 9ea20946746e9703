import type { Origin } from '../action.ts';
import { NodeDownload } from './node-download.ts';
import type { Uplink } from './uplink.ts';
import { type Sending, sendWithResume, withUploadSlotFor } from './upload.ts';
import { UploadFlow } from './upload-flow.ts';

/** A download is given up for being slower only after this time, because it starts slowly. */
const downloadSampleMs = 3_000;

/**
 * Uploads a file. If the link is slow, the host may download it beside the upload. The upload is held only while the download would end
 * sooner, so a download that fails or gets no answer delays nothing.
 * @returns `undefined` if the upload has given way to that of another host
 * @throws the errors of `sendWithResume`
 */
export async function uploadOrDownload(
  sending: Sending,
  uplink: Uplink,
  url: string | undefined,
): Promise<Origin | undefined> {
  const { file, report } = sending;
  const wasForAll = uplink.takesAll;
  let download: NodeDownload | undefined;
  let isDownloading = false;
  let hasDownloaded: Promise<boolean> = Promise.resolve(false);

  const startDownload = async (from: string): Promise<boolean> => {
    report.message(`trying to download ${from}`);
    const started = new NodeDownload(sending, from, compare);
    [download, isDownloading] = [started, true];
    const failure = await started.failure.finally(() => {
      isDownloading = false;
    });
    if (failure === undefined) {
      uplink.downloadWorked();
      flow.stop();
    } else if (!started.isCancelled)
      report.message(`the download failed, and the upload goes on: ${failure}`);
    return failure === undefined;
  };

  const compare = (): void => {
    const other = isDownloading && download?.isCancelled === false ? download : undefined;
    uplink.judge(flow, other === undefined || other.arrival.bytes === 0);
    if (download === undefined && url !== undefined && uplink.grantsDownload(flow))
      hasDownloaded = startDownload(url);
    const uploadLeftMs = flow.arrival.leftMs(Math.max(flow.arrival.bytesPerSecond, uplink.bytesPerSecond));
    const isAhead = other !== undefined && other.arrival.leftMs() <= uploadLeftMs;
    flow.hold(isAhead);
    if (isAhead) sending.onProgress(other.arrival.bytes, `downloading ${url}`);
    else if (other !== undefined && other.arrival.ageMs >= downloadSampleMs) {
      // It may share a link with the upload.
      other.cancel();
      report.message('the download is slower than the upload, which goes on');
    }
  };

  const flow = new UploadFlow(file.size, compare);
  const upload = withUploadSlotFor(sending, async () => {
    // The link has proved slow while this upload waited for its turn.
    if (wasForAll && !uplink.takesAll) return false;
    return uplink.carry(flow, report.message, () =>
      sendWithResume(sending, { flow, mayDownload: url !== undefined }),
    );
  }).finally(() => {
    flow.stop();
    download?.cancel();
  });
  await upload.catch(() => {});
  // A finished download removes the part of the upload, which may then fail.
  if (await hasDownloaded) {
    sending.onProgress(file.size, `downloading ${url}`);
    return { from: 'url' };
  }
  return (await upload) ? { from: 'control' } : undefined;
}
