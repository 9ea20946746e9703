import { isSince, type K3sVersion } from './version.ts';

/** The first releases of k3s with etcd 3.6. Source: go.mod of k3s; later minor versions have it too. */
const newEtcdSince = ['v1.33.11+k3s1'];

/** The first releases of k3s with etcd 3.5.26. */
const readyEtcdSince = ['v1.32.11+k3s3', 'v1.33.7+k3s3'];

/** The last release that has etcd 3.5.26: every cluster can go through it to etcd 3.6. */
export const lastReadyRelease = 'v1.33.10+k3s1';

/**
 * Whether etcd must run as 3.5.26 between two releases. etcd 3.6 reads the list of members from another place than 3.5, and only
 * 3.5.26 copies it there. Otherwise servers that were removed from the cluster come back as members, and it can lose its quorum.
 * @param running the releases of the servers. If one has etcd 3.6 already, there is no way back to 3.5.
 * @see https://etcd.io/blog/2025/zombie_members_upgrade/
 */
export function needsReadyEtcd(running: readonly K3sVersion[], to: K3sVersion): boolean {
  return hasNewEtcd(to) && !running.some(hasNewEtcd) && !running.every(hasReadyEtcd);
}

/** Whether a release has the etcd version that must precede 3.6. */
export function hasReadyEtcd(version: K3sVersion): boolean {
  return !hasNewEtcd(version) && isSince(version, readyEtcdSince);
}

function hasNewEtcd(version: K3sVersion): boolean {
  return isSince(version, newEtcdSince);
}
