import { join } from 'node:path';
import { homeFolder } from './local-system.ts';

/** The directory for data that fleet can recreate: downloads, checksums of large files. */
export function cacheFolder(): string {
  const { FLEET_CACHE, XDG_CACHE_HOME, LOCALAPPDATA } = process.env;
  if (FLEET_CACHE) return FLEET_CACHE;
  const system = process.platform === 'win32' ? LOCALAPPDATA : undefined;
  return join(XDG_CACHE_HOME || system || join(homeFolder(), '.cache'), 'fleet');
}
