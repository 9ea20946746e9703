import { chmod, copyFile } from 'node:fs/promises';
import { basename } from 'node:path';
import { usageError } from '../core/errors.ts';
import { type FleetPlatform, fleetPlatforms } from '../core/fleet-file.ts';
import { replaceFile } from '../core/local-system.ts';
import { checksumIn } from '../engine/http/download.ts';
import { partOf, type Web } from '../engine/http/web.ts';
import { localFile } from '../engine/transfer/local-file.ts';
import type { BundleFile } from '../k3s/facts/airgap-bundle.ts';
import { invalidFleetFileName } from './error-codes.ts';
import {
  type PlannedFile,
  type PullContext,
  pullFile,
  rejectDuplicatePaths,
  settled,
} from './pull-context.ts';

/** A standalone fleet binary, for control nodes without internet. */
export interface FleetRequest {
  /** A URL with `sha256sums.txt` beside it, or a local file. */
  readonly source: string;
  /** The published file name, of an archive or an executable. */
  readonly name: string;
  readonly platform: FleetPlatform;
}

const isUrl = (source: string): boolean => /^https?:/.test(source);

/** @throws FleetError FLEET_FILE_NAME if the name does not contain a known platform */
export function parseFleet(source: string): FleetRequest {
  const name = basename(isUrl(source) && URL.canParse(source) ? new URL(source).pathname : source);
  const [, found] = /^fleet-([a-z]+-[a-z0-9]+)(?:\.exe|\.tar\.xz|\.zip)?$/.exec(name) ?? [];
  const platform = fleetPlatforms.find((each) => each === found);
  if (platform !== undefined) return { source, name, platform };
  throw usageError(invalidFleetFileName({ source }));
}

/** Copies fleet binaries into fleet/, and verifies downloads against their published checksums. */
export async function pullFleet(
  requests: readonly FleetRequest[],
  web: Web,
  pull: PullContext,
): Promise<readonly BundleFile[]> {
  rejectDuplicatePaths(requests.map(pathOf));
  return settled(
    requests.map(async (request) => {
      const file = {
        path: pathOf(request),
        kind: 'fleet' as const,
        platform: request.platform,
        origin: request.source,
      };
      if (!isUrl(request.source))
        return copied(pull, { ...file, sha256: (await localFile(request.source)).sha256 });
      const sums = new URL('sha256sums.txt', request.source).href;
      const sha256 = checksumIn(await pull.limit(() => web.text(sums)), request.name, sums);
      return pullFile(pull, { ...file, sha256 }, (target, onBytes) =>
        web.file(request.source, target, sha256, onBytes),
      );
    }),
  );
}

const pathOf = ({ name }: FleetRequest): string => `fleet/${name}`;

function copied(pull: PullContext, file: PlannedFile): Promise<BundleFile> {
  return pullFile(pull, file, async (target) => {
    const part = partOf(target);
    await copyFile(file.origin, part);
    await chmod(part, /\.(xz|zip)$/.test(target) ? 0o644 : 0o755);
    await replaceFile(part, target);
  });
}
