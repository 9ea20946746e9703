import { posix } from 'node:path';
import { linesOf } from '../../ansible/facts/answer-lines.ts';
import { cacheByString } from '../../core/once-per.ts';
import { lines, type ShellScript, sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import type { FileKind } from '../rules/file-layout.ts';
import {
  binaryPath,
  configFolder,
  configPath,
  defaultDataFolder,
  fleetConfigPath,
  fleetFolder,
  formerAgentUnit,
  killallPath,
  kubeletFolder,
  leavingDropIn,
  type Role,
  stagedFolder,
  uninstallPath,
  unitName,
} from '../rules/paths.ts';
import { imagesRecordPath } from './images.ts';
import { forEachOldData } from './old-data.ts';
import { hasOtherKubelet, ownFileFunctions, readRecord } from './own-files.ts';

const keptKinds = ['file', 'link', 'mount', 'storage', 'snapshots', 'token', 'more'] as const;

/** A path that is preserved when k3s is removed. For `more`, a directory with further, unlisted files. */
export interface KeptPath {
  readonly kind: (typeof keptKinds)[number];
  readonly path: string;
}

/** Where k3s has files on a host, according to the inventory. */
export interface K3sPlaces {
  readonly dataFolder: string;
  readonly systemdFolder: string;
  /** The kubelet's `root-dir`, if it is set. */
  readonly kubeletRoot?: string | undefined;
  /** Config files whose text is in the inventory: older fleet versions kept no record of them. */
  readonly configFiles?: readonly string[];
  /** Paths from k3s settings that must be preserved. */
  readonly named?: readonly KeptPath[];
  /**
   * The previous role during a role change. Nothing is scanned unless its unit exists. The staged binary, the local volumes and the
   * name of the Node are preserved.
   */
  readonly formerRole?: Role;
  /** The local volumes are preserved. */
  readonly keepsVolumes?: true;
}

/** Files of k3s and fleet on a host. */
export interface K3sTraces {
  readonly serverUninstaller: boolean;
  readonly agentUninstaller: boolean;
  /** The files of k3s, and the top directories that have any. */
  readonly paths: readonly string[];
  /** Other locations of k3s files, reached through symlinks or the host's config files. */
  readonly linked: readonly string[];
  /** The directories of the local volumes that are deleted with k3s. */
  readonly volumes: readonly string[];
  readonly kept: readonly KeptPath[];
  /** Another Kubernetes uses the kubelet's directories and the network. */
  readonly hasOtherKubelet: boolean;
}

export const noTraces: K3sTraces = {
  serverUninstaller: false,
  agentUninstaller: false,
  paths: [],
  linked: [],
  volumes: [],
  kept: [],
  hasOtherKubelet: false,
};

/** Whether `K3sTraces.paths` would have the binary. It needs no walk through the files of k3s. */
export const hasBinary: Fact<boolean> = {
  key: 'k3s:traces:binary',
  sh: sh`if [ -e ${binaryPath} ] || [ -L ${binaryPath} ]; then echo yes; fi`,
  parse: ({ stdout }) => stdout === 'yes\n',
};

/** Limits the report, because a mounted disk can hold any number of files. */
const namedPerDirectory = 20;

/**
 * Prints the data directory that the config files on the host name. The inventory may name another by now, as for a host that has moved to
 * a group with other variables.
 */
export const configuredDataFolder: ShellScript = sh`cat ${configPath} ${fleetConfigPath} 2> /dev/null | sed -n ${String.raw`s/^data-dir: *["']\{0,1\}\(\/[^"'#]*[^"'# /]\).*/\1/p`} | tail -n 1`;

/** In removal order: the records and the binary come last, because they are needed to resume an interrupted removal. */
function topPaths(places: K3sPlaces): readonly (readonly [FileKind, string])[] {
  const { dataFolder, systemdFolder, kubeletRoot, formerRole } = places;
  const files = ['k3s', 'k3s-agent'].flatMap((unit) => [
    `${systemdFolder}/${unit}.service`,
    `${systemdFolder}/${unit}.service.env`,
    `/etc/init.d/${unit}`,
    // With OpenRC k3s logs to a file.
    `/etc/logrotate.d/${unit}`,
    `/var/log/${unit}.log`,
  ]);
  files.push(formerAgentUnit, leavingDropIn, killallPath, uninstallPath('server'), uninstallPath('agent'));
  return [
    ...files.map((path) => ['file', path] as const),
    ...(kubeletRoot === undefined ? [] : [['kubelet', kubeletRoot] as const]),
    ['kubelet', kubeletFolder],
    ...(dataFolder === defaultDataFolder ? [] : [['data_dir', dataFolder] as const]),
    // Commands such as `k3s kubectl` unpack their programs to the default directory, whatever the service uses.
    ['lib_rancher', posix.dirname(defaultDataFolder)],
    ['etc_rancher', posix.dirname(configFolder)],
    ['run', '/run/k3s'],
    ['flannel', '/run/flannel'],
    ['cni', '/var/lib/cni'],
    ...(formerRole === undefined ? [['tree', stagedFolder] as const] : []),
    ['fleet', fleetFolder],
  ];
}

/**
 * Prepares `walk_all`, which walks all files of k3s on the host and calls `after_top PATH` after each top path. `$kubelet` is the physical
 * directory of the kubelet, which mounts it onto itself where / is not a shared mount (with OpenRC, in containers).
 */
export function walkOfAllFiles(places: K3sPlaces): ShellScript {
  const images = `${places.dataFolder}/agent/images`;
  return sh`${ownFileFunctions}
cd /
if ${hasOtherKubelet}; then other_kubelet=yes; fi
${places.formerRole === undefined ? [] : sh`keeps_volumes=yes keeps_identity=yes`}
${places.keepsVolumes ? sh`keeps_volumes=yes` : []}
${readRecord}
recorded=$recorded$(
  [ ! -r ${imagesRecordPath(images)} ] || while read -r _ _ _ _ _ name; do printf '%s\\n' ${images}/"$name"; done < ${imagesRecordPath(images)}
  printf '%s\\n' ${places.configFiles ?? []}
)$nl
kubelet=; if [ -z "$other_kubelet" ] && physical ${places.kubeletRoot ?? kubeletFolder}; then kubelet=$real; fi
read_mounts "$kubelet"
after_top() { :; }
top() { walk "$1" "$2"; after_top "$2"; }
configured=$(${configuredDataFolder})
[ ! "$configured" -ef ${places.dataFolder} ] || configured=
walk_all() {
  [ -z "$configured" ] || top data_dir "$configured"
  ${forEachOldData(sh`[ "$old_data" -ef ${places.dataFolder} ] || [ "$old_data" = "$configured" ] || [ "$old_data" = ${defaultDataFolder} ] || top data_dir "$old_data"`)}
${lines(...topPaths(places).map(([kind, path]) => sh`  top ${kind} ${path}`))}
  for link in kubectl crictl ctr; do
    link=${posix.dirname(binaryPath)}/$link
    [ ! -L "$link" ] || case $(readlink "$link") in k3s|${binaryPath}) top file "$link" ;; esac
  done
  top file ${binaryPath}
}
on_directory() { remember_directory "$@"; }
walk_all`;
}

/** Lists the paths that removing k3s deletes and preserves. */
export function k3sTraces(places: K3sPlaces): Fact<K3sTraces> {
  return tracesByPlaces(JSON.stringify(places));
}

/** The script has 15 kB, and most hosts have the same. */
const tracesByPlaces = cacheByString((json) => tracesFact(JSON.parse(json) as K3sPlaces));

function tracesFact(places: K3sPlaces): Fact<K3sTraces> {
  const { systemdFolder, formerRole, named = [] } = places;
  const former = formerRole && unitName(formerRole);
  return {
    key: `k3s:traces:${JSON.stringify(places)}`,
    sh: sh`${former === undefined ? [] : sh`[ -e ${`${systemdFolder}/${former}.service`} ] || [ -e ${`/etc/init.d/${former}`} ] || exit 0`}
[ ! -e ${uninstallPath('server')} ] || echo server
[ ! -e ${uninstallPath('agent')} ] || echo agent
${walkOfAllFiles(places)}
[ -z "$other_kubelet" ] || echo 'other kubelet'
report() {
  case $2 in *"$nl"*) set -- "$1" "$(printf %s "$2" | tr '\\n' '?')" ;; esac
  printf '%s %s\\n' "$1" "$2"
}
# Two paths can lead to one directory. What is foreign by one of them can be a file of k3s by the other.
is_walked() {
  index=0
  while next_directory; do
    if [ "$1" -ef "$directory/" ] && [ ! -L "$1" ]; then return 0; fi
    if [ "\${1%/*}/" -ef "$directory/" ]; then
      kind_of "$its_kind" "\${1##*/}"
      case $kind in foreign|recorded|config|pod) ;; *) [ "$its_kind" = "$2" ] || return 0 ;; esac
    fi
  done
  return 1
}
found= crowded= count=0
on_own() { found=yes; case $3 in volume) report volume "$1" ;; linked) report linked "$1" ;; esac; }
on_emptied() { found=yes; }
on_directory() {
  if [ "$3" = volume ]; then report volume "$1"; fi
  if [ -n "$4" ] && [ -L "$2" ]; then report linked "$1"; fi
}
on_kept() {
  if [ "$1" = file ]; then
    if [ "\${2%/*}" != "$crowded" ]; then crowded=\${2%/*} count=0; fi
    [ "$count" -le ${namedPerDirectory} ] && ! is_walked "$2" "$parent_kind" || return 0
    count=$((count + 1))
    if [ "$count" -gt ${namedPerDirectory} ]; then set -- more "$crowded"; fi
  fi
  report "kept $1" "$2"
}
after_top() { [ -z "$found" ] || { report path "$1"; case $1 in "$configured"|"\${old_data-}") [ "$1" -ef ${places.dataFolder} ] || report linked "$1" ;; esac; }; found=; }
walk_all
${lines(
  ...named.map(
    ({ kind, path }) =>
      sh`if [ -e ${path} ] && ! is_walked ${path}; then report ${`kept ${kind}`} ${path}; fi`,
  ),
)}
true`,
    parse: ({ stdout }) => {
      const found = (word: string): readonly string[] => [...new Set(linesOf(stdout, word))];
      const flags = stdout.split('\n');
      return {
        serverUninstaller: flags.includes('server'),
        agentUninstaller: flags.includes('agent'),
        paths: found('path'),
        linked: found('linked'),
        volumes: found('volume'),
        kept: keptKinds.flatMap((kind) => found(`kept ${kind}`).map((path) => ({ kind, path }))),
        hasOtherKubelet: flags.includes('other kubelet'),
      };
    },
  };
}
