import { sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import { binaryPath } from '../rules/paths.ts';
import { versionFilter } from '../rules/version-line.ts';

/**
 * Whether the etcd member of a server has ever held cluster data.
 * - `none`: etcd has never started. The server may have chosen a name for its member.
 * - `empty`: it bootstrapped a cluster but exited before k3s saved the bootstrap data. k3s cannot start with such a database.
 * - `used`: all others.
 */
export type EtcdUse = 'none' | 'empty' | 'used';

const uses: readonly EtcdUse[] = ['none', 'empty', 'used'];

/** The database as lines of text, because grep may end a line at a NUL byte. */
export const databaseText = sh`LC_ALL=C tr -c '[:print:]' '\\n' < snap/db 2> /dev/null`;

/**
 * k3s creates `server/static` when its API has started, so the database is only searched on a server that never got that far.
 * Source: `IsInitialized` in pkg/etcd and `ReconcileBootstrapData` in pkg/cluster of k3s.
 */
export function etcdUse(dataFolder: string): Fact<EtcdUse> {
  return {
    key: `k3s:etcd-use:${dataFolder}`,
    sh: sh`if ! cd ${dataFolder}/server/db/etcd/member/wal 2> /dev/null; then echo none
elif [ -d ../../../../static ] || ! grep -qsx 'initial-cluster-state: new' ../../config; then echo used
elif cd .. && ${databaseText} | grep -q '/bootstrap/'; then echo used
else echo empty; fi`,
    parse: ({ stdout }) => {
      const use = uses.find((one) => one === stdout.trim());
      if (use === undefined) throw new Error(`unknown use of etcd ${JSON.stringify(stdout)}`);
      return use;
    },
  };
}

/**
 * The minor version that the members have agreed on. The highest one in the file is current, because it only grows.
 * @param unlessInstalled the database is not read on a server with this version of k3s
 */
export function etcdClusterMinor(dataFolder: string, unlessInstalled = 'none'): Fact<number | undefined> {
  return {
    key: `k3s:etcd-cluster-version:${dataFolder}:${unlessInstalled}`,
    sh: sh`cd ${dataFolder}/server/db/etcd/member 2> /dev/null || exit 0
[ "$(${binaryPath} --version 2> /dev/null | ${versionFilter})" != ${unlessInstalled} ] || exit 0
${databaseText} | grep -o 'clusterVersion3[.][0-9]*[.]0' | cut -d . -f 2 | sort -n | tail -n 1`,
    parse: ({ stdout }) => Number(stdout) || undefined,
  };
}
