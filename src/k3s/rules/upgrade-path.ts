import { type EtcdUpgrade, isReadyFor, unpreparedEtcdUpgrades } from './etcd-path.ts';
import { compareVersions, type K3sVersion, mustParseVersion } from './version.ts';

/** An intermediate version on an upgrade path. */
export interface Stop {
  /** `v1.34` */
  readonly minor: string;
  /** The release to use, if the newest of the minor version is not suitable: `v1.33.10+k3s1`. */
  readonly release?: string;
  /** The upgrade of etcd that the stop prepares. */
  readonly etcd?: EtcdUpgrade;
  /** Whether a release of the minor version is suitable. */
  readonly accepts: (release: K3sVersion) => boolean;
}

/** The path from the running version to the desired one. */
export interface UpgradePath {
  /** The oldest release among the servers. */
  readonly from: K3sVersion;
  /** Oldest first. */
  readonly between: readonly Stop[];
  readonly to: K3sVersion;
}

/**
 * A control plane can only be upgraded one minor version at a time, and embedded etcd only through certain releases. After an
 * interrupted upgrade the path starts at the oldest server.
 * @param running the releases of the servers; not empty
 * @param hasEtcd whether the servers have embedded etcd
 * @see https://kubernetes.io/releases/version-skew-policy/
 */
export function upgradePath(running: readonly K3sVersion[], to: K3sVersion, hasEtcd: boolean): UpgradePath {
  const [from = to] = [...running].sort(compareVersions);
  const minors: Stop[] = [];
  if (from.major === to.major) {
    for (let minor = from.minor + 1; minor < to.minor; minor += 1)
      minors.push({ minor: `v${to.major}.${minor}`, accepts: () => true });
  }
  const forEtcd = hasEtcd ? unpreparedEtcdUpgrades(running, to).map(stopBefore) : [];
  const others = minors.filter((stop) => !forEtcd.some(({ minor }) => minor === stop.minor));
  const between = [...others, ...forEtcd].sort((one, other) =>
    one.minor.localeCompare(other.minor, 'en', { numeric: true }),
  );
  return { from, between, to };
}

function stopBefore(etcd: EtcdUpgrade): Stop {
  const { major, minor } = mustParseVersion(etcd.through);
  return {
    minor: `v${major}.${minor}`,
    ...(etcd.isLast ? { release: etcd.through } : {}),
    etcd,
    accepts: (release) => isReadyFor(etcd, release),
  };
}
