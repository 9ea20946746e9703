import type { Place } from './errors.ts';
import { visible } from './terminal-text.ts';

/** A key of a dict, or an index of a list. */
export type PathKey = string | number;

const maxKeyLength = 80;

/** The path of a nested value: `inventory.server.hosts["10.0.0.1"].node_labels[0]`. */
export function pathBelow(path: string, keys: readonly PathKey[]): string {
  return path + keys.map(accessor).join('');
}

/** The place of a nested value. In a file, that is the place of the outer value. */
export function placeBelow(place: Place | undefined, keys: readonly PathKey[]): Place | undefined {
  return place?.path === undefined ? place : { ...place, path: pathBelow(place.path, keys) };
}

function accessor(key: PathKey): string {
  if (typeof key === 'number') return `[${key}]`;
  const shown = key.length > maxKeyLength ? `${key.slice(0, maxKeyLength)}…` : key;
  return /^[\w-]+$/.test(shown) ? `.${shown}` : `[${visible(JSON.stringify(shown))}]`;
}
