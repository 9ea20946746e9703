import { PassThrough } from 'node:stream';
import { FleetError } from '../../core/errors.ts';
import { lines, sh } from '../../core/shell.ts';
import { Arrival } from './arrival.ts';
import { downloadScript } from './download-script.ts';
import { type Sending, transferDeadlineMs } from './upload.ts';
import { downloadedBeside, exits, ReceiverOutput, receiveScript, stagedBeside } from './upload-script.ts';

/** A host's download of the file that it is being sent. It is verified with the checksum of the control node. */
export class NodeDownload {
  /** From the first byte on. */
  readonly arrival: Arrival;
  /** Why it has failed; `undefined` if the file is in place. */
  readonly failure: Promise<string | undefined>;
  #stdin = new PassThrough();
  #isCancelled = false;

  constructor(sending: Sending, url: string, onReport: () => void) {
    this.arrival = new Arrival(sending.file.size);
    this.failure = this.#run(sending, url, onReport).catch((thrown: unknown) => {
      // The upload opens the connection again, or reports why it cannot.
      if (thrown instanceof FleetError) return thrown.message;
      throw thrown;
    });
  }

  get isCancelled(): boolean {
    return this.#isCancelled;
  }

  cancel(): void {
    this.#isCancelled = true;
    this.#stdin.end();
  }

  async #run(sending: Sending, url: string, onReport: () => void): Promise<string | undefined> {
    const { session, upload, file, fenced } = sending;
    const part = downloadedBeside(upload.path, file.sha256);
    const output = new ReceiverOutput((_report, bytes) => {
      if (bytes > 0) this.arrival.report(bytes);
      onReport();
    });
    const answer = await fenced((fence) => {
      const script = lines(
        sh`rm -f -- ${part}; unfinished=${part}; trap 'rm -f -- "$unfinished"' EXIT; trap 'exit 1' HUP INT PIPE TERM`,
        receiveScript(upload, file, downloadScript(url), fence.check, true),
        sh`rm -f -- ${stagedBeside(upload.path, file.sha256)}`,
      );
      // The fence may send the script again, and a stream serves one channel.
      this.#stdin = new PassThrough();
      if (this.#isCancelled) this.#stdin.end();
      return session.runBeside(fence.around(script, { restartsAs: `${session.host} ${part}` }), {
        stdin: this.#stdin,
        deadlineMs: transferDeadlineMs(sending),
        onStdout: output.read,
      });
    });
    if (answer.code === 0) return undefined;
    if (answer.code === exits.damaged || answer.code === exits.incomplete)
      return 'the node got another file than the control node';
    const said = (output.text.trim() || answer.stderr.trim()).split('\n')[0];
    return said || 'the node did not get the file';
  }
}
