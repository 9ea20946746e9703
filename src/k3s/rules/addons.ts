import { basename } from 'node:path/posix';
import type { DeclaredProblem } from '../../core/declare-error.ts';
import { commaParts } from '../../core/words.ts';
import { effectiveSetting, type SettingSources } from './effective-setting.ts';
import {
  manifestDisabled,
  manifestNameInvalid,
  manifestNameTwice,
  manifestReplacesAddon,
  manifestsShareAddon,
} from './error-codes.ts';
import { hasFeature } from './k3s-features.ts';
import { assumedRelease } from './supported-releases.ts';

export const gatewayAddon = 'gateway-api-crd';

/**
 * The packaged add-ons of k3s, each with its component name for `disable`.
 * @see https://docs.k3s.io/installation/packaged-components
 */
const packaged: ReadonlyMap<string, string> = new Map([
  ...['ccm', 'coredns', gatewayAddon, 'local-storage', 'rolebindings', 'runtimes', 'traefik'].map(
    (name) => [name, name] as const,
  ),
  ...[
    'aggregated-metrics-reader',
    'auth-delegator',
    'auth-reader',
    'metrics-apiservice',
    'metrics-server-deployment',
    'metrics-server-service',
    'resource-reader',
  ].map((name) => [name, 'metrics-server'] as const),
]);

/** The components that the help of k3s lists for `disable`. */
export const documentedComponents: readonly string[] = [
  'coredns',
  'servicelb',
  'traefik',
  'local-storage',
  'metrics-server',
  'runtimes',
  gatewayAddon,
];

/** The packaged components that `disable` accepts, in any release: a component can be disabled before the upgrade that brings it. */
export const componentNames: readonly string[] = [...new Set([...documentedComponents, ...packaged.keys()])];

/** Whether k3s applies a file with this name; it ignores others. */
export function isManifest(fileName: string): boolean {
  return /^[^.].*\.(?:ya?ml|json)$/i.test(fileName);
}

/** Whether k3s itself writes a file with this name into `server/manifests`. */
export function isPackaged(fileName: string): boolean {
  return packaged.has(addonOf(fileName)) && fileName === `${addonOf(fileName)}.yaml`;
}

/** The disabled components of a server, from flags and config file together. */
export function disabledComponents(
  config: Readonly<Record<string, unknown>>,
  args: readonly string[],
): ReadonlySet<string> {
  return disabledIn({ args, env: new Map(), configs: [config] });
}

/** The same from all places where k3s reads settings. */
export function disabledIn(sources: SettingSources): ReadonlySet<string> {
  const setting = effectiveSetting('disable', sources) ?? '';
  const disabled = new Set(commaParts(setting));
  const hasNoCloudController = effectiveSetting('disable-cloud-controller', sources) === 'true';
  // The controller also serves servicelb, so only without both does k3s delete a manifest called ccm.
  if (hasNoCloudController && disabled.has('servicelb')) disabled.add('ccm');
  return disabled;
}

/** Whether a name in `disable` matches a manifest, by its file name or by a directory below `server/manifests`. */
export function disablesFile(name: string, path: string): boolean {
  return path.startsWith(`${name}/`) || stemOf(basename(path)) === name;
}

/** Whether k3s ignores a manifest because of a `.skip` file, which can be in any directory. */
export function isSkipped(path: string, files: readonly string[]): boolean {
  return files.some((file) => basename(file) === `${basename(path)}.skip`);
}

/** The manifests that k3s itself writes, below `server/manifests`. */
export const packagedFiles: readonly string[] = [...packaged].map(([name, component]) =>
  component === 'metrics-server' ? `metrics-server/${name}.yaml` : `${name}.yaml`,
);

/** Whether k3s itself has an add-on of this name that is not disabled. */
export function isAddonOfK3s(addon: string, disabled: ReadonlySet<string>, k3sVersion = 'latest'): boolean {
  if (addon === gatewayAddon && !hasFeature(assumedRelease(k3sVersion).version, 'gatewayAddon')) return false;
  const component = packaged.get(addon);
  return component !== undefined && !disabled.has(component);
}

/** Suffix that marks, in fleet's record, an add-on whose file was changed: objects with data may remain that are no longer in the file. */
const changedSuffix = '.changed';

export function changedAddon(addon: string): string {
  return `${addon}${changedSuffix}`;
}

/** Whether a name in the record has that suffix. */
export function isChangedAddon(name: string): boolean {
  return name === changedAddon(addonOf(name));
}

/**
 * k3s names the add-on of a manifest after its file name up to the first dot, in any directory. It deletes objects of the
 * add-on that are no longer in the file, so two files with one add-on name would delete each other's objects.
 * @param fileNames all files for `server/manifests`, except those of k3s itself
 */
export function manifestProblem(
  fileNames: readonly string[],
  disabled: ReadonlySet<string>,
  k3sVersion?: string,
): DeclaredProblem | undefined {
  return manifestProblems(fileNames, disabled, k3sVersion).find((problem) => problem !== undefined);
}

/** The result of `manifestProblem` for each file. Of two files that collide, the second has the problem. */
export function manifestProblems(
  fileNames: readonly string[],
  disabled: ReadonlySet<string>,
  k3sVersion?: string,
): readonly (DeclaredProblem | undefined)[] {
  const byAddon = new Map<string, string>();
  return fileNames.map((name) => {
    const addon = isManifest(name) ? addonOf(name) : name;
    const other = byAddon.get(addon);
    byAddon.set(addon, other ?? name);
    return (
      (isManifest(name) ? nameProblem(name, disabled, k3sVersion) : undefined) ??
      collisionProblem(name, other)
    );
  });
}

function nameProblem(
  file: string,
  disabled: ReadonlySet<string>,
  k3sVersion: string | undefined,
): DeclaredProblem | undefined {
  const addon = addonOf(file);
  if (isAddonOfK3s(addon, disabled, k3sVersion)) return manifestReplacesAddon({ file, addon });
  if (disabled.has(stemOf(file))) return manifestDisabled({ file, addon });
  return /^[a-z0-9](?:[a-z0-9-]*[a-z0-9])?$/.test(addon) ? undefined : manifestNameInvalid({ file, addon });
}

function collisionProblem(file: string, other: string | undefined): DeclaredProblem | undefined {
  if (other === undefined) return undefined;
  return other === file ? manifestNameTwice({ file }) : manifestsShareAddon({ file, other });
}

/** The name that k3s gives to the add-on of a manifest. */
export function addonOf(fileName: string): string {
  return fileName.replace(/\..*$/s, '');
}

/** The name without its last extension, which k3s compares with disabled components. */
function stemOf(fileName: string): string {
  return fileName.replace(/\.[^.]*$/, '');
}
