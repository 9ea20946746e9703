import { chmod, copyFile } from 'node:fs/promises';
import { basename } from 'node:path';
import { usageError } from '../core/errors.ts';
import { type FleetPlatform, fleetPlatforms } from '../core/fleet-file.ts';
import { replaceFile } from '../core/local-system.ts';
import { sumIn } from '../engine/http/download.ts';
import { partOf, type Web } from '../engine/http/web.ts';
import { localFile } from '../engine/transfer/local-file.ts';
import type { BundleFile } from '../k3s/facts/airgap-bundle.ts';
import { type PlannedFile, type PullPlace, pullFile, refuseTwice, settled } from './pull-place.ts';

/** fleet itself as one file, for control machines without internet. */
export interface FleetRequest {
  /** An address with `sha256sums.txt` beside it, or a file on this machine. */
  readonly source: string;
  /** As the file is published: packed, or as it runs. */
  readonly name: string;
  readonly platform: FleetPlatform;
}

const isAddress = (source: string): boolean => /^https?:/.test(source);

/** @throws FleetError FLEET_FILE_NAME if the name does not tell the platform */
export function parseFleet(source: string): FleetRequest {
  const name = basename(isAddress(source) && URL.canParse(source) ? new URL(source).pathname : source);
  const [, found] = /^fleet-([a-z]+-[a-z0-9]+)(?:\.exe|\.tar\.xz|\.zip)?$/.exec(name) ?? [];
  const platform = fleetPlatforms.find((each) => each === found);
  if (platform !== undefined) return { source, name, platform };
  throw usageError({
    code: 'FLEET_FILE_NAME',
    message: `${source} does not have the name of a published file of fleet`,
    fix: `Keep that name, for example fleet-linux-x64.tar.xz. There are files for ${fleetPlatforms.join(', ')}.`,
  });
}

/** Puts them into the folder `fleet`, and checks those from an address against the sums published beside them. */
export async function pullFleet(
  wishes: readonly FleetRequest[],
  web: Web,
  place: PullPlace,
): Promise<readonly BundleFile[]> {
  refuseTwice(wishes.map(pathOf));
  return settled(
    wishes.map(async (request) => {
      const file = {
        path: pathOf(request),
        kind: 'fleet' as const,
        platform: request.platform,
        origin: request.source,
      };
      if (!isAddress(request.source))
        return copied(place, { ...file, sha256: (await localFile(request.source)).sha256 });
      const sums = new URL('sha256sums.txt', request.source).href;
      const sha256 = sumIn(await place.limit(() => web.text(sums)), request.name, sums);
      return pullFile(place, { ...file, sha256 }, (target, onBytes) =>
        web.file(request.source, target, sha256, onBytes),
      );
    }),
  );
}

const pathOf = ({ name }: FleetRequest): string => `fleet/${name}`;

function copied(place: PullPlace, file: PlannedFile): Promise<BundleFile> {
  return pullFile(place, file, async (target) => {
    const part = partOf(target);
    await copyFile(file.origin, part);
    await chmod(part, /\.(xz|zip)$/.test(target) ? 0o644 : 0o755);
    await replaceFile(part, target);
  });
}
