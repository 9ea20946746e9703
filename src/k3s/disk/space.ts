import { askStable, type HostQuery } from '../../engine/fact.ts';
import { leastSpace, shortageOn } from '../../engine/hosts/file-systems.ts';
import { type HostView, type Refuse, refuseWith } from '../../engine/step.ts';
import type { InstalledBinary } from '../facts/binary.ts';
import { type NodeSpace, nodeSpace, type SpaceUse } from '../facts/space.ts';
import { inputOf } from '../inventory/operation-inputs.ts';
import { k3sNode } from '../node-view/node.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { writtenSettings } from '../node-view/written-settings.ts';
import { componentFlags } from '../rules/component-settings.ts';
import { hasFeature } from '../rules/k3s-features.ts';
import type { Role } from '../rules/paths.ts';
import type { K3sVersion } from '../rules/version.ts';
import { noSpace, type SpaceNeeded } from './error-codes.ts';

export interface ObservedSpace {
  readonly space?: NodeSpace | undefined;
}

/** @param snapshots only for work with snapshots, because their directory may be on a file server that hangs */
export function askSpace(node: K3sNodeView, snapshots?: string): HostQuery<NodeSpace> {
  const kubelet = componentFlags('kubelet-arg', writtenSettings(node));
  return askStable(nodeSpace(node.settings.k3sServerLocation, snapshots, kubelet));
}

interface Need {
  readonly use: SpaceUse;
  /** A noun: `the snapshot`. */
  readonly what: string;
  /** Negative for space that the change frees first. */
  readonly bytes: number;
  readonly inodes: number;
  /** Free again before the kubelet starts. */
  readonly isTemporary?: true;
}

/** What one part of a change writes. */
export type Needs = (space: NodeSpace) => readonly Need[];

/** Refuses unless all parts fit at once. */
export function whyNoSpace(
  host: string,
  space: NodeSpace | undefined,
  ...parts: readonly Needs[]
): Refuse | undefined {
  const lacking = lackOfSpace(host, space, ...parts);
  return lacking && refuseWith(noSpace(lacking));
}

/** The parts on one file system are added up. */
export function lackOfSpace(
  host: string,
  space: NodeSpace | undefined,
  ...parts: readonly Needs[]
): SpaceNeeded | undefined {
  if (space === undefined) return undefined;
  const needs = parts.flatMap((part) => part(space));
  for (const { use } of needs) {
    const fileSystem = space.fileSystems[use];
    const sharing = needs.filter((need) => space.fileSystems[need.use]?.device === fileSystem?.device);
    const total = (unit: 'bytes' | 'inodes'): number => sharing.reduce((sum, need) => sum + need[unit], 0);
    const needed = { bytes: total('bytes'), inodes: total('inodes') };
    const shortage = shortageOn(fileSystem, needed);
    if (shortage !== undefined)
      return { host, shortage, ...needed, purposes: [...new Set(sharing.map(({ what }) => what))] };
  }
  return undefined;
}

export function fileNeeds(use: SpaceUse, what: string, bytes: number): Needs {
  return () => [{ use, what, bytes, inodes: 2 }];
}

/** Whether a version copies all of etcd's directory at its start, and exits if that fails. */
export function copiesEtcdLogs(release: K3sVersion | undefined): boolean {
  return release !== undefined && !hasFeature(release, 'copiesOnlyEtcdDatabase');
}

/**
 * k3s reads its certificates from a copy of etcd. A server that has joined skips the copy only if its join URL answers. The versions
 * that copy the logs can exit before etcd has deleted the spare one. Source: `Bootstrap` in pkg/cluster of k3s.
 * @param releases that may start, besides the installed one
 */
export function etcdCopyNeeds(...releases: readonly (K3sVersion | undefined)[]): Needs {
  return ({ bytesOf, release }) => {
    const old = bytesOf.etcd === 0 ? undefined : [...releases, release].find(copiesEtcdLogs);
    const copy =
      old === undefined
        ? { what: start, bytes: Math.max(leastSpace.bytes, bytesOf.etcd - bytesOf.spareLog) }
        : {
            what: `the copy of db/etcd that k3s ${old.text} makes at its start`,
            bytes: leastSpace.bytes + bytesOf.etcdDirectory,
          };
    return [{ use: 'database', ...copy, inodes: leastSpace.inodes, isTemporary: true }];
  };
}

const start = 'the start of k3s';

/** k3s writes its certificates again at every start. */
export function startNeeds(role: Role, ...releases: readonly (K3sVersion | undefined)[]): Needs {
  return (space) => [
    { use: 'agent', what: start, ...leastSpace, isTemporary: true },
    { use: 'run', what: start, ...leastSpace, isTemporary: true },
    ...(role === 'server' ? etcdCopyNeeds(...releases)(space) : []),
  ];
}

/** For a node that has no unpacked release to compare with. k3s 1.36, built from source, takes about as much, and has a link for each BusyBox command. */
const usualPrograms = { bytes: 300e6, inodes: 500 };

/** k3s unpacks each release beside the earlier ones. The next one is assumed to be up to 10% larger. */
function unpackNeeds(node: K3sNodeView, { text }: K3sVersion): Needs {
  // `k3s kubectl` sees `data-dir` only in a config file. Otherwise it unpacks the release into the default directory.
  const usesDefault =
    node.role === 'server' && (node.own['data-dir'] ?? node.config['data-dir']) === undefined;
  return ({ unpacked, fileSystems: { programs, defaultPrograms } }) => {
    if (unpacked.some(({ version }) => version === text)) return [];
    const bytes = Math.ceil(1.1 * Math.max(0, ...unpacked.map((one) => one.bytes))) || usualPrograms.bytes;
    const uses: SpaceUse[] =
      usesDefault && programs?.device !== defaultPrograms?.device
        ? ['programs', 'defaultPrograms']
        : ['programs'];
    return uses.map((use) => ({ use, what: `the unpacked k3s ${text}`, ...usualPrograms, bytes }));
  };
}

/** @param sizeBytes default: that of the installed binary */
export function binaryNeeds(sizeBytes?: number): Needs {
  return (space) => fileNeeds('binary', 'the k3s binary', sizeBytes ?? space.bytesOf.binary)(space);
}

/** To start another release, and the installed one again if that fails. A restore with another version deletes the unpacked releases first. */
export function releaseNeeds(host: HostView, release: K3sVersion): readonly Needs[] {
  return inputOf(host, 'restore_plan')?.version === undefined
    ? [unpackNeeds(k3sNode(host), release), startNeeds(k3sNode(host).role, release)]
    : [() => [{ use: 'programs', what: `the unpacked k3s ${release.text}`, bytes: 0, inodes: 0 }]];
}

/**
 * A k3s that runs on a full disk would not start again. An interrupted upgrade may have left a binary that is not unpacked yet.
 * @param running the version that an automatic rollback would start
 */
export function whyNoRestart(
  node: K3sNodeView,
  { space, binary }: ObservedSpace & { readonly binary?: InstalledBinary | undefined },
  running?: K3sVersion,
): Refuse | undefined {
  const release = space?.unpacked.some(({ version }) => version !== '') ? binary?.version : undefined;
  return whyNoSpace(
    node.host,
    space,
    ...(release === undefined ? [] : [unpackNeeds(node, release)]),
    startNeeds(node.role, binary?.version, running),
  );
}
