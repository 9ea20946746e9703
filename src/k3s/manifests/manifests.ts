import { basename } from 'node:path';
import { sha256Of } from '../../ansible/facts/file.ts';
import { type FileDigests, fileDigests } from '../../ansible/facts/file-digests.ts';
import { sh } from '../../core/shell.ts';
import { nameList } from '../../core/wording.ts';
import type { Action } from '../../engine/action.ts';
import { dangerSubject, type KnownDanger } from '../../engine/danger.ts';
import { ask, askControl, type Fact } from '../../engine/fact.ts';
import { change, type HostView, type Notice, type Refuse, refuseWith, unchanged } from '../../engine/step.ts';
import { protectAddons, protectExistingAddons } from '../addons/protect-objects.ts';
import { isWritten, type WrittenFiles, withWritten, writtenFiles } from '../facts/written-files.ts';
import { manifestsFolder } from '../node/manifests-folder.ts';
import { makeFolder, rootFile } from '../node/root-files.ts';
import { recordWritten } from '../node/written-record.ts';
import { nodeStep } from '../node-view/node-step.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import {
  addonOf,
  changedAddon,
  disabledComponents,
  isAddonOfK3s,
  isChangedAddon,
  isManifest,
  isPackaged,
  manifestProblem,
} from '../rules/addons.ts';
import { removedManifestEdited, unmanagedManifestConflicts } from './error-codes.ts';
import { airgapManifests, type LocalManifests, localManifests } from './facts/local-manifests.ts';
import { objectChanges } from './object-changes.ts';

interface Observed {
  readonly local: LocalManifests;
  readonly airgap: LocalManifests;
  readonly there: FileDigests;
  readonly written: WrittenFiles;
  readonly privateNames: ReadonlySet<string>;
}

/**
 * Written to every server, so that losing the first server loses no manifest.
 * @see https://docs.k3s.io/installation/packaged-components
 */
export const k3sManifestsStep = nodeStep<Observed>({
  name: 'k3s_manifests',
  nodeEffect: 'live',
  k3s: { rollout: { mayRestoreWorkloads: true }, applies: 'manifests', isDocumented: true },
  summary:
    'The files of extra_manifests and the manifests of airgap_dir are in server/manifests. k3s applies them whenever they change. Files that fleet wrote earlier and that are no longer in the inventory are removed, and `k3s_removed_manifests` deletes their objects.',
  does: 'update the manifests',
  look: ({ settings }, host) => ({
    local: askControl(localManifests(settings.extraManifests, host)),
    airgap: askControl(airgapManifests(settings.airgapDir, host)),
    there: ask(fileDigests(manifestsFolder(host))),
    written: ask(writtenFiles),
    privateNames: ask(privateFiles(manifestsFolder(host))),
  }),
  plan(observed, node, host) {
    const folder = manifestsFolder(host);
    if (node.role !== 'server') return unchanged('only servers apply manifests');
    const desired = [...observed.local, ...observed.airgap];
    const names = desired.map(({ path }) => basename(path));
    const refused = whyNotManifests(node, names);
    if (refused !== undefined) return refused;
    const old = oldFiles(observed, names, node, host);
    const wrong = desired.filter(({ path, sha256 }) => observed.there.get(basename(path)) !== sha256);
    const ours = desired.map(({ path, sha256 }) => ({ path: `${folder}/${basename(path)}`, sha256 }));
    const unrecorded = ours.filter(({ path, sha256 }) => !isWritten(observed.written, path, sha256));
    const edited = wrong.map(({ path }) => basename(path)).filter((name) => observed.there.has(name));
    // The objects of a recorded file stay when it is missing, as after a rollback. A file with another extension is the same add-on.
    const known = [
      ...observed.there.keys(),
      ...[...observed.written.keys()].flatMap((path) =>
        path.startsWith(`${folder}/`) ? [basename(path)] : [],
      ),
    ].map(addonOf);
    const addons = [...new Set(wrong.map(({ path }) => addonOf(basename(path))))];
    const changed = addons.filter((addon) => known.includes(addon));
    const marks = changed.map((addon) => ({
      path: `${folder}/${changedAddon(addon)}`,
      sha256: sha256Of(addon),
    }));
    const written = withWritten(observed.written, [...unrecorded, ...marks], old.forgotten);
    const more = old.warning === undefined ? {} : { warning: old.warning };
    const record =
      unrecorded.length + old.forgotten.length === 0
        ? []
        : [makeFolder(folder, true), ...recordWritten(written)];
    const gone = [...old.removed, ...old.setAside];
    if (wrong.length + gone.length === 0) {
      const because =
        names.length === 0
          ? 'there are no extra manifests for this node'
          : `${names.join(', ')} are in place`;
      const [first, ...rest] = record;
      return first === undefined
        ? { ...unchanged(because), ...more }
        : change(`${because}; fleet records them as its own`, [first, ...rest], {
            ...more,
            does: ['update the record of the manifests'],
            changesNothing: true,
            after: { written },
          });
    }
    const reasons = [
      ...(wrong.length === 0
        ? []
        : [`${wrong.map(({ path }) => basename(path)).join(', ')} missing or changed`]),
      ...(old.removed.length === 0 ? [] : [`${old.removed.join(', ')} no longer in the inventory`]),
      ...old.setAside.map(
        (name) => `${name}, written by an earlier fleet version, conflicts with ${conflictingAddon(name)}`,
      ),
    ];
    const there = new Map([...observed.there].filter(([name]) => !gone.includes(name)));
    for (const name of old.setAside) there.set(`${name}.skip`, observed.there.get(name) ?? '');
    for (const { path, sha256 } of wrong) there.set(basename(path), sha256);
    return change(
      reasons.join('; '),
      [
        makeFolder(folder, true),
        ...protectExistingAddons(addons.filter((addon) => !changed.includes(addon))),
        ...record.slice(1),
        ...protectAddons([...new Set([...changed, ...old.contested])]),
        ...wrong.map(({ path, content }) => rootFile(`${folder}/${basename(path)}`, content)),
        ...old.removed.map((name): Action => ({ kind: 'remove', path: `${folder}/${name}` })),
        ...old.setAside.map((name) => skipFile(folder, name)),
        ...reapplyAddons(folder, old.contested),
      ],
      {
        ...more,
        does: [
          ...manifestsPhrase(
            'write',
            wrong.map(({ path }) => basename(path)),
          ),
          ...manifestsPhrase('remove', old.removed),
          ...manifestsPhrase('disable', old.setAside),
        ],
        dangers: edited.map(objectsPruned),
        impact: wrong.flatMap((one) => {
          const name = basename(one.path);
          return objectChanges(one, edited.includes(name) ? `${folder}/${name}` : undefined);
        }),
        replaces: edited.map((name) => observed.there.get(name)).join(' '),
        after: { there, written },
      },
    );
  },
});

function objectsPruned(manifest: string): KnownDanger {
  return {
    kind: 'removes',
    subject: dangerSubject('manifest-pruning', manifest),
    what: `delete the objects that ${manifest} no longer contains, except those with data`,
    cluster: true,
  };
}

function manifestsPhrase(verb: string, names: readonly string[]): readonly string[] {
  return names.length === 0
    ? []
    : [`${verb} the manifest${names.length === 1 ? '' : 's'} ${nameList(names)}`];
}

/** Refuses manifests that would break components of k3s or each other. */
export function whyNotManifests(node: K3sNodeView, fileNames: readonly string[]): Refuse | undefined {
  const problem = manifestProblem(
    fileNames,
    disabledComponents(node.config, node.extraArgs),
    node.settings.k3sVersion,
  );
  return problem && refuseWith(problem);
}

interface OldFiles {
  /** Files that fleet wrote and that have left the inventory. */
  readonly removed: readonly string[];
  /** Unrecorded files from older fleet versions that override an add-on of k3s or of the inventory. */
  readonly setAside: readonly string[];
  /** Recorded paths whose add-on now belongs to another file. k3s prunes the objects that are not in that file. */
  readonly forgotten: readonly string[];
  /** Add-ons that lose one of their files and keep another one. */
  readonly contested: readonly string[];
  readonly warning: Notice | undefined;
}

function oldFiles(
  { there, written, privateNames, local, airgap }: Observed,
  desired: readonly string[],
  node: K3sNodeView,
  host: HostView,
): OldFiles {
  const folder = manifestsFolder(host);
  const disabled = disabledComponents(node.config, node.extraArgs);
  const addons = new Set(desired.map(addonOf));
  const stale = [...written.keys()].flatMap((path) =>
    path.startsWith(`${folder}/`) && !desired.includes(basename(path)) && !isChangedAddon(basename(path))
      ? [basename(path)]
      : [],
  );
  const removed = stale.filter((name) => isWritten(written, `${folder}/${name}`, there.get(name)));
  const sums = new Set([...local, ...airgap].map(({ sha256 }) => sha256));
  const setAside: string[] = [];
  let warning: Notice | undefined;
  for (const [name, sha256] of there) {
    if (desired.includes(name) || removed.includes(name) || isPackaged(name) || !isManifest(name)) continue;
    const refused = whyNotManifests(node, [...desired, name]);
    if (refused === undefined) {
      if (stale.includes(name)) warning ??= removedManifestEdited({ host: host.name, folder, name });
    } else if (privateNames.has(name) || sums.has(sha256)) setAside.push(name);
    else warning ??= unmanagedManifestConflicts({ host: host.name, folder, name, reason: refused.because });
  }
  const isContested = (name: string): boolean =>
    addons.has(addonOf(name)) || isAddonOfK3s(addonOf(name), disabled, node.settings.k3sVersion);
  return {
    removed,
    setAside,
    forgotten: stale
      .filter((name) => (removed.includes(name) || !there.has(name)) && isContested(name))
      .map((name) => `${folder}/${name}`),
    contested: [...new Set([...removed, ...setAside].filter(isContested).map(addonOf))],
    warning,
  };
}

/** k3s ignores FILE if FILE.skip exists. Renaming keeps the content for the user. */
function skipFile(folder: string, name: string): Action {
  const path = `${folder}/${name}`;
  return {
    kind: 'run',
    what: `rename ${path} to ${name}.skip`,
    subject: dangerSubject('skipped-manifest', path),
    script: sh`mv -f ${path} ${`${path}.skip`}`,
  };
}

/** k3s reapplies a file if its mtime has changed and another file has since been applied under the same add-on name. */
function reapplyAddons(folder: string, addons: readonly string[]): readonly Action[] {
  if (addons.length === 0) return [];
  return [
    {
      kind: 'run',
      what: `have k3s apply the remaining file of ${addons.join(', ')} again`,
      subject: dangerSubject('reapplied-addons', ...addons),
      script: sh`for addon in ${addons}; do
  for file in ${folder}/"$addon".* ${folder}/*/"$addon".*; do [ ! -f "$file" ] || touch "$file"; done
done`,
    },
  ];
}

function conflictingAddon(name: string): string {
  return `another ${addonOf(name)}`;
}

/**
 * The names of root's files with mode 0600 in a directory. Older fleet versions kept no record and wrote all manifests that way, while
 * files copied by hand are usually world-readable.
 */
function privateFiles(folder: string): Fact<ReadonlySet<string>> {
  return {
    key: `folder-private:${folder}`,
    sh: sh`cd ${folder} 2> /dev/null && find . -maxdepth 1 -type f -user 0 -perm 600; true`,
    parse: ({ stdout }) =>
      new Set(stdout.split('\n').flatMap((line) => (line.startsWith('./') ? [line.slice(2)] : []))),
  };
}
