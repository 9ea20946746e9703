import { declareError } from '../../core/declare-error.ts';
import { fileUnreadable } from '../../core/error-codes.ts';
import { groupBy } from '../../core/grouping.ts';
import { nameList } from '../../core/wording.ts';
import { manifestReplacesAddon } from '../rules/error-codes.ts';
import { type NamedObject, objectNames } from './kept-data.ts';

const correctManifest =
  'Correct the manifest, or create the namespace or CustomResourceDefinition that it needs, and run fleet up. k3s tries again every 15 s. For details, run on a server: sudo k3s kubectl describe addons -n kube-system';

export const manifestFailed = declareError('MANIFEST_FAILED', {
  explanation: 'k3s cannot apply a manifest, or has not applied it in time. The error has the reason of k3s.',
  message: ({ name, reason }: { name: string; reason: string }) => `k3s cannot apply ${name}: ${reason}`,
  fix: correctManifest,
  example: { name: 'shop.yaml', reason: 'namespaces "shop" not found' },
});

/** `reason` is the last result of the wait. */
export const manifestWaitFailed = manifestFailed.variant({
  message: ({ reason }: { reason: string }) => reason,
  fix: correctManifest,
  example: { reason: 'k3s has not applied shop.yaml yet' },
});

export const claimsCreatedEmpty = declareError('CLAIMS_EMPTY', {
  explanation:
    'Objects of a manifest were deleted from the cluster, and `fleet up` creates them again. That does not bring back the data of their claims. This is a warning.',
  message: ({ claims }: { claims: readonly string[] }) => `new claims are empty: ${nameList(claims)}`,
  fix: ({ claims }) =>
    `To restore the data of one: fleet backup restore DIR --claim ${claims[0]}. For all of a namespace: --claim 'NAMESPACE/*'. A volume with the reclaim policy Retain may still have it: sudo k3s kubectl get pv`,
  example: { claims: ['shop/data-db-0'] },
});

export const manifestInvalid = declareError('MANIFEST_INVALID', {
  explanation: 'A manifest is not valid YAML, or has a document that is not a complete Kubernetes object.',
  message: ({ name, reason }: { name: string; reason: string }) =>
    `k3s could not apply the manifest ${name}: ${reason}`,
  fix: 'Correct the file. Each document in it needs apiVersion, kind and metadata.name; templates are not rendered.',
  example: { name: 'shop.yaml', reason: 'this Deployment has no apiVersion' },
});

export const manifestNotFound = fileUnreadable.variant({
  message: ({ path, searched }: { path: string; searched: readonly string[] }) =>
    `extra_manifests: ${path} was not found; searched ${searched.join(', ')}`,
  fix: 'Give full paths, or paths relative to the inventory.',
  example: { path: 'shop.yaml', searched: ['/home/ops/infra/shop.yaml'] },
});

export const manifestIsDirectory = fileUnreadable.variant({
  message: ({ path }: { path: string }) => `extra_manifests: ${path} is a directory`,
  fix: 'List each file in it.',
  example: { path: 'manifests' },
});

export const manifestUnreadable = fileUnreadable.variant({
  message: ({ path, reason }: { path: string; reason: string }) =>
    `extra_manifests: cannot read ${path}: ${reason}`,
  fix: 'Check its permissions.',
  example: { path: '/home/ops/infra/shop.yaml', reason: 'permission denied' },
});

interface ServerFile {
  readonly host: string;
  readonly folder: string;
  readonly name: string;
}

const exampleFolder = '/var/lib/rancher/k3s/server/manifests';

export const unmanagedManifestConflicts = manifestReplacesAddon.variant({
  message: ({ host, folder, reason }: ServerFile & { reason: string }) =>
    `${folder} of ${host} contains a file that is not in the inventory: ${reason}`,
  fix: ({ folder, name }) =>
    `Delete ${folder}/${name} on every server, then run fleet restart: k3s applies the remaining files again.`,
  example: {
    host: 'server1',
    folder: exampleFolder,
    name: 'traefik.yml',
    reason: 'traefik.yml would replace the packaged traefik',
  },
});

export const removedManifestEdited = declareError('MANIFEST_LEFT', {
  explanation:
    'A manifest was removed from the inventory, but its file or its objects are still in the cluster.',
  message: ({ host, folder, name }: ServerFile) =>
    `${name} left the inventory, but somebody has changed ${folder}/${name} on ${host}, so fleet does not remove it`,
  fix: ({ host, folder }) =>
    `Add it to extra_manifests, or move the file out of ${folder} on ${host}, which keeps its objects. Deleting them with kubectl also deletes the data of its volumes and namespaces.`,
  example: { host: 'server1', folder: exampleFolder, name: 'shop.yaml' },
});

export const removedManifestOnOtherServers = removedManifestEdited.variant({
  message: ({ manifests, servers }: { manifests: readonly string[]; servers: readonly string[] }) =>
    `${manifests.join(', ')} left the inventory, but the file is still on ${servers.join(', ')}: its objects stay until it is removed there`,
  fix: 'Run fleet up without --limit.',
  library: { fix: 'Load the cluster without the option limit, and call apply.' },
  example: { manifests: ['shop.yaml'], servers: ['server2'] },
});

export const removedObjectsUnknown = removedManifestEdited.variant({
  message: ({ manifests, reason }: { manifests: readonly string[]; reason: string }) =>
    `${manifests.join(', ')} left the inventory, and it is not known which objects remain: ${reason}`,
  fix: 'Run fleet up again when the API answers (fleet status).',
  example: { manifests: ['shop.yaml'], reason: 'the connection to the API at 127.0.0.1:6443 was refused' },
});

interface ObjectWithData {
  readonly object: NamedObject & { readonly addon: string; readonly apiVersion: string };
  readonly because: string;
}

export const manifestDataKept = declareError('MANIFEST_DATA_KEPT', {
  explanation:
    'Objects of a removed or changed manifest stay, because deleting them would or may delete data: volumes, their owners, objects whose finalizer lets a controller delete more, namespaces with other content, or CRDs with other custom resources.',
  message: ({ kept }: { kept: readonly ObjectWithData[] }) => {
    const addons = [...new Set(kept.map(({ object }) => object.addon))].join(', ');
    const reasons = kept.map(({ object, because }) => `${objectNames([object])} ${because}`);
    return `objects of ${addons} left the inventory, but fleet deletes no data: ${reasons.join('; ')}`;
  },
  fix: ({ kept }) => {
    const commands = kept.map(({ object: { apiVersion, kind, namespace, name } }) =>
      [
        'sudo k3s kubectl delete',
        // Several operators have an Application or a Cluster.
        [kind.toLowerCase(), ...apiVersion.split('/').slice(0, -1)].join('.'),
        ...(namespace === '' ? [] : ['-n', namespace]),
        name,
      ].join(' '),
    );
    return `If they are no longer needed, run on a server: ${commands.join('; ')}`;
  },
  example: {
    kept: [
      {
        object: {
          addon: 'shop',
          apiVersion: 'v1',
          kind: 'PersistentVolumeClaim',
          namespace: 'shop',
          name: 'data',
        },
        because: 'holds data',
      },
    ],
  },
});

export const manifestObjectsReleased = declareError('MANIFEST_OBJECTS_RELEASED', {
  explanation:
    'Objects of a removed or changed manifest stay, because another tool manages them now. fleet reports them once, and then forgets them.',
  message: ({ objects }: { objects: readonly (NamedObject & { readonly manager: string })[] }) => {
    const parts = groupBy(objects, ({ manager }) => manager).map(
      (group) => `${group[0].manager} manages ${objectNames(group)}`,
    );
    return `objects left the inventory, but stay in the cluster: ${parts.join('; ')}`;
  },
  fix: 'From now on, change or delete them with that tool.',
  example: { objects: [{ kind: 'Deployment', namespace: 'shop', name: 'web', manager: 'Flux' }] },
});
