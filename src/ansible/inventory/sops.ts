import { createHash } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join, resolve } from 'node:path';
import type { DeclaredProblem } from '../../core/declare-error.ts';
import { FleetError, usageError } from '../../core/errors.ts';
import { kept, oncePer } from '../../core/once-per.ts';
import { orElse } from '../../core/or-else.ts';
import { Secret } from '../../core/secrets/secret.ts';
import type { SourceText } from '../../core/source-text.ts';
import { isFile } from './control-machine.ts';
import {
  programFailed,
  programNotRun,
  programNotStarted,
  programStopped,
  sopsFailed,
  sopsFileEdited,
  sopsKeyMissing,
  sopsNotInstalled,
  sopsNotRun,
} from './error-codes.ts';
import { type InventoryFiles, outputOfSync } from './inventory-files.ts';
import { decryptedValues, type SopsFormat } from './sops-file.ts';

/** The output of sops by `cacheKey`, for each way to run it. Many hosts and clusters share a file, and sops may ask a key service. */
const resultsOf = oncePer((_files: InventoryFiles) => new Map<string, Promise<Secret>>());
const syncResults = new Map<string, Secret>();

/** The plaintext of a file. Its `parts` are the values that were encrypted. @throws FleetError SOPS_FAILED */
export function decryptSops(source: SourceText, format: SopsFormat, files: InventoryFiles): Promise<Secret> {
  const [results, key] = [resultsOf(files), cacheKey(source)];
  return kept(results, key, async () => {
    const { args, remove } = invocationOf(source, format);
    try {
      return secretOf(source, await files.run('sops', args, 'the decryption'));
    } catch (error) {
      results.delete(key);
      throw sopsError(source.file, error);
    } finally {
      remove();
    }
  });
}

/** Like `decryptSops`, for the compiler of playbooks and for steps, which cannot wait for a promise. */
export function decryptSopsSync(source: SourceText, format: SopsFormat): Secret {
  return kept(syncResults, cacheKey(source), () => {
    const { args, remove } = invocationOf(source, format);
    try {
      return secretOf(source, outputOfSync('sops', args, 'the decryption'));
    } catch (error) {
      throw sopsError(source.file, error);
    } finally {
      remove();
    }
  });
}

/** The environment selects the keys of sops. */
function cacheKey({ text }: SourceText): string {
  return createHash('sha256').update(text).update(JSON.stringify(process.env)).digest('hex');
}

/** sops before 3.10 reads no standard input. It gets a copy of the ciphertext if the file is a pipe or in another encoding. */
function invocationOf(
  { file, text }: SourceText,
  format: SopsFormat,
): { readonly args: readonly string[]; readonly remove: () => void } {
  const flags = ['--decrypt', '--input-type', format, '--output-type', format];
  if (isFile(file) && orElse(() => readFileSync(file, 'utf8'), undefined) === text)
    return { args: [...flags, resolve(file)], remove: () => {} };
  const directory = mkdtempSync(join(tmpdir(), 'fleet-sops-'));
  const copy = join(directory, basename(file));
  writeFileSync(copy, text);
  return { args: [...flags, copy], remove: () => rmSync(directory, { recursive: true, force: true }) };
}

function secretOf({ text }: SourceText, plaintext: string): Secret {
  return new Secret(plaintext, { parts: decryptedValues(text, plaintext) });
}

/** @see https://github.com/getsops/sops/blob/main/cmd/sops/codes/codes.go */
const noKeyExitCode = 128;
/** A value or the MAC cannot be decrypted, or the MAC is wrong or missing. sops' message may quote a value. */
const editedExitCodes: readonly unknown[] = [24, 25, 51, 52];

function sopsError(path: string, error: unknown): unknown {
  return error instanceof FleetError
    ? usageError({ ...problemOf(path, error), where: { file: path } })
    : error;
}

function problemOf(path: string, error: FleetError): DeclaredProblem {
  if (programNotRun.detailsOf(error) !== undefined) return sopsNotRun({ path });
  if (programNotStarted.detailsOf(error)?.isNotFound === true) return sopsNotInstalled({ path });
  const stopped = programStopped.detailsOf(error);
  if (stopped !== undefined) return sopsFailed({ path, reason: `sops ${stopped.reason}` });
  const failed = programFailed.detailsOf(error);
  if (failed === undefined) return sopsFailed({ path, reason: error.message });
  if (failed.exitCode === noKeyExitCode) return sopsKeyMissing({ path });
  if (editedExitCodes.includes(failed.exitCode)) return sopsFileEdited({ path });
  const [first = ''] = failed.stderr.trim().split('\n', 1);
  const output = first === '' ? '' : `: ${first.slice(0, 200)}`;
  return sopsFailed({ path, reason: `sops ended with ${failed.reason}${output}` });
}
