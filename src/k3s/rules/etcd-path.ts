import { isSince, type K3sVersion, mustParseVersion } from './version.ts';

/** A minor version of etcd that can only be reached from certain patches of the one before. Source of the releases: go.mod of k3s. */
export interface EtcdUpgrade {
  /** The first releases of k3s with the new etcd; later minor versions have it too. */
  readonly since: readonly string[];
  /** The etcd that must run before. */
  readonly needs: string;
  /** The first releases of k3s with that etcd. */
  readonly readySince: readonly string[];
  /** A release that every cluster can go through. */
  readonly through: string;
  /** Whether `through` is the last suitable patch of its minor version. Otherwise it is the first. */
  readonly isLast: boolean;
  /** What happens without it. */
  readonly harm: string;
}

/** One for each minor version after 3.5. */
const etcdUpgrades: readonly EtcdUpgrade[] = [
  // etcd 3.6 reads the list of members from another place than 3.5, and only 3.5.26 copies it there.
  // https://etcd.io/blog/2025/zombie_members_upgrade/
  {
    since: ['v1.33.11+k3s1'],
    needs: '3.5.26',
    readySince: ['v1.32.11+k3s3', 'v1.33.7+k3s3'],
    through: 'v1.33.10+k3s1',
    isLast: true,
    harm: 'servers that were removed from the cluster would come back as members, and it could lose its quorum',
  },
  // https://etcd.io/docs/v3.7/upgrades/upgrade_3_7/
  {
    since: ['v1.37.0-rc1+k3s1'],
    needs: '3.6.11 or later',
    readySince: ['v1.36.2+k3s1'],
    through: 'v1.36.2+k3s1',
    isLast: false,
    harm: 'the older members might not work with etcd 3.7 during the upgrade',
  },
];

/**
 * The upgrades of etcd between two releases for which the servers are not ready, oldest first.
 * @param running the releases of the servers. If one has the new etcd already, there is no way back.
 */
export function unpreparedEtcdUpgrades(
  running: readonly K3sVersion[],
  to: K3sVersion,
): readonly EtcdUpgrade[] {
  return etcdUpgrades.filter(
    (upgrade) =>
      isSince(to, upgrade.since) &&
      !running.some((version) => isSince(version, upgrade.since)) &&
      !running.every((version) => isReadyFor(upgrade, version)),
  );
}

/** Whether a release has the etcd version that must precede an upgrade. */
export function isReadyFor({ since, readySince }: EtcdUpgrade, version: K3sVersion): boolean {
  return !isSince(version, since) && isSince(version, readySince);
}

/** `v1.33.10+k3s1`, or `v1.36.2+k3s1 or a later patch`. */
export function suitableReleases({ through, isLast }: Pick<EtcdUpgrade, 'through' | 'isLast'>): string {
  return isLast ? through : `${through} or a later patch`;
}

/** The minor version of etcd in a release: 6 for etcd 3.6. */
export function etcdMinorOf(version: K3sVersion): number {
  return 5 + etcdUpgrades.filter(({ since }) => isSince(version, since)).length;
}

/** Whether a later patch of the same minor version of k3s has a newer minor version of etcd. */
export function precedesEtcdUpgrade(version: K3sVersion): boolean {
  return etcdUpgrades.some(
    ({ since }) =>
      !isSince(version, since) && since.some((first) => mustParseVersion(first).minor === version.minor),
  );
}

/** A server with embedded etcd. All is `undefined` for an unreachable one. */
export interface EtcdServer {
  readonly installed: K3sVersion | undefined;
  readonly running: boolean | undefined;
  /** The minor version of the cluster, from the member's database. */
  readonly clusterMinor: number | undefined;
}

/**
 * Whether the etcd of a release cannot start on these servers. Seconds after all members run a newer minor version, etcd raises the
 * cluster version, and from then on an older member panics.
 * Source: `decideClusterVersion` and `MustDetectDowngrade` in server/etcdserver/version of etcd.
 */
export function hasOutgrownEtcd(servers: readonly EtcdServer[], version: K3sVersion): boolean {
  const minor = etcdMinorOf(version);
  const runsNewer = ({ installed, running, clusterMinor }: EtcdServer): boolean =>
    installed !== undefined &&
    etcdMinorOf(installed) > minor &&
    (running === true || clusterMinor === undefined);
  return (
    servers.some(({ clusterMinor = 0 }) => clusterMinor > minor) ||
    (servers.length > 0 && servers.every(runsNewer))
  );
}
