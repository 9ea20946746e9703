import { posix } from 'node:path';
import { linesOf } from '../../ansible/facts/answer-lines.ts';
import { sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import { type FileSystem, fileSystems } from '../../engine/hosts/file-systems.ts';
import { binaryPath, configFolder, defaultDataFolder } from '../rules/paths.ts';
import { versionFilter } from '../rules/version-line.ts';

/** What k3s and fleet write on a node. Each can have its own file system. */
export const spaceUses = [
  'agent',
  'images',
  'programs',
  'defaultPrograms',
  'database',
  'snapshots',
  'binary',
  'config',
  'run',
] as const;
export type SpaceUse = (typeof spaceUses)[number];

export interface NodeSpace {
  readonly fileSystems: Readonly<Partial<Record<SpaceUse, FileSystem>>>;
  /** 0 for a file that does not exist. `spareLog` is etcd's next write-ahead log, which it deletes when it stops. */
  readonly bytesOf: Readonly<Record<'binary' | 'etcd' | 'spareLog' | 'sqlite', number>>;
  /** The releases that k3s has unpacked. Measured only if less than 2 GB are free, because each must be started. */
  readonly unpacked: readonly { readonly version: string; readonly bytes: number }[];
}

/** k3s also uses the programs in the default data directory. Source: `extract` in cmd/k3s/main.go. */
export function nodeSpace(data: string, snapshots: string = `${data}/server/db/snapshots`): Fact<NodeSpace> {
  const paths: Record<SpaceUse, string> = {
    agent: `${data}/agent`,
    images: `${data}/agent/images`,
    programs: `${data}/data`,
    defaultPrograms: `${defaultDataFolder}/data`,
    database: `${data}/server/db`,
    snapshots,
    binary: posix.dirname(binaryPath),
    config: configFolder,
    run: '/run',
  };
  const mounts = fileSystems(spaceUses.map((use) => paths[use]));
  return {
    ...mounts,
    key: `k3s:space:${data}:${snapshots}`,
    sh: sh`${mounts.sh}
db=${paths.database}
stat -L -c 'size %s %n' ${binaryPath} "$db/state.db" "$db/state.db-wal" "$db/etcd/member/snap/db" "$db"/etcd/member/wal/?.tmp 2> /dev/null
free=$(stat -f -c '%a %S' ${paths.programs} 2> /dev/null) && [ $((\${free% *} * \${free#* })) -lt 2000000000 ] || exit 0
for folder in ${[...new Set([data, defaultDataFolder])]}; do for bin in "$folder"/data/*/bin; do
  case $bin in */current/bin|*/previous/bin|*-tmp/bin) continue ;; esac
  [ -x "$bin/k3s" ] || continue
  bytes=$(find "$bin" -type f -exec stat -c %s {} + | awk '{ sum += $1 } END { printf "%.0f", sum }')
  echo "unpacked $bytes $("$bin/k3s" --version 2> /dev/null | ${versionFilter})"
done; done`,
    parse(answer) {
      const found = mounts.parse(answer);
      const sizeOf = (name: RegExp): number =>
        linesOf(answer.stdout, 'size').reduce(
          (sum, line) => sum + (name.test(line) ? Number.parseInt(line, 10) : 0),
          0,
        );
      return {
        fileSystems: Object.fromEntries(spaceUses.map((use, index) => [use, found[index]])),
        bytesOf: {
          binary: sizeOf(/\/k3s$/),
          etcd: sizeOf(/\/db$/),
          spareLog: sizeOf(/\.tmp$/),
          sqlite: sizeOf(/\/state\.db(?:-wal)?$/),
        },
        unpacked: linesOf(answer.stdout, 'unpacked').map((line) => {
          const [bytes, version = ''] = line.split(' ');
          return { version, bytes: Number(bytes) };
        }),
      };
    },
  };
}
