import { basename } from 'node:path';
import { asDict } from '../../../core/dict.ts';
import { kept } from '../../../core/once-per.ts';
import type { ApiFact, ControlFact } from '../../../engine/fact.ts';
import { ApiFailure } from '../../../kubernetes/api-failure.ts';
import { type ApiObject, apiPath } from '../../../kubernetes/api-object.ts';
import type { Api } from '../../../kubernetes/api-reader.ts';
import { Discovery, groupOf } from '../../../kubernetes/discovery.ts';
import { ownerLabel } from '../../addons/facts/owned-objects.ts';
import { managerOf } from '../../facts/deletion-evidence.ts';
import { addonOf } from '../../rules/addons.ts';
import { type ManifestObject, objectHeads, parseManifest } from '../rules/manifest-objects.ts';
import type { LocalManifest, LocalManifests } from './local-manifests.ts';
import { addonChecksums } from './manifest-states.ts';

/** A manifest of which the cluster lacks objects. */
export interface IncompleteManifest {
  /** The file name. */
  readonly name: string;
  /** `Deployment shop/web` */
  readonly missing: readonly string[];
  /** The claims that applying it creates, as `namespace/name`. */
  readonly newClaims: readonly string[];
  /** The finished Jobs that Kubernetes has deleted, and that applying it runs again. */
  readonly rerunJobs: readonly string[];
}

/** The tool that manages an object is empty for k3s. `unknown`: its API group does not answer. */
type Presence = { readonly manager: string } | 'missing' | 'unknown';

/**
 * Compares names only. A manifest with an object that another tool manages is left out: that tool may have deleted the others, and
 * applying the file would revert its work. Empty if the API does not answer.
 */
export function incompleteManifests(
  sources: readonly ControlFact<LocalManifests>[],
): ApiFact<readonly IncompleteManifest[]> {
  return {
    key: `kubernetes:incomplete-manifests:${sources.map(({ key }) => key).join()}`,
    read: async (api) => {
      const manifests = (await Promise.all(sources.map((source) => source.read()))).flat();
      const suspects = await gapsAmong(manifests, api);
      if (suspects.length === 0) return [];
      // k3s may have been applying a file. What is missing after its Addon has the checksum was deleted.
      const checksums = await addonChecksums(api);
      const applied = manifests.filter(
        ({ path, sha256 }) =>
          suspects.some(({ name }) => name === basename(path)) &&
          checksums.get(addonOf(basename(path))) === sha256,
      );
      return gapsAmong(applied, api);
    },
    unavailable: () => [],
    volatile: true,
  };
}

async function gapsAmong(manifests: LocalManifests, api: Api): Promise<readonly IncompleteManifest[]> {
  const finder = new ObjectFinder(api);
  return (await Promise.all(manifests.map((manifest) => gapsIn(manifest, finder)))).flat();
}

async function gapsIn(
  { path, content }: LocalManifest,
  finder: ObjectFinder,
): Promise<readonly IncompleteManifest[]> {
  const heads = objectHeads(content).filter(({ name, apiVersion }) => name !== '' && apiVersion !== '');
  const found = await Promise.all(heads.map((head) => finder.find(head)));
  const absent = new Set(heads.filter((_head, index) => found[index] === 'missing').map(textOf));
  if (absent.size === 0 || found.some((one) => typeof one === 'object' && one.manager !== '')) return [];
  const kinds = new Set(heads.filter((head) => absent.has(textOf(head))).map(({ kind }) => kind));
  const objects = parseManifest(content, (document) =>
    [...kinds].some((kind) => document.includes(kind)),
  ).objects.filter((one) => absent.has(textOf(one)));
  const missing = objects.filter((one) => !expires(one));
  if (missing.length === 0) return [];
  const claims = missing.flatMap(claimsOf);
  const existing = await Promise.all(claims.map((claim) => finder.find(claim)));
  return [
    {
      name: basename(path),
      missing: missing.map(textOf),
      newClaims: claims.filter((_claim, index) => existing[index] === 'missing').map(nameOf),
      rerunJobs: objects.filter(({ kind }) => kind === 'Job').map(nameOf),
    },
  ];
}

type Named = Pick<ManifestObject, 'apiVersion' | 'kind' | 'namespace' | 'name'>;

function nameOf({ namespace, name }: Named): string {
  return namespace === '' ? name : `${namespace}/${name}`;
}

function textOf(object: Named): string {
  return `${object.kind} ${nameOf(object)}`;
}

/** Kubernetes or an operator deletes these in time: a Job, a backup or a workflow with a TTL, an event, a request, a token. */
export function expires({ kind, spec, fields }: ManifestObject): boolean {
  return (
    Object.keys(spec).some((key) => ['ttlSecondsAfterFinished', 'ttlStrategy'].includes(key)) ||
    (kind === 'Backup' && 'ttl' in spec) ||
    kind === 'Event' ||
    kind === 'CertificateSigningRequest' ||
    fields.type === 'bootstrap.kubernetes.io/token'
  );
}

/** A claim with `volumeName` or a data source is not empty. Of a StatefulSet, those of its first pod. */
function claimsOf({ kind, namespace, name, spec }: ManifestObject): readonly Named[] {
  const claim = (name: string): Named => ({
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    namespace,
    name,
  });
  if (kind === 'PersistentVolumeClaim')
    return (spec.volumeName ?? spec.dataSource ?? spec.dataSourceRef) ? [] : [claim(name)];
  if (kind !== 'StatefulSet' || !Array.isArray(spec.volumeClaimTemplates)) return [];
  return spec.volumeClaimTemplates.map((template) =>
    claim(`${String(asDict(asDict(template).metadata).name)}-${name}-0`),
  );
}

/** One list for each kind, of the objects that k3s has applied. An object that is not among them is requested by its name. */
export class ObjectFinder {
  readonly #discovery: Discovery;
  readonly #lists = new Map<string, Promise<ReadonlyMap<string, string>>>();

  constructor(private readonly api: Api) {
    this.#discovery = new Discovery(api);
  }

  find(object: Named): Promise<Presence> {
    return this.#find(object).catch((error: unknown) => {
      if (error instanceof ApiFailure) return 'unknown';
      throw error;
    });
  }

  async #find({ apiVersion, kind, name, ...object }: Named): Promise<Presence> {
    const resource = await this.#discovery.ofKind(apiVersion, kind);
    // An upgrade may have removed this version of a kind, and kept its objects.
    if (resource === undefined)
      return (await this.#discovery.ofGroup(groupOf(apiVersion))).some((one) => one.kind === kind)
        ? 'unknown'
        : 'missing';
    const namespace = resource.isNamespaced ? object.namespace || 'default' : undefined;
    const listed = (await this.#applied(apiVersion, resource.plural)).get(`${namespace ?? ''}/${name}`);
    if (listed !== undefined) return { manager: listed };
    const path = apiPath(apiVersion, resource.plural, { namespace, name });
    const found = await this.api.get<ApiObject>(path, { onlyMetadata: true });
    return found === undefined ? 'missing' : { manager: managerOf(groupOf(apiVersion), found) };
  }

  #applied(apiVersion: string, plural: string): Promise<ReadonlyMap<string, string>> {
    const path = apiPath(apiVersion, plural, { labelSelector: ownerLabel });
    const pick = (object: ApiObject) =>
      [
        `${object.metadata.namespace ?? ''}/${object.metadata.name}`,
        managerOf(groupOf(apiVersion), object),
      ] as const;
    return kept(
      this.#lists,
      path,
      async () => new Map(await this.api.list({ path, pick, onlyMetadata: true, isNeverWatched: true })),
    );
  }
}
