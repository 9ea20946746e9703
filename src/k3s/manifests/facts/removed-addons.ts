import { linesOf } from '../../../ansible/facts/answer-lines.ts';
import { sh } from '../../../core/shell.ts';
import type { ApiFact, Fact } from '../../../engine/fact.ts';
import { ApiFailure } from '../../../kubernetes/api-failure.ts';
import type { Api } from '../../../kubernetes/api-reader.ts';
import { Discovery, type Resource } from '../../../kubernetes/discovery.ts';
import { addonsNamed, checkAddons } from '../../addons/facts/owned-objects.ts';
import { listEvidence } from '../../facts/deletion-evidence.ts';
import type { CheckedObject } from '../../facts/deletion-verdicts.ts';
import { writtenRecord } from '../../facts/written-files.ts';
import { addonOf, packagedFiles } from '../../rules/addons.ts';

/** An object in a namespace, or of a CRD, that would go with it. */
export type ContainedObject = Pick<CheckedObject, 'kind' | 'namespace' | 'name' | 'uid' | 'owners'>;

/** An object of an add-on. Its `manager` may be that of its release. */
export type OwnedObject = ContainedObject &
  Pick<
    CheckedObject,
    'apiVersion' | 'path' | 'addon' | 'isProtected' | 'dataReason' | 'dataObject' | 'manager'
  >;

/** A manifest on one server. `edited`: the file exists, but differs from what fleet wrote. */
export interface RemovedFile {
  readonly name: string;
  readonly state: 'gone' | 'there' | 'edited';
}

export interface PackagedObject extends Pick<OwnedObject, 'kind' | 'name'> {
  /** The path below `server/manifests`. */
  readonly file: string;
}

/** The remaining files and objects of manifests that have left the inventory. */
export interface RemovedAddons {
  readonly files: readonly RemovedFile[];
  readonly objects: readonly OwnedObject[];
  /** By namespace, for the namespaces in `objects`. */
  readonly contents: ReadonlyMap<string, readonly ContainedObject[]>;
  /** Custom resources by CRD name, for the CRDs in `objects`. */
  readonly instances: ReadonlyMap<string, readonly ContainedObject[]>;
  /** Objects in the manifests of k3s itself. A user's manifest may have taken them over. */
  readonly packaged: readonly PackagedObject[];
  /** Why the API did not answer. */
  readonly unavailable?: string;
}

export const nothingRemoved: RemovedAddons = {
  files: [],
  objects: [],
  contents: new Map(),
  instances: new Map(),
  packaged: [],
};

/**
 * Queries the API only if this server's record lists manifests that have left the inventory. k3s records the applied kinds in each
 * Addon and the owning Addon in each object; it deletes neither when the file is removed.
 * @param folder `server/manifests`
 * @param desired file names
 */
export function removedAddons(folder: string, desired: readonly string[]): ApiFact<RemovedAddons> {
  return {
    key: `k3s:removed-addons:${folder}:${desired.join(':')}`,
    read: async (api, onHost) => {
      const onDisk = await onHost(removedFiles(folder, desired));
      if (onDisk.files.length === 0) return nothingRemoved;
      const names = onDisk.files.map(({ name }) => addonOf(name));
      try {
        return { ...onDisk, ...(await remainingObjects(api, names)) };
      } catch (error) {
        if (error instanceof ApiFailure) return { ...nothingRemoved, ...onDisk, unavailable: error.message };
        throw error;
      }
    },
    unavailable: ({ message }) => ({ ...nothingRemoved, unavailable: message }),
    volatile: true,
  };
}

function removedFiles(
  folder: string,
  desired: readonly string[],
): Fact<Pick<RemovedAddons, 'files' | 'packaged'>> {
  return {
    key: `k3s:removed-files:${folder}:${desired.join(':')}`,
    sh: sh`[ -r ${writtenRecord} ] || exit 0
last=
while read -r _ path; do
  case $path in ${folder}/*) ;; *) continue ;; esac
  file=\${path#${folder}/}
  for one in ${desired}; do [ "$file" != "$one" ] || continue 2; done
  [ "$file" != "$last" ] || continue
  last=$file
  if [ ! -f "$path" ]; then echo "gone $file"; continue; fi
  sum=$(sha256sum < "$path")
  if grep -qxF "\${sum%% *}  $path" ${writtenRecord}; then echo "there $file"; else echo "edited $file"; fi
done < ${writtenRecord}
[ -n "$last" ] || exit 0
for file in ${packagedFiles}; do
  [ ! -f ${folder}/"$file" ] || awk -v file="$file" '/^kind:/ { kind = $2 } /^metadata:/ { inside = 1; next }
    /^[^ ]/ { inside = 0 } inside && /^  name:/ { print "packaged", file, kind, $2; inside = 0 }' ${folder}/"$file"
done`,
    parse: ({ stdout }) => ({
      files: (['gone', 'there', 'edited'] as const).flatMap((state) =>
        linesOf(stdout, state).map((name) => ({ name, state })),
      ),
      packaged: linesOf(stdout, 'packaged').map((line) => {
        const [file = '', kind = '', name = ''] = line.split(' ');
        return { file, kind, name: name.replace(/^(["'])(.*)\1$/, '$2') };
      }),
    }),
    volatile: true,
  };
}

async function remainingObjects(
  api: Api,
  addons: readonly string[],
): Promise<Pick<RemovedAddons, 'objects' | 'contents' | 'instances'>> {
  const discovery = new Discovery(api);
  const { candidates } = await checkAddons(api, addons, await addonsNamed(api, addons), discovery);
  const named = (kind: string): readonly string[] =>
    candidates.flatMap((one) => (one.kind === kind ? one.name : []));
  const namespaces = named('Namespace');
  const { resources, isComplete } =
    namespaces.length === 0 ? { resources: [], isComplete: true } : await namespacedResources(discovery);
  const contents = namespaces.map(async (namespace) => {
    const listings = resources.map((resource) => listEvidence(api, resource, { namespace }));
    return [namespace, (await Promise.all(listings)).flat()] as const;
  });
  const instances = named('CustomResourceDefinition').map(async (name) => {
    const resource = await discovery.ofDefinition(name);
    if (resource === undefined) throw new ApiFailure(`the API does not serve ${name}`);
    return [name, await listEvidence(api, resource)] as const;
  });
  const [inNamespaces, ofDefinitions] = await Promise.all([Promise.all(contents), Promise.all(instances)]);
  return {
    objects: candidates.map((object) => ({
      ...object,
      manager: object.manager || object.releaseManager,
      dataReason: object.dataReason || (object.kind === 'Namespace' && !isComplete ? 'unknown' : ''),
    })),
    contents: new Map(inNamespaces),
    instances: new Map(ofDefinitions),
  };
}

/** Without events and metrics. A group that fails must not keep the manifest with its broken APIService from being removed. */
async function namespacedResources(
  discovery: Discovery,
): Promise<{ readonly resources: readonly Resource[]; readonly isComplete: boolean }> {
  const groups = (await discovery.groups()).filter((group) => !/(?:^|\.)metrics\.k8s\.io$/.test(group));
  const served = await Promise.all(
    groups.map((group) =>
      discovery.ofGroup(group).catch((error: unknown) => {
        if (error instanceof ApiFailure) return undefined;
        throw error;
      }),
    ),
  );
  return {
    resources: served
      .flatMap((ofGroup) => ofGroup ?? [])
      .filter(({ isNamespaced, canList, plural }) => isNamespaced && canList && plural !== 'events'),
    isComplete: !served.includes(undefined),
  };
}
