import { basename } from 'node:path/posix';
import { dangerSubject, type KnownDanger } from '../../engine/danger.ts';
import { addonOf, disablesFile, isManifest, isSkipped } from '../rules/addons.ts';
import type { ServerAddons } from './facts/server-addons.ts';

/** The add-ons in the API. A field is `undefined` if no API answers: then the server's disk decides. */
export interface RunningAddons {
  readonly addons: readonly string[] | undefined;
  readonly isServiceLbUsed: boolean | undefined;
  /** Disabled at the server's last start. k3s writes their manifests all the same, and deletes them only while its API works. */
  readonly disabledBefore: readonly string[];
}

const consequences: ReadonlyMap<string, string> = new Map([
  ['coredns', 'pods lose its DNS service'],
  ['gateway-api-crd', 'the Gateway API CRDs stay, but k3s no longer upgrades them'],
  ['local-storage', 'the StorageClass local-path provisions no more volumes'],
  ['metrics-server', 'kubectl top and autoscalers lose its metrics'],
  ['runtimes', 'pods with its RuntimeClasses can no longer be created'],
  ['servicelb', 'it no longer serves Services of type LoadBalancer'],
  ['traefik', 'it no longer serves Ingresses and IngressRoutes'],
]);

/**
 * The running add-ons that a server deletes when it starts with these components disabled. Switches such as `disable-helm-controller`
 * only stop a controller, and delete nothing.
 * Sources: pkg/deploy/controller.go and `Initialize` in pkg/cloudprovider of k3s.
 * @param hasCloudController without it, nothing deletes the DaemonSets of ServiceLB
 */
export function deletedAddons(
  {
    disabled,
    hasCloudController,
  }: { readonly disabled: ReadonlySet<string>; readonly hasCloudController: boolean },
  { files, hasServiceLb }: ServerAddons,
  { addons, isServiceLbUsed, disabledBefore }: RunningAddons,
): readonly string[] {
  const isApplied = (path: string): boolean =>
    addons?.includes(addonOf(basename(path))) ??
    !(isSkipped(path, files) || disabledBefore.some((name) => disablesFile(name, path)));
  const applied = files.filter((path) => isManifest(basename(path)) && isApplied(path));
  const deletesServiceLb = hasServiceLb && hasCloudController && isServiceLbUsed !== false;
  return [...disabled]
    .filter(
      (name) =>
        (name === 'servicelb' && deletesServiceLb) || applied.some((path) => disablesFile(name, path)),
    )
    .sort();
}

export function addonDeletion(name: string): KnownDanger {
  return {
    kind: 'removes',
    subject: dangerSubject('disabled-addon', name),
    what: `delete the disabled add-on ${name}: ${consequences.get(name) ?? 'k3s deletes all its objects'}`,
    cluster: true,
  };
}
