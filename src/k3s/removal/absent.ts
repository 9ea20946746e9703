import { posix } from 'node:path';
import { listed } from '../../core/words.ts';
import type { Action } from '../../engine/action.ts';
import { dangerSubject, type KnownDanger } from '../../engine/danger.ts';
import { ask, askStable } from '../../engine/fact.ts';
import { change, unchanged } from '../../engine/step.ts';
import { type K3sPlaces, type K3sTraces, type KeptPath, k3sTraces, noTraces } from '../facts/traces.ts';
import {
  type ExternalRuntime,
  endPodContainers,
  externalRuntimeOf,
  runtimeCheck,
} from '../node/external-runtime.ts';
import { uninstallExclusionsOf, uninstalledPlacesOf } from '../node/k3s-places.ts';
import {
  deleteFiles,
  runUninstallScript,
  type Spared,
  stopOnlyK3s,
  stopWithKillall,
  stopWithoutKillall,
} from '../node/uninstall.ts';
import { askConfigFiles } from '../node-view/host-settings.ts';
import { nodeStep } from '../node-view/node-step.ts';
import { askInstallation } from '../node-view/queries.ts';
import { defaultDataFolder, uninstallPath } from '../rules/paths.ts';
import { isDirectoryOf, lostVolumes, movesFrom } from '../volumes/local-volumes.ts';
import type { PlannedMove } from '../volumes/rules/move.ts';
import { lostSnapshots } from './lost-snapshots.ts';

export const k3sAbsentStep = nodeStep({
  name: 'k3s_absent',
  nodeEffect: 'restart',
  k3s: { isDocumented: true },
  summary:
    'k3s, its data, its configuration and its pod network are removed from the host. Unmanaged files, links and mount points stay.',
  does: 'uninstall k3s',
  look: (node, host) => ({
    traces: ask(k3sTraces(uninstalledPlacesOf(node, host))),
    there: askStable(askInstallation(node).fact),
    ...askConfigFiles(askStable),
  }),
  plan({ traces: found, there, ...files }, node, host) {
    const traces = withoutMoved(found, movesFrom(host));
    const runtime = traces.hasOtherKubelet ? undefined : externalRuntimeOf(node, there, files);
    const places = uninstalledPlacesOf(node, host);
    const [first, ...rest] = absentActions(traces, places, uninstallExclusionsOf(node), runtime);
    if (first === undefined) return unchanged('k3s is not installed here');
    return change(`k3s has files in ${traces.paths.join(', ')}`, [first, ...rest], {
      dangers: [uninstallDanger(traces, places.dataFolder)],
      impact: [
        ...lostVolumes(node, traces.volumes),
        ...lostSnapshots(node, traces.kept),
        ...(runtime === undefined ? [] : [runtimeCheck(runtime)]),
      ],
      touches: 'everything',
      after: { traces: { ...noTraces, kept: traces.kept } },
    });
  },
});

/** A plan still sees the directories that the run moves first. One that is left all the same stays, as `deleteFiles` has not observed it. */
function withoutMoved(traces: K3sTraces, moves: readonly PlannedMove[]): K3sTraces {
  const moved = moves.flatMap(({ volumes }) => volumes);
  return {
    ...traces,
    volumes: traces.volumes.filter((path) => !isDirectoryOf(moved, path)),
    kept: traces.kept.filter(({ path }) => !isDirectoryOf(moved, path)),
  };
}

/** The danger of removing k3s: lists the deleted and the kept files. Each volume has a danger of its own. */
export function uninstallDanger(traces: K3sTraces, dataFolder: string): KnownDanger {
  const { paths, linked, volumes, kept } = traces;
  const top = dataFolder === defaultDataFolder ? posix.dirname(dataFolder) : dataFolder;
  const hasData = uninstallers(traces).length > 0 || paths.includes(top);
  const removal = hasData
    ? `remove k3s and its data in ${listed([dataFolder, ...linked])}, with any database, keys and snapshots there`
    : `remove what is left of k3s${linked.length === 0 ? '' : `, also in ${listed(linked)}`}`;
  const parts = [removal, ...(kept.length === 0 ? [] : [`keep ${keptPhrases(kept).join('; ')}`])];
  // Paths are absolute, so the words between the lists are unambiguous.
  const subject = dangerSubject(
    'k3s-installation',
    ...(hasData ? ['data', dataFolder] : []),
    ...['linked', ...linked],
    ...['volumes', ...volumes],
    ...keptByKind(kept).flatMap(([kind, paths]) => [kind, ...paths]),
  );
  return { kind: 'removes', subject, what: parts.join('; ') };
}

const keptWords: Readonly<Record<KeptPath['kind'], (paths: string) => string>> = {
  storage: (paths) => `the local volumes in ${paths}`,
  snapshots: (paths) => `the snapshots in ${paths}`,
  token: (paths) => `the token in ${paths}`,
  file: (paths) => `what k3s did not make: ${paths}`,
  more: (paths) => `more such files in ${paths}`,
  link: (paths) => `the link at ${paths} (but no file of k3s behind it)`,
  mount: (paths) => `the mount at ${paths} (but no file of k3s on it)`,
};

/** One phrase for each kind of path that stays. */
export function keptPhrases(kept: readonly KeptPath[]): readonly string[] {
  return keptByKind(kept).map(([kind, paths]) => keptWords[kind](listed(paths)));
}

function keptByKind(kept: readonly KeptPath[]): readonly (readonly [KeptPath['kind'], readonly string[]])[] {
  return (Object.keys(keptWords) as KeptPath['kind'][]).flatMap((kind) => {
    const paths = kept.filter((one) => one.kind === kind).map(({ path }) => path);
    return paths.length === 0 ? [] : [[kind, paths] as const];
  });
}

function uninstallers({ serverUninstaller, agentUninstaller }: K3sTraces): readonly string[] {
  return [
    ...(serverUninstaller ? [uninstallPath('server')] : []),
    ...(agentUninstaller ? [uninstallPath('agent')] : []),
  ];
}

/** The actions that remove k3s; none if there is nothing to remove. `uninstallDanger` describes their danger. */
export function absentActions(
  traces: K3sTraces,
  places: K3sPlaces,
  spared: Spared = {},
  runtime?: ExternalRuntime,
): readonly Action[] {
  if (traces.paths.length === 0) return [];
  return [
    ...(runtime === undefined ? [] : [endPodContainers(runtime, 'remove')]),
    ...endActions(traces, places, spared),
    ...uninstallers(traces).map((script) => runUninstallScript(script, spared)),
    deleteFiles(places, traces),
  ];
}

function endActions(traces: K3sTraces, { dataFolder }: K3sPlaces, spared: Spared): readonly Action[] {
  const hasScripts = uninstallers(traces).length > 0;
  if (!hasScripts && !traces.paths.some((path) => path.endsWith('.service'))) return [];
  if (traces.hasOtherKubelet) return [stopOnlyK3s];
  return [hasScripts ? stopWithKillall(dataFolder, spared) : stopWithoutKillall];
}
