import { argumentsOf, flag } from '../../ansible/steps/arguments.ts';
import { type ShellScript, sh } from '../../core/shell.ts';
import { ask, askEach } from '../../engine/fact.ts';
import { change, unchanged } from '../../engine/step.ts';
import { imagesFolderOf } from '../airgap/needs.ts';
import { removeOtherImageBackups } from '../facts/images.ts';
import { beforeAnyStart, configPartsFolder, kept, keptPaths } from '../facts/kept.ts';
import { k3sStep } from '../node-view/k3s-step.ts';
import { k3sNode } from '../node-view/node.ts';
import { askService } from '../node-view/queries.ts';
import {
  binaryPath,
  fleetFolder,
  keptFolder,
  nodeNamePath,
  type Role,
  startupFilesFolder,
  unitName,
} from '../rules/paths.ts';
import { versionFilter } from '../rules/version-line.ts';
import { rolloutRecord } from '../workloads/facts/rollout-record.ts';
import { recordedNode } from './check-node.ts';

/** Copies the files only while the service runs and has read all of them. */
export const k3sKeepStep = k3sStep({
  name: 'k3s_keep',
  nodeEffect: 'live',
  k3s: { report: { partOf: 'wave' }, prepares: true },
  onlyFiles: true,
  summary:
    'The binary, configuration, unit and environment of a healthy k3s are saved on the node, where only root can read them. k3s_rollback can restore them.',
  does: { does: 'save the k3s files for a rollback', minor: true },
  alters: ['kept'],
  args: argumentsOf([], {
    unchecked: flag(
      'Whether to save the files also if an earlier run has restarted k3s with them, and k3s_node_check has not passed. Default true.',
    ),
  }),
  examples: ['- k3s_keep:\n'],
  look({ unchecked }, host) {
    const node = k3sNode(host);
    return {
      service: askService(node),
      kept: ask(kept(node.role, node.settings.systemdDir)),
      records: askEach(unchecked === false ? node.servers : [], rolloutRecord),
    };
  },
  plan(observed, _args, host) {
    const node = k3sNode(host);
    const { role, settings } = node;
    const { service } = observed;
    const unit = unitName(role);
    if (service.state !== 'active') return unchanged(`${unit} is ${service.state}`);
    if (service.newerThanStart.length > 0) return unchanged(`${unit} has not read all files on disk yet`);
    const check = recordedNode(node, observed.records)?.check;
    // The files of another minor version must not stay: a later failure would restore them.
    if (check !== undefined && check.invocation !== service.invocation && check.irreversibleAt === undefined)
      return unchanged(`${unit} has not passed its check yet`);
    const readAnew = service.readAnew ?? [];
    const differs = [...new Set([...(observed.kept?.differs ?? []), ...readAnew])];
    // A deleted file has no timestamp to compare. If the process is still the same one, it runs with the saved files.
    const isTheKept = service.invocation !== '' && observed.kept?.invocation === service.invocation;
    if (observed.kept !== undefined && (differs.length === 0 || (isTheKept && readAnew.length === 0)))
      return unchanged('the working files are saved');
    return change(
      observed.kept === undefined
        ? 'nothing is saved yet'
        : readAnew.length > 0
          ? 'k3s will run with other files than the saved ones'
          : `${differs.join(', ')} changed since the last save`,
      [
        {
          kind: 'run',
          what: `save the files that ${unit} runs well with in ${keptFolder}`,
          danger: 'none',
          script: keepScript(role, settings.systemdDir, service.invocation, imagesFolderOf(node)),
        },
      ],
      {
        after: {
          service: { ...service, readAnew: [] },
          kept: { version: observed.kept?.version ?? '', invocation: service.invocation, differs: [] },
        },
      },
    );
  },
});

/**
 * A hard link if the file system allows it: this needs no space, and keeps the old file when a new one is renamed over it. A copy on
 * hosts that have SELinux, even if it is off: a relabel would give both names one label, and k3s cannot start as lib_t.
 */
export function linkBinary(from: ShellScript, to: ShellScript): ShellScript {
  return sh`{ [ ! -e /sys/fs/selinux/enforce ] && [ ! -e /etc/selinux/config ] && ln ${from} ${to} 2> /dev/null; } || cp -p ${from} ${to}`;
}

/**
 * Alternates between two directories and atomically replaces a file that names the valid one, so that there is always one complete
 * set. The image archives of earlier versions are then removed. The pinned node name outlasts a rollback, so it is not saved.
 */
function keepScript(role: Role, systemdFolder: string, invocation: string, imagesFolder: string) {
  return sh`set -e; umask 077
kept=${keptFolder}
[ -d ${fleetFolder} ] || mkdir -p -m 0755 ${fleetFolder}
mkdir -p "$kept"; chown 0:0 "$kept"; chmod 0700 "$kept"
old=$(cat "$kept/current" 2> /dev/null || true); slot=a; [ "$old" != a ] || slot=b
to="$kept/$slot"; rm -rf "$to"; mkdir -p "$to/files"
${linkBinary(sh`"$(readlink -f ${binaryPath})"`, sh`"$to/k3s"`)}
for path in ${keptPaths(role, systemdFolder)} ${configPartsFolder}/* ${startupFilesFolder}/*; do
  if [ -f "$path" ] && [ "$path" != ${nodeNamePath} ]; then mkdir -p "$to/files\${path%/*}"; cp -p "$path" "$to/files$path"; fi
done
parts="$to/files"${configPartsFolder}; mkdir -p "$parts"
if [ -d ${configPartsFolder} ]; then touch -r ${configPartsFolder} "$parts"; else touch -t ${beforeAnyStart} "$parts"; fi
"$to/k3s" --version 2> /dev/null | ${versionFilter} > "$to/version"
printf '%s\n' ${invocation} > "$to/invocation"; echo ${role} > "$to/role"
find "$to" -exec sync {} + 2> /dev/null || sync
printf '%s\n' "$slot" > "$kept/current.new"; sync "$kept/current.new" 2> /dev/null || sync
mv -f "$kept/current.new" "$kept/current"
[ -z "$old" ] || rm -rf "\${kept:?}/$old"
${removeOtherImageBackups(imagesFolder, sh`"$(cat "$to/version")"`)}`;
}
