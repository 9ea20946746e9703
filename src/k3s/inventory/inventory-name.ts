import { basename, dirname, resolve } from 'node:path';

/** Generic names of groups, files and directories, which do not identify a cluster. */
const genericNames =
  /^(?:(?:my_?)?(?:inventor(?:y|ies)|hosts?|clusters?|k3s|k8s|kube|kubernetes|ansible|sample|example)_?)+$/;

export function isGeneric(name: string): boolean {
  return genericNames.test(name.toLowerCase().replaceAll(/[-.]/g, '_'));
}

/**
 * The name that the user gave to an inventory: `shop` for shop.yml and for clusters/shop/hosts.yml. Other directories do not count,
 * because each checkout of a project may have another name.
 */
export function inventoryName(sources: readonly string[]): string | undefined {
  const source = pathIn(sources);
  if (source === undefined) return undefined;
  const path = resolve(source);
  const isListed = (entry: string): boolean =>
    /^(?:clusters|inventor(?:y|ies))$/.test(basename(dirname(entry)));
  const isCurrent = /^\.+$/.test(basename(source));
  const candidates = [...(isCurrent ? [] : [path]), ...[path, dirname(path)].filter(isListed)];
  return candidates.map(stemOf).find((name) => !isGeneric(name));
}

/** The name of an inventory, or else of the nearest directory above it that is not generic. */
export function nearestName(sources: readonly string[]): string | undefined {
  const source = pathIn(sources);
  if (source === undefined) return undefined;
  for (let path = resolve(source); path !== dirname(path); path = dirname(path))
    if (!isGeneric(stemOf(path))) return stemOf(path);
  return undefined;
}

/** A list of hosts, `a,b,`, has no path. */
function pathIn(sources: readonly string[]): string | undefined {
  return sources.find((source) => !source.includes(','));
}

function stemOf(path: string): string {
  return basename(path).replace(/\.(?:ya?ml|ini|json|txt)$/i, '');
}
