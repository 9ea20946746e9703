import { posix } from 'node:path';
import { parse as parseYaml } from 'yaml';
import { linesOf } from '../../ansible/facts/answer-lines.ts';
import { orElse } from '../../core/or-else.ts';
import { sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import { type FileSystem, fileSystems } from '../../engine/hosts/file-systems.ts';
import type { EvictionConfig } from '../rules/eviction.ts';
import { binaryPath, configFolder, defaultDataFolder, kubeletFolder } from '../rules/paths.ts';
import { type K3sVersion, parseVersion } from '../rules/version.ts';
import { versionFilter } from '../rules/version-line.ts';

/** What k3s and fleet write on a node. Each can have its own file system. */
export const spaceUses = [
  'agent',
  'images',
  'containerd',
  'kubelet',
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
  /**
   * Apparent sizes, which a copy of a sparse file needs too; 0 for a file that does not exist. `spareLog` is etcd's next write-ahead
   * log, which it deletes when it stops in order.
   */
  readonly bytesOf: Readonly<Record<'binary' | 'etcd' | 'etcdDirectory' | 'spareLog' | 'sqlite', number>>;
  /** The installed version. Only on a server with a database. */
  readonly release?: K3sVersion | undefined;
  /** `undefined` if k3s has run without a drop-in directory for the kubelet, and so passes its defaults as flags. */
  readonly kubeletConfigs?: readonly EvictionConfig[] | undefined;
  /** The releases that k3s has unpacked. Measured only if less than 2 GB are free, because each must be started. */
  readonly unpacked: readonly { readonly version: string; readonly bytes: number }[];
}

/**
 * k3s also uses the programs in the default data directory, and copies the kubelet's configuration files into its drop-in directory.
 * Sources: `extract` in cmd/k3s/main.go, and `extractConfigArgs` in pkg/daemons/agent.
 * @param kubelet the flags in `kubelet-arg`
 */
export function nodeSpace(
  data: string,
  snapshots: string = `${data}/server/db/snapshots`,
  kubelet: ReadonlyMap<string, string> = new Map(),
): Fact<NodeSpace> {
  const dropIns = `${data}/agent/etc/kubelet.conf.d`;
  const config = kubelet.get('config') ?? `${dropIns}/10-cli-config.conf`;
  const configDirectory = kubelet.get('config-dir') ?? `${dropIns}/20-cli-config-dir`;
  const paths: Record<SpaceUse, string> = {
    agent: `${data}/agent`,
    images: `${data}/agent/images`,
    containerd: `${data}/agent/containerd`,
    kubelet: kubelet.get('root-dir') ?? kubeletFolder,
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
    key: `k3s:space:${[data, snapshots, paths.kubelet, config, configDirectory].join(':')}`,
    sh: sh`${mounts.sh}
db=${paths.database}
stat -L -c 'size %s %n' ${binaryPath} "$db/state.db" "$db/state.db-wal" "$db/etcd/member/snap/db" "$db"/etcd/member/wal/?.tmp 2> /dev/null
if [ -d "$db" ]; then
  find -L "$db/etcd" -type f -exec stat -L -c 'etcd-file %s' {} + 2> /dev/null
  echo "release $(${binaryPath} --version 2> /dev/null | ${versionFilter})"
fi
if [ -d ${dropIns} ] || [ ! -e ${`${data}/agent/kubelet.kubeconfig`} ]; then
  echo 'reads kubelet-configs'
  for file in ${config} ${configDirectory}/*.conf ${dropIns}/*.conf; do
    case $file in ${config}) ;; */00-k3s-defaults.conf|*/10-cli-config.conf) continue ;; esac
    [ ! -f "$file" ] || { echo 'kubelet ---'; sed 's/^/kubelet /' "$file"; echo; }
  done
fi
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
          etcdDirectory: linesOf(answer.stdout, 'etcd-file').reduce((sum, size) => sum + Number(size), 0),
          spareLog: sizeOf(/\.tmp$/),
          sqlite: sizeOf(/\/state\.db(?:-wal)?$/),
        },
        release: parseVersion(linesOf(answer.stdout, 'release')[0] ?? ''),
        kubeletConfigs:
          linesOf(answer.stdout, 'reads').length === 0 ? undefined : evictionConfigsIn(answer.stdout),
        unpacked: linesOf(answer.stdout, 'unpacked').map((line) => {
          const [bytes, version = ''] = line.split(' ');
          return { version, bytes: Number(bytes) };
        }),
      };
    },
  };
}

function evictionConfigsIn(stdout: string): readonly EvictionConfig[] {
  const documents = [...stdout.matchAll(/^kubelet (.*)$/gm)]
    .map(([, line]) => line)
    .join('\n')
    .split(/^---$/m);
  return documents.flatMap((text) => {
    const config: EvictionConfig | null = orElse(() => parseYaml(text, { logLevel: 'error' }), null);
    return config
      ? { evictionHard: config.evictionHard, evictionMinimumReclaim: config.evictionMinimumReclaim }
      : [];
  });
}
