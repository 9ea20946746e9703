import { posix } from 'node:path';
import { argumentsOf, text } from '../../ansible/steps/arguments.ts';
import { lines, type ShellScript, sh } from '../../core/shell.ts';
import type { Action, Pipe, Run } from '../../engine/action.ts';
import { ask, askEach } from '../../engine/fact.ts';
import { hostless } from '../../engine/phrase.ts';
import { change, type HostView, type Plan, refuseWith, unchanged } from '../../engine/step.ts';
import { type K3sNodes, k3sNodes, nodeNamed } from '../facts/nodes.ts';
import { inputOf } from '../inventory/operation-inputs.ts';
import { askIdentities } from '../node/record-writes.ts';
import { k3sStep } from '../node-view/k3s-step.ts';
import { k3sNode } from '../node-view/node.ts';
import { identifyCluster, type ObservedIdentities } from '../planner/cluster-identity.ts';
import type { Pod } from '../workloads/workload-state.ts';
import { rebindActions } from './bound-step.ts';
import { claimPods, type Unavailable } from './claim-pods.ts';
import { refillStopped } from './error-codes.ts';
import { fixedPaths, usedPaths } from './facts/directories.ts';
import { type PinnedVolume, pinnedVolumes, provisionedAmong } from './facts/pinned-volumes.ts';
import {
  forNode,
  isOnNode,
  labelled,
  pathOf,
  type VolumeManifest,
  withPath,
} from './facts/volume-manifest.ts';
import { keepScript } from './moment.ts';
import { replacePodsWait } from './pod-waits.ts';
import { claimsText, claimText } from './rules/move.ts';
import { asidePath, type Part, type Refill, type RefilledVolume, stagedPath } from './rules/refill.ts';
import {
  extractScript,
  flushFunction,
  makeEmpty,
  makeParent,
  type StreamEnd,
  unpackScript,
} from './stream.ts';

const args = argumentsOf(['volume'], {
  volume: text('The first PersistentVolume of those that fleet backup restore puts back together.'),
});

interface Observed {
  readonly identities: ObservedIdentities;
  readonly nodes: K3sNodes;
  readonly volumes: readonly PinnedVolume[] | undefined;
  readonly pods: readonly Pod[] | Unavailable;
  readonly used: ReadonlyMap<string, readonly string[] | undefined>;
  readonly fixed: ReadonlyMap<string, readonly string[] | undefined>;
}

function refillOf(host: HostView, volume: string): Refill | undefined {
  return inputOf(host, 'refills')?.find(({ volumes }) => volumes[0]?.name === volume);
}

/**
 * Runs on a server. Pods that run keep the old directory under its new name until they have ended, and their successors cannot start before
 * the new one is complete. Wherever it stops, the volume is as it was, or counts as lost, or is restored.
 */
export const k3sVolumesRefilledStep = k3sStep<typeof args, Observed>({
  name: 'k3s_volumes_refilled',
  nodeEffect: 'live',
  summary:
    'Local volumes have the content of a backup. They are restored together, and bound to the node that has that content. Their pods start anew.',
  does: hostless('put back local volumes'),
  args,
  examples: ['- k3s_volumes_refilled: {volume: pvc-1f0c}\n'],
  look({ volume }, host) {
    const { to, volumes = [] } = refillOf(host, volume) ?? {};
    const hosts = to === undefined ? [] : [to.host];
    const paths = volumes.flatMap(({ path, content }) => (content === undefined ? [] : path));
    return {
      identities: askIdentities(k3sNode(host)),
      nodes: ask(k3sNodes),
      volumes: ask(pinnedVolumes),
      pods: ask(claimPods(volumes)),
      used: askEach(hosts, usedPaths(paths)),
      fixed: askEach(hosts, fixedPaths(paths)),
    };
  },
  plan(observed, { volume }, host): Plan<Observed> {
    const refill = refillOf(host, volume);
    if (refill === undefined) return unchanged('no such volume is to be restored');
    const { to, volumes } = refill;
    const stop = (reason: string, fix?: string): Plan<Observed> =>
      refuseWith(refillStopped({ volumes, reason, fix }));
    const { nodes, pods } = observed;
    const target = nodeNamed(nodes, to.node);
    if (target === undefined || 'unavailable' in pods) return stop(`the API has not listed ${to.node}`);
    const listed = provisionedAmong(observed.volumes ?? []);
    const manifests = volumes.flatMap(({ name, blank }) => {
      const own = listed.find((one) => one.name === name)?.manifest;
      return own ?? (blank === undefined ? [] : (JSON.parse(blank) as VolumeManifest));
    });
    if (manifests.length < volumes.length) return stop('a PersistentVolume was deleted since the plan');
    const [fixed] = observed.fixed.get(to.host) ?? [];
    if (fixed !== undefined)
      return stop(
        `${fixed} is a link or a mount point, or has one in it`,
        'Take that away, or unpack the backup there by hand, as docs/backups.md shows.',
      );
    const bare = pods.find(({ workload, hasStarted }) => workload.startsWith('Pod ') && hasStarted);
    if (bare !== undefined && observed.used.get(to.host)?.length !== 0)
      return stop(
        `${bare.workload} has no controller, so it would not come back`,
        'Delete the pod, run again, and create it afterwards.',
      );
    const filled = volumes.filter(({ content }) => content !== undefined);
    const dataFolder = k3sNode(host).peer(to.host).settings.k3sServerLocation;
    const on = (what: string, script: ShellScript): Run => ({
      kind: 'run',
      what,
      host: to.host,
      danger: 'none',
      deadlineMs: flushDeadlineMs,
      script,
    });
    const moved = volumes.flatMap(({ path }, index) => {
      const manifest = manifests[index] as VolumeManifest;
      const isInPlace = isOnNode(manifest, labelled(target)) && pathOf(manifest) === path;
      return isInPlace ? [] : (forNode(withPath(manifest, path), labelled(target)) ?? []);
    });
    const redirected = volumes.filter(({ former }) => former !== undefined);
    const freed = redirected.flatMap(({ former }) =>
      former ? { ...on('free the former path', unblockPath(former.path)), host: former.host } : [],
    );
    const actions: readonly Action[] = [
      ...filled.flatMap((one): readonly Action[] =>
        one.content === 'nothing'
          ? [on(`make an empty directory for ${claimText(one)}`, makeEmpty(stagedPath(one)))]
          : stage(one, { host: to.host, dataFolder, path: stagedPath(one) }),
      ),
      ...(filled.length === 0
        ? []
        : [
            on('set the present content aside', setAside(filled, refill.stamp)),
            replacePodsWait(host.name, filled, to),
            on('put the restored content in place', putInPlace(filled)),
          ]),
      ...rebindActions(identifyCluster(observed.identities), moved, { server: host.name, own: host.name }, [
        ...(redirected.length === 0 ? [] : [replacePodsWait(host.name, redirected, to)]),
        ...freed,
      ]),
    ];
    const isEmpty = filled.every(({ content }) => content === 'nothing');
    const verb = filled.length === 0 ? 'bind' : isEmpty ? 'create an empty volume for' : 'restore';
    const [first, ...rest] = actions;
    if (first === undefined) return unchanged(`the volumes are on ${to.host}`);
    return change('a backup is restored', [first, ...rest], {
      does: [`${verb} ${claimsText(volumes)} on ${to.host}`],
      imperative: true,
      after: {},
    });
  },
});

/** For gigabytes in the page cache of a slow disk. */
const flushDeadlineMs = 3_600_000;

const flushedFromBytes = 500_000_000;

/** The disk has nothing to do while the control node decrypts, and the kernel would leave gigabytes for the end. */
function withFlushes(script: ShellScript, { path }: StreamEnd): ShellScript {
  return sh`${flushFunction}
while sleep 1 && kill -0 $$; do flush ${path}; done > /dev/null 2>&1 < /dev/null &
${script}`;
}

function stage(volume: RefilledVolume, end: StreamEnd): readonly Pipe[] {
  if (typeof volume.content !== 'object') return [];
  const { isGnu, archive, secondPass } = volume.content;
  const pipe = (what: string, { read, sizeBytes }: Part, script: ShellScript): Pipe => ({
    kind: 'pipe',
    what: `${what} ${claimText(volume)}`,
    from: { read },
    to: { host: end.host, script: sizeBytes < flushedFromBytes ? script : withFlushes(script, end) },
    sizeBytes,
  });
  const passes = secondPass && [
    pipe('drop the outdated files of', secondPass.keep, keepScript(end)),
    {
      ...pipe('unpack the changes of', secondPass.changes, extractScript(end, isGnu)),
      showsProgress: true as const,
    },
  ];
  return [{ ...pipe('unpack', archive, unpackScript(end, isGnu)), showsProgress: true }, ...(passes ?? [])];
}

const awaited = 'awaits-fleet-backup-restore';

/** A link to nothing: fleet takes the volume for lost, and the kubelet can neither mount it nor create an empty `hostPath` in its place. */
function blockPath(path: string): ShellScript {
  return sh`${makeParent(path)}
[ -e ${path} ] || [ "$(readlink ${path})" = ${awaited} ] || ln -s ${awaited} ${path} ||
  { echo ${`${path} may be a link to a disk that is not mounted. Mount that, or delete the link.`} >&2; exit 1; }`;
}

function unblockPath(path: string): ShellScript {
  return sh`[ "$(readlink ${path})" != ${awaited} ] || rm ${path}`;
}

/** Keeps the pods of volumes from starting, and whatever they have under another name. */
export function setAside(volumes: readonly RefilledVolume[], stamp: string): ShellScript {
  const each = (script: (volume: RefilledVolume) => ShellScript): ShellScript =>
    lines(...volumes.map(script));
  return sh`${flushFunction}
fail() { echo "$1" >&2; exit 1; }
${each((volume) => (volume.content === undefined ? sh`:` : sh`flush ${stagedPath(volume)} || exit 1`))}
${each(({ path, claim, mayHaveData }) =>
  mayHaveData
    ? sh`:`
    : sh`[ ! -e ${path} ] || [ -z "$(find ${path} ! -type d | head -n 1)" ] || fail ${`${path} has got data meanwhile. To replace it: --claim ${claim}`}`,
)}
${each((volume) => {
  const aside = asidePath(volume, stamp);
  return sh`if [ -e ${volume.path} ]; then
  [ ! -e ${aside} ] || fail ${`${aside} exists already`}
  mv ${volume.path} ${aside} || exit 1
fi
${blockPath(volume.path)}
[ ! -e ${aside} ] || [ -n "$(find ${aside} ! -type d | head -n 1)" ] || find ${aside} -depth -exec rmdir {} +; true`;
})}`;
}

function putInPlace(volumes: readonly RefilledVolume[]): ShellScript {
  const renames = volumes.map((volume) => {
    const [{ path }, staged] = [volume, stagedPath(volume)];
    return sh`[ -L ${path} ] && rm ${path} && mv ${staged} ${path} && [ ! -e ${posix.join(path, posix.basename(staged))} ] ||
  { echo ${`${path} was created meanwhile`} >&2; exit 1; }`;
  });
  return lines(flushFunction, ...renames, ...volumes.map(({ path }) => sh`flush ${path} || exit 1`));
}
