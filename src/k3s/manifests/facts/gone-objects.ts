import { basename } from 'node:path';
import { FleetError } from '../../../core/errors.ts';
import type { Secret } from '../../../core/secrets/secret.ts';
import { sh } from '../../../core/shell.ts';
import type { ApiFact, AskOnHost, Fact } from '../../../engine/fact.ts';
import type { HostView } from '../../../engine/step.ts';
import type { Api } from '../../../kubernetes/api-reader.ts';
import { listReleases, releaseManifest } from '../../charts/facts/helm-releases.ts';
import { manifestsFolder } from '../../node/manifests-folder.ts';
import { k3sNode } from '../../node-view/node.ts';
import { addonOf } from '../../rules/addons.ts';
import { type ManifestObject, objectHeads, parseManifest } from '../rules/manifest-objects.ts';
import { airgapManifests, type LocalManifests, localManifests } from './local-manifests.ts';
import { addonChecksums } from './manifest-states.ts';
import { expires, ObjectFinder } from './missing-objects.ts';

/** A workload or a claim that the inventory has applied, and that the cluster no longer has. */
export interface GoneObject {
  readonly kind: string;
  /** `namespace/name` */
  readonly name: string;
  /** The file name of its manifest, or the name of its chart. */
  readonly source: string;
  readonly isOfChart: boolean;
}

interface Applied extends Pick<GoneObject, 'source' | 'isOfChart'> {
  readonly content: string | Secret;
  /** Of the objects that name none. */
  readonly namespace: string;
}

const kinds =
  'Deployment|StatefulSet|DaemonSet|ReplicaSet|ReplicationController|CronJob|Pod|PersistentVolumeClaim|HelmChart';
/** A custom resource is a workload if it counts its pods, as that of a database does. */
const counts = 'replicas|instances|numberOfInstances';
/** Parsing all documents would take a second for each megabyte. */
const mayBeVital = new RegExp(`kind["']? *: *["']?(?:${kinds})\\b|(?:${counts})["']? *: *\\d`);

function isVital(object: ManifestObject): boolean {
  const { kind, name, spec } = object;
  const mayEnd = kind === 'Pod' && (spec.restartPolicy ?? 'Always') !== 'Always';
  const isKept =
    kinds.split('|').includes(kind) || counts.split('|').some((key) => typeof spec[key] === 'number');
  return isKept && name !== '' && !mayEnd && !expires(object);
}

/** Of the manifests and charts of a server's inventory. */
export function goneObjects(
  host: HostView,
): ApiFact<readonly GoneObject[] | { readonly unavailable: string }> {
  return {
    key: `kubernetes:gone-objects:${host.name}`,
    read: async (api, onHost) => {
      const finder = new ObjectFinder(api);
      const goneFromAll = async (all: readonly Applied[]): Promise<readonly GoneObject[]> =>
        (await Promise.all(all.map((one) => goneFrom(one, finder)))).flat();
      const sources = [appliedManifests(host, api, onHost), appliedCharts(host, api)];
      return (await Promise.all(sources.map((applied) => applied.then(goneFromAll)))).flat();
    },
    unavailable: ({ message }) => ({ unavailable: message }),
    volatile: true,
  };
}

/** A file of the inventory that has been edited since, or cannot be read, is taken from the server. */
async function appliedManifests(host: HostView, api: Api, onHost: AskOnHost): Promise<readonly Applied[]> {
  const { extraManifests, airgapDir } = k3sNode(host).settings;
  const reading = [localManifests(extraManifests, host), airgapManifests(airgapDir, host)].map((source) =>
    source.read().catch((error: unknown): LocalManifests => {
      if (error instanceof FleetError) return [];
      throw error;
    }),
  );
  const local = (await Promise.all(reading)).flat();
  const names = new Set([...extraManifests, ...local.map(({ path }) => path)].map((path) => basename(path)));
  if (names.size === 0) return [];
  const checksums = await addonChecksums(api);
  const applied = [...names].map(async (source): Promise<readonly Applied[]> => {
    const checksum = checksums.get(addonOf(source));
    if (!checksum) return [];
    const same = local.find(({ sha256 }) => sha256 === checksum);
    const file = same ? undefined : await onHost(wholeFile(`${manifestsFolder(host)}/${source}`));
    const content = file?.sha256 === checksum ? file.text : same?.content;
    return content === undefined ? [] : [{ source, isOfChart: false, content, namespace: 'default' }];
  });
  return (await Promise.all(applied)).flat();
}

/** Manifests are often larger than what `contentOf` reads. Both fields are empty without the file. */
function wholeFile(path: string): Fact<{ readonly sha256: string; readonly text: string }> {
  return {
    key: `kubernetes:whole-manifest:${path}`,
    sh: sh`[ ! -f ${path} ] || { sha256sum < ${path} && cat ${path}; }`,
    parse: ({ stdout }) => ({ sha256: stdout.slice(0, 64), text: stdout.slice(stdout.indexOf('\n') + 1) }),
    volatile: true,
  };
}

/** A chart without a deployed release has a verdict of its own. */
async function appliedCharts(host: HostView, api: Api): Promise<readonly Applied[]> {
  const applied = k3sNode(host).settings.charts.map(
    async ({ name, namespace }): Promise<readonly Applied[]> => {
      const [release] = (await listReleases(api, { namespace, name })).values();
      if (release?.status !== 'deployed') return [];
      return [{ source: name, isOfChart: true, namespace, content: await releaseManifest(api, release) }];
    },
  );
  return (await Promise.all(applied)).flat();
}

/** Nothing is gone from what another tool has taken over: it may have deleted the object on purpose. */
async function goneFrom(
  { content, namespace, ...origin }: Applied,
  finder: ObjectFinder,
): Promise<readonly GoneObject[]> {
  const placed = (object: ManifestObject): ManifestObject => ({
    ...object,
    namespace: object.namespace || namespace,
  });
  const vital = parseManifest(content, (document) => mayBeVital.test(document))
    .objects.filter(isVital)
    .map(placed);
  const found = await Promise.all(vital.map((object) => finder.find(object)));
  const gone = vital.filter((_, index) => found[index] === 'missing');
  if (gone.length === 0) return [];
  const heads = objectHeads(content).filter(({ name, apiVersion }) => name !== '' && apiVersion !== '');
  const all = await Promise.all(heads.map((head) => finder.find(placed(head))));
  const ours = ['', origin.isOfChart ? 'Helm' : ''];
  if (all.some((one) => typeof one === 'object' && !ours.includes(one.manager))) return [];
  return gone.map(({ kind, namespace, name }) => ({ kind, name: `${namespace}/${name}`, ...origin }));
}
