import { basename } from 'node:path';
import { sh } from '../../core/shell.ts';
import type { Action, Request } from '../../engine/action.ts';
import { dangerSubject, type KnownDanger } from '../../engine/danger.ts';
import { askControl, askEach } from '../../engine/fact.ts';
import { impactCheck } from '../../engine/impact.ts';
import { hostless } from '../../engine/phrase.ts';
import { change, type HostView, unchanged, unchangedBut } from '../../engine/step.ts';
import { deletion, mergePatch } from '../../kubernetes/api-write.ts';
import { addonPath, dataKinds, ownerLabel } from '../addons/facts/owned-objects.ts';
import { protectedLabel, pruneLabel } from '../facts/deletion-evidence.ts';
import { forgetWritten } from '../facts/written-files.ts';
import { manifestsFolder } from '../node/manifests-folder.ts';
import { nodeStep } from '../node-view/node-step.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { addonOf, changedAddon, disabledComponents, isAddonOfK3s, isChangedAddon } from '../rules/addons.ts';
import {
  manifestDataKept,
  manifestObjectsReleased,
  removedManifestOnOtherServers,
  removedObjectsUnknown,
} from './error-codes.ts';
import { airgapManifests, type LocalManifests, localManifests } from './facts/local-manifests.ts';
import {
  nothingRemoved,
  type OwnedObject,
  type PackagedObject,
  type RemovedAddons,
  removedAddons,
} from './facts/removed-addons.ts';
import { objectNames, objectsSubject, objectsWithData } from './kept-data.ts';
import { parseManifest } from './rules/manifest-objects.ts';

interface Observed {
  readonly local: LocalManifests;
  readonly airgap: LocalManifests;
  /** By server; `undefined` for one that does not answer. */
  readonly removed: ReadonlyMap<string, RemovedAddons | undefined>;
}

/** Runs on one server of the cluster, after `k3s_manifests` has removed the files from all: `run_once`. */
export const k3sRemovedManifestsStep = nodeStep<Observed>({
  name: 'k3s_removed_manifests',
  nodeEffect: 'live',
  summary:
    'The objects of manifests that fleet wrote earlier, and that have left the inventory, are deleted. Objects whose deletion would delete data stay, and so do those that another tool manages now. A warning names them.',
  does: hostless('clean up after removed manifests'),
  examples: ['- k3s_removed_manifests:\n  run_once: true\n'],
  look: (node, host) => ({
    local: askControl(localManifests(node.settings.extraManifests, host)),
    airgap: askControl(airgapManifests(node.settings.airgapDir, host)),
    removed: askEach(
      node.servers,
      removedAddons(
        manifestsFolder(host),
        node.settings.extraManifests.map((path) => basename(path)),
      ),
    ),
  }),
  plan(observed, node, host) {
    const { files, changed } = removedFiles(observed, node);
    if (files.length + changed.length === 0) return unchanged('no manifest has left the inventory');
    const manifests = [...files, ...changed.map((addon) => `a part of ${addon}`)];
    const names = manifests.join(', ');
    const missed = serversLeftOut(observed, host, files);
    if (missed.length > 0) {
      return unchangedBut(
        'some servers were left out',
        removedManifestOnOtherServers({ manifests, servers: missed }),
      );
    }
    const answers = [...observed.removed.values()].filter((one) => one !== undefined);
    const apiError = answers.find(({ unavailable }) => unavailable !== undefined)?.unavailable;
    if (apiError !== undefined) {
      return unchangedBut('the API does not answer', removedObjectsUnknown({ manifests, reason: apiError }));
    }
    const all = merged(answers);
    const addons = new Set(files.map(addonOf));
    const desired = new Set(
      [...observed.local, ...observed.airgap]
        .flatMap(({ content }) => parseManifest(content).objects)
        .map(identityOf),
    );
    // Skip objects that a desired manifest also contains, as after a rename: k3s moves them to that add-on within seconds.
    const left = all.objects.filter(
      (one) =>
        (addons.has(one.addon) ||
          (changed.includes(one.addon) && (one.isProtected || dataKinds.includes(one.kind)))) &&
        !desired.has(identityOf(one)),
    );
    const released = left.filter(({ manager }) => manager !== '');
    const objects = left.filter(({ manager }) => manager === '');
    const kept = objectsWithData(objects, all);
    const isKept = new Set(kept.map(({ object }) => object.uid));
    const rest = objects.filter(({ uid }) => !isKept.has(uid));
    const returned = all.packaged.filter((own) => rest.some((one) => isPackagedAs(own, one)));
    const deleted = rest.filter((one) => !returned.some((own) => isPackagedAs(own, one)));
    const isFinished = (addon: string): boolean => !kept.some(({ object }) => object.addon === addon);
    const finished = [...addons].filter(isFinished);
    const forgotten = [
      ...files.filter((name) => isFinished(addonOf(name))),
      ...[...addons, ...changed].filter(isFinished).map(changedAddon),
    ];
    const warning = kept.length === 0 ? undefined : manifestDataKept({ kept });
    const reset =
      deleted.length + released.length === 0 ? [] : [...addons].filter((addon) => !isFinished(addon));
    const [first, ...more] = [
      ...release(released),
      ...restorePackaged(returned, host),
      ...deleteObjects(deleted, finished),
      ...reset.map(markChanged),
      ...forgetFiles(observed, forgotten, host),
    ];
    if (first === undefined) {
      const because = 'only objects with data remain of earlier manifests';
      return warning === undefined ? unchanged(because) : unchangedBut(because, warning);
    }
    const after = new Map(
      [...observed.removed].map(([server, remains]) => [server, remains && nothingRemoved] as const),
    );
    return change(
      deleted.length === 0
        ? `${names} left the inventory, and ${released.length === 0 ? 'nothing remains of it' : `another tool manages ${objectNames(released)}`}`
        : `${names} left the inventory, and ${objectNames(deleted)} remain${deleted.length === 1 ? 's' : ''}`,
      [first, ...more],
      {
        ...(deleted.length + returned.length + released.length === 0
          ? { changesNothing: true as const }
          : {}),
        // k3s needs a few seconds to restore its packaged objects.
        ...(returned.length > 0 ? { imperative: true as const } : {}),
        ...(warning === undefined ? {} : { warning }),
        impact:
          released.length === 0
            ? []
            : [impactCheck({}, () => ({ warnings: [manifestObjectsReleased({ objects: released })] }))],
        dangers: deleted.length === 0 ? [] : [objectsDeleted(deleted)],
        diff: deleted.length === 0 ? [] : [{ subject: 'objects', before: listed(deleted), after: undefined }],
        touches: ['kubernetes:*'],
        after: { removed: after },
      },
    );
  },
});

function objectsDeleted(objects: readonly OwnedObject[]): KnownDanger {
  return {
    kind: 'removes',
    subject: objectsSubject('manifest-objects', objects),
    what: `delete ${objectNames(objects)}`,
    cluster: true,
  };
}

/** Whether an object matches a packaged one. Packaged objects are all in kube-system or cluster-scoped. */
function isPackagedAs(own: PackagedObject, { kind, namespace, name }: OwnedObject): boolean {
  return own.kind === kind && own.name === name && (namespace === '' || namespace === 'kube-system');
}

/** Makes k3s reapply its packaged manifests, which restores objects that a user's manifest had taken over. */
function restorePackaged(objects: readonly PackagedObject[], host: HostView): readonly Action[] {
  return [...new Set(objects.map(({ file }) => file))].flatMap((file): readonly Action[] => {
    const addon = addonOf(basename(file));
    return [
      { ...markChanged(addon), isPreparation: true },
      {
        kind: 'run',
        what: `have k3s restore its own ${addon}`,
        subject: dangerSubject('packaged-addon', addon),
        script: sh`touch ${`${manifestsFolder(host)}/${file}`}`,
      },
    ];
  });
}

interface Removed {
  /** Removed manifests whose add-on is on no server any more. */
  readonly files: readonly string[];
  /** Add-ons whose file was changed. k3s prunes the objects that left the file, except for protected ones. */
  readonly changed: readonly string[];
}

function removedFiles({ local, airgap, removed }: Observed, node: K3sNodeView): Removed {
  const desired = [...local, ...airgap].map(({ path }) => basename(path));
  const disabled = disabledComponents(node.config, node.extraArgs);
  const inUse = new Set(desired.map(addonOf));
  const files = [...removed.values()].flatMap((remains) => remains?.files ?? []);
  for (const { name, state } of files) if (state === 'edited') inUse.add(addonOf(name));
  const names = [...new Set(files.map(({ name }) => name))];
  const isUsed = (name: string): boolean =>
    inUse.has(addonOf(name)) || isAddonOfK3s(addonOf(name), disabled, node.settings.k3sVersion);
  return {
    files: names.filter((name) => !isChangedAddon(name) && !isUsed(name)),
    changed: names.filter((name) => isChangedAddon(name) && isUsed(name)).map(addonOf),
  };
}

/** Servers that are not in this play and still have one of the files: k3s would apply it again at its next start. */
function serversLeftOut({ removed }: Observed, host: HostView, names: readonly string[]): readonly string[] {
  const inPlay = host.vars.get('ansible_play_hosts_all');
  if (!Array.isArray(inPlay)) return [];
  return [...removed].flatMap(([server, remains]) =>
    !inPlay.includes(server) &&
    remains?.files.some(({ name, state }) => state !== 'gone' && names.includes(name)) === true
      ? [server]
      : [],
  );
}

/** Omits the API version, which may have changed. An empty namespace means `default` or cluster-scoped. */
function identityOf({ kind, namespace, name }: Pick<OwnedObject, 'kind' | 'namespace' | 'name'>): string {
  return `${kind} ${namespace === 'default' ? '' : namespace} ${name}`;
}

function merged(answers: readonly RemovedAddons[]): RemovedAddons {
  const unique = (objects: readonly OwnedObject[]): readonly OwnedObject[] => [
    ...new Map(objects.map((object) => [object.uid, object])).values(),
  ];
  return {
    files: [],
    objects: unique(answers.flatMap(({ objects }) => objects)),
    contents: new Map(answers.flatMap(({ contents }) => [...contents])),
    instances: new Map(answers.flatMap(({ instances }) => [...instances])),
    packaged: answers.flatMap(({ packaged }) => packaged),
  };
}

/** Without its label an object belongs to no add-on, so neither k3s nor fleet will delete it. */
function release(objects: readonly OwnedObject[]): readonly Action[] {
  if (objects.length === 0) return [];
  const labels = { [ownerLabel]: null, [pruneLabel]: null, [protectedLabel]: null };
  const writes = [objects.map(({ path }) => mergePatch(path, { metadata: { labels } }))];
  return [{ kind: 'request', what: `stop managing ${objectNames(objects)}`, writes }];
}

/** CRDs and namespaces are deleted last, because their deletion cascades. */
const lastKinds = ['CustomResourceDefinition', 'Namespace'];

function deleteObjects(objects: readonly OwnedObject[], addons: readonly string[]): readonly Action[] {
  if (objects.length + addons.length === 0) return [];
  const { what, subject } =
    objects.length === 0
      ? { what: `delete the add-on ${addons.join(', ')}`, subject: undefined }
      : objectsDeleted(objects);
  const stages = [
    objects.filter(({ kind }) => !lastKinds.includes(kind)),
    ...lastKinds.map((last) => objects.filter(({ kind }) => kind === last)),
  ];
  const writes = [
    // An object that was recreated under the same name does not belong to the manifest.
    ...stages.map((stage) => stage.map(({ path, uid }) => deletion(path, { uid }))),
    addons.map((name) => deletion(addonPath(name))),
  ];
  return [{ kind: 'request', what, subject, danger: 'none', writes }];
}

/** k3s skips a file whose checksum matches its Addon. Clearing the checksum makes k3s apply the file again. */
function markChanged(addon: string): Request {
  return {
    kind: 'request',
    what: `mark the add-on ${addon} as changed`,
    subject: dangerSubject('addon-checksum', addon),
    writes: [mergePatch(addonPath(addon), { spec: { checksum: '' } })],
  };
}

/** Removes the files from the record of written files on every server. */
function forgetFiles({ removed }: Observed, names: readonly string[], host: HostView): readonly Action[] {
  return [...removed].flatMap(([server, remains]) => {
    const known = (remains?.files ?? []).map(({ name }) => name).filter((name) => names.includes(name));
    if (known.length === 0) return [];
    return [
      {
        kind: 'run' as const,
        what: `forget ${known.join(', ')}`,
        subject: dangerSubject('manifest-records', ...known),
        host: server === host.name ? undefined : server,
        script: forgetWritten(known.map((name) => `${manifestsFolder(host)}/${name}`)),
      },
    ];
  });
}

function listed(objects: readonly OwnedObject[]): string {
  return objects.map((object) => `${objectNames([object])}\n`).join('');
}
