/** What the two threads exchange. */

export interface EncryptionKeys {
  readonly recipients: readonly string[];
  /** Only without recipients. */
  readonly passphrase?: string | undefined;
}

/** `fileKey` decrypts. */
export type AgeJob = EncryptionKeys | { readonly fileKey: Uint8Array };

/** `more` asks for a batch, and `null` is the answer after the last. */
export type FromThread = Uint8Array | 'more' | 'end';

/** A message costs as much as the encryption of several kB. */
const batchBytes = 256 * 1024;

/** Each batch has its own memory, so that it can be handed over without a copy. */
export async function* inBatches(
  chunks: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array<ArrayBuffer>, undefined> {
  let batch = new Uint8Array(batchBytes);
  let used = 0;
  for await (const chunk of chunks)
    for (let at = 0; at < chunk.length; ) {
      const part = chunk.subarray(at, at + batchBytes - used);
      batch.set(part, used);
      used += part.length;
      at += part.length;
      if (used < batchBytes) continue;
      yield batch;
      [batch, used] = [new Uint8Array(batchBytes), 0];
    }
  if (used > 0) yield batch.subarray(0, used);
}
