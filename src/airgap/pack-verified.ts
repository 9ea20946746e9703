import { FleetError } from '../core/errors.ts';
import { bundleFailedVerification } from './error-codes.ts';
import { packBundle } from './pack.ts';
import { verifyFolder } from './verify.ts';

/** Packs a bundle into one file or several parts, unless it is damaged. @returns the files */
export async function packVerified(
  folder: string,
  out: string,
  partBytes: number | undefined,
): Promise<readonly string[]> {
  const { isRight, files } = await verifyFolder(folder);
  if (isRight) return packBundle(folder, out, partBytes);
  const damaged = files.filter(({ state }) => state !== 'right');
  throw new FleetError(bundleFailedVerification({ folder, files: damaged }));
}
