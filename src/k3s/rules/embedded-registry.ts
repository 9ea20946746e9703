import { isMap, parseDocument } from 'yaml';
import { type UnknownSetting, unknownSettings } from './known-flags.ts';
import { compareVersions, type K3sVersion, mustParseVersion } from './version.ts';

/** Means all registries. */
const everyRegistry = '*';

/**
 * The first release of each minor version that can use `*`. Before, nodes with `*` did not pull from any registry.
 * @see https://github.com/k3s-io/k3s/issues/9728
 */
const everyRegistrySince = ['v1.26.15+k3s1', 'v1.27.12+k3s1', 'v1.28.8+k3s1', 'v1.29.3+k3s1'].map(
  mustParseVersion,
);

/** Later releases with the same bug, and the releases that fixed it. @see https://github.com/k3s-io/k3s/issues/11857 */
const fixedIn: Readonly<Record<string, string>> = {
  'v1.31.6+k3s1': 'v1.31.7+k3s1',
  'v1.32.2+k3s1': 'v1.32.3+k3s1',
};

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
  const fix = (release: string): string =>
    `List the registries under mirrors in registries_config_yaml, or use ${release} or newer.`;
  const fixed = fixedIn[version.text];
  if (fixed !== undefined) {
    return {
      because: `needs a list of registries: with "${everyRegistry}" for all, nodes with ${version.text} can no longer pull images`,
      fix: fix(fixed),
    };
  }
  const since = everyRegistrySince.find(({ minor }) => minor === version.minor) ?? everyRegistrySince.at(-1);
  if (since === undefined || compareVersions(version, since) >= 0) return undefined;
  return {
    because: `needs a list of registries, because ${version.text} does not support the wildcard "${everyRegistry}"`,
    fix: fix(since.text),
  };
}
