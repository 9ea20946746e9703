import { isMap, parseDocument } from 'yaml';
import { type FeatureName, firstWithFeature, hasFeature } from '../../rules/k3s-features.ts';
import { type UnknownSetting, unknownSettings } from '../../rules/known-flags.ts';
import type { K3sVersion } from '../../rules/version.ts';

/** Means all registries. */
const everyRegistry = '*';

/**
 * registries.yaml for nodes with the embedded registry. k3s shares the images of registries with a mirror entry, so a file without
 * mirrors gets an entry for all registries. The user's text is not changed.
 * @see https://docs.k3s.io/installation/registry-mirror
 */
export function withMirrors(registries: string | undefined): string {
  const entry = `mirrors:\n  "${everyRegistry}":\n`;
  if (registries === undefined || registries.trim() === '') return entry;
  if (namesMirrors(registries)) return registries;
  const document = parseDocument(registries);
  const { contents } = document;
  // Inventory validation reports a text that is not a mapping.
  if (contents !== null && !isMap(contents)) return registries;
  if (contents?.delete('mirrors') !== true) return `${registries.replace(/\n?$/, '\n')}${entry}`;
  return contents.items.length === 0 ? entry : `${document.toString()}${entry}`;
}

function namesMirrors(registries: string): boolean {
  const { contents } = parseDocument(registries);
  const mirrors = isMap(contents) ? contents.get('mirrors') : undefined;
  return isMap(mirrors) && mirrors.items.length > 0;
}

/** The reason why a release cannot share images between nodes with these registries; `undefined` if it can. */
export function whyNoEmbeddedRegistry(
  version: K3sVersion,
  registries: string | undefined,
): Pick<UnknownSetting, 'because' | 'fix'> | undefined {
  const [unknown] = unknownSettings('server', version, { 'embedded-registry': true }, []);
  if (unknown !== undefined) return unknown;
  if (registries !== undefined && namesMirrors(registries)) return undefined;
  const fix = (feature: FeatureName): string =>
    `List the registries under mirrors in registries_config_yaml, or use ${firstWithFeature(version, feature)} or newer.`;
  if (!hasFeature(version, 'wildcardMirrorWithContainerd2')) {
    return {
      because: `needs a list of registries: with "${everyRegistry}" for all, nodes with ${version.text} can no longer pull images`,
      fix: fix('wildcardMirrorWithContainerd2'),
    };
  }
  if (hasFeature(version, 'wildcardMirror')) return undefined;
  return {
    because: `needs a list of registries, because ${version.text} does not support the wildcard "${everyRegistry}"`,
    fix: fix('wildcardMirror'),
  };
}
