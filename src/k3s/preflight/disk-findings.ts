import {
  leastSpace,
  type Shortage,
  shortageAdvice,
  shortageOn,
  shortageText,
} from '../../engine/hosts/file-systems.ts';
import { pressureAfter } from '../disk/disk-pressure.ts';
import { diskPressure } from '../disk/error-codes.ts';
import { askSpace } from '../disk/space.ts';
import { oldData } from '../facts/old-data.ts';
import { type NodeSpace, type SpaceUse, spaceUses } from '../facts/space.ts';
import { oldDataWarnings } from '../node/old-data.ts';
import { k3sSetting } from '../node-view/written-settings.ts';
import { perNode } from './check-query.ts';
import { type CheckedHost, isFresh } from './checked-host.ts';
import { defineCheck } from './define-check.ts';
import { error, type Problem, warning } from './finding.ts';

const GIB = 1024 ** 3;

/** systemd refuses to reload with less free in /run. Source: `RELOAD_DISK_SPACE_MIN` in src/core/dbus-manager.c. */
const reloadBytes = 16 * 1024 ** 2;

export const diskCheck = defineCheck({
  name: 'disk',
  seen: 'Less than 10 GiB are free in the k3s data directory (a warning), or less than 1 GiB on a new node (an error). Less is free than the eviction threshold of the kubelet (a warning). The file system of the data, the snapshots, the binary, the configuration or /run is full, has no inodes left or is read-only (an error on a new node). An agent still has files in an old data directory (a warning).',
  why: 'Images and etcd need space, and by default the kubelet of k3s evicts pods when less than 5% of a disk is free, until 15% is free. fleet keeps its lock in /run, and systemd needs 16 MiB there to reload. On an installed node fleet refuses only the changes that do not fit.',
  fix: 'Free some space, or enlarge the file system. For a new node or an agent you can set `k3s_server_location` to a directory on another disk; fleet then names the old directory until you have emptied it. With SELinux, mount that disk at /var/lib/rancher instead.',
  onRunningNode: 'warning',
  queries: { space: perNode((node) => askSpace(node, k3sSetting(node, 'etcd-snapshot-dir')).fact) },
  judge(observed) {
    const { host, space } = observed;
    if (space === undefined) return [];
    const isNew = isFresh(observed);
    const shortages = spaceUses
      .flatMap((use) => {
        const shortage = shortageFor(use, space, observed);
        return shortage === undefined ? [] : [{ ...shortage, use }];
      })
      .filter(
        (one, index, all) =>
          all.findIndex((other) => other.fileSystem.device === one.fileSystem.device) === index,
      );
    const pressure = pressureAfter(host, space, observed.setup.desired);
    const isFull = shortages.some(
      ({ of, fileSystem }) => of === 'bytes' && fileSystem.device === pressure?.fileSystem.device,
    );
    const evictions = pressure === undefined || isFull ? [] : [diskPressure(pressure)];
    return [
      ...shortages.map((one) =>
        (isNew && one.use !== 'snapshots' ? error : warning)(host, shortageText(one), shortageAdvice(one)),
      ),
      ...(shortages[0]?.use === 'agent' ? [] : smallDisk(observed, space)),
      ...evictions.map(({ message, fix = '' }) => warning(host, message, fix)),
    ];
  },
});

function shortageFor(
  use: SpaceUse,
  { fileSystems }: NodeSpace,
  { role, setup }: CheckedHost,
): Shortage | undefined {
  if (use === 'defaultPrograms' || use === 'kubelet') return undefined;
  if (role === 'agent' && (use === 'database' || use === 'snapshots')) return undefined;
  const shortage = shortageOn(
    fileSystems[use],
    use === 'run' ? { ...leastSpace, bytes: reloadBytes } : leastSpace,
  );
  // The check of mounts reports these.
  const isReported =
    shortage?.of === 'write access' &&
    setup.requirements.some(
      ({ kind, name }) =>
        kind === 'writable' && `${name}/`.startsWith(shortage.fileSystem.mountPoint.replace(/\/?$/, '/')),
    );
  return isReported ? undefined : shortage;
}

function smallDisk(observed: CheckedHost, { fileSystems: { agent } }: NodeSpace): readonly Problem[] {
  const { host, facts } = observed;
  if (agent === undefined || agent.availableBytes >= 10 * GIB) return [];
  const evidence = `${(agent.availableBytes / GIB).toFixed(1)} GiB are free for k3s' data`;
  if (agent.availableBytes >= GIB)
    return [
      warning(
        host,
        evidence,
        'Container images, logs and local volumes need space too: 10 GiB is recommended.',
      ),
    ];
  const fix = `Free up space, or ${!isFresh(observed) ? 'enlarge the file system' : facts.selinux === 'enforcing' ? 'mount another disk at the data directory' : 'set k3s_server_location to a directory on another disk'}: k3s needs at least 1 GiB, and 10 GiB is recommended.`;
  return [(isFresh(observed) ? error : warning)(host, evidence, fix)];
}

const oldDataCheck = diskCheck.situation({
  onRunningNode: 'warning',
  queries: { oldData: perNode(({ settings }) => oldData(settings.k3sServerLocation)) },
  judge: ({ host, node, oldData, setup, service }) =>
    oldDataWarnings(node, oldData, setup.installed, service).map(({ message, fix = '' }) =>
      warning(host, message, fix),
    ),
});

export const diskChecks = [diskCheck, oldDataCheck];
