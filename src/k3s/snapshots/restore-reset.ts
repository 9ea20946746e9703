import { posix } from 'node:path';
import { argumentsOf, flag, text } from '../../ansible/steps/arguments.ts';
import { type ShellScript, sh } from '../../core/shell.ts';
import { ask } from '../../engine/fact.ts';
import { change, type HostView, type Plan, refuse, unchanged } from '../../engine/step.ts';
import type { InUse } from '../facts/in-use.ts';
import type { Installation } from '../facts/installation.ts';
import {
  markerLines,
  type RestoreState,
  restoreMarker,
  restoreState,
  rotationFiles,
} from '../facts/restore-state.ts';
import type { ServerData } from '../facts/server-data.ts';
import { k3sStep } from '../node/k3s-step.ts';
import { k3sNode } from '../node/node.ts';
import { askInstallation, askServersData, askService } from '../node/queries.ts';
import { binaryPath } from '../rules/paths.ts';
import { oldTokensFolder } from './facts/old-tokens.ts';
import { laterChangesLost } from './restore-begin.ts';
import { refuseUnlessStopped } from './restore-stopped.ts';
import { snapshotFolderOf, usesObjectStore } from './snapshot-folder.ts';

/** The restore path for k3s, with the setup and cleanup scripts that it needs. */
interface SnapshotPath {
  /** An absolute path, or the name in the object store. */
  readonly path: string;
  readonly before: ShellScript;
  readonly after: ShellScript;
}

/**
 * k3s looks for a compressed snapshot below its snapshot directory even if the path is absolute, and unpacks it there. As a
 * workaround, a temporary symlink there points to the path's top-level directory, and the snapshot gets an alias so that no other file
 * is overwritten. Source: `Restore` and `decompressSnapshot` in pkg/etcd of k3s.
 */
function snapshotPath(snapshot: string, stored: boolean, folder: string): SnapshotPath {
  const path = stored ? snapshot : posix.join(folder, snapshot);
  if (!snapshot.endsWith('.zip')) return { path, before: sh`:`, after: sh`:` };
  const top = folder.split('/')[1] ?? '';
  const link = posix.join(folder, top);
  const unpacked = posix.join(folder, stored ? snapshot.slice(0, -'.zip'.length) : '.fleet-restore');
  const alias = `${unpacked}.zip`;
  return {
    path: stored ? path : alias,
    before: sh`mkdir -p ${folder}; ln -sfn ${`/${top}`} ${link}
${stored ? sh`[ ! -e ${unpacked} ] || keep=yes` : sh`ln -sfn ${snapshot} ${alias}`}`,
    after: sh`rm -f ${link}
${stored ? sh`[ "\${keep-}" = yes ] || rm -f ${unpacked}` : sh`rm -f ${alias} ${unpacked}`}`,
  };
}

const args = argumentsOf(['snapshot', 'stamp'], {
  snapshot: text('The name of the snapshot in the snapshot directory.'),
  stored: flag('Whether it is in the object store of the server’s config.'),
  stamp: text('Identifies this restore, `20261121-003000`.'),
});

interface Observed {
  readonly state: RestoreState;
  readonly there: Installation;
  readonly service: InUse;
  readonly servers: ReadonlyMap<string, ServerData | undefined>;
}

const resetDeadlineMs = 900_000;

export const k3sRestoreResetStep = k3sStep<typeof args, Observed>({
  name: 'k3s_restore_reset',
  nodeEffect: 'restart',
  summary:
    'The etcd of this server contains the data of the snapshot, with this server as its only member. k3s keeps the old database as server/db/etcd-old-TIME.',
  does: ({ snapshot }) => (snapshot ? `restore etcd from ${snapshot}` : 'restore etcd'),
  args,
  examples: ['- k3s_restore_reset: {snapshot: nightly-server-1-1763682000, stamp: 20261121-003000}\n'],
  look(_args, host) {
    const node = k3sNode(host);
    return {
      state: ask(restoreState(node.settings.k3sServerLocation)),
      there: askInstallation(node),
      service: askService(node),
      servers: askServersData(node),
    };
  },
  plan(observed, args, host): Plan<Observed> {
    const { pending } = observed.state;
    if (pending?.stamp === args.stamp && pending.phase === 'reset')
      return unchanged('its database is restored');
    if (pending?.stamp !== args.stamp) {
      return refuse('this restore has not begun here', 'Put the step k3s_restore_begin before this one.');
    }
    const running = refuseUnlessStopped(observed.service);
    if (running !== undefined) return running;
    const others = [...observed.servers].filter(
      ([name, data]) => name !== host.name && data?.datastore === 'etcd',
    );
    if (others.length > 0) {
      return refuse(
        `${others.map(([name]) => name).join(', ')} still has the old database: there would be two clusters`,
        'Put the step k3s_restore_aside before this one.',
      );
    }
    return change(
      `etcd is reset to ${args.snapshot}`,
      [
        {
          kind: 'run',
          what: `reset etcd to the snapshot ${args.snapshot}`,
          danger: 'none',
          survives: true,
          deadlineMs: resetDeadlineMs,
          script: resetScript(observed, args, host),
        },
      ],
      {
        dangers: [laterChangesLost(args.snapshot)],
        touches: [
          'k3s:server-data:*',
          'k3s:snapshots:*',
          'k3s:old-tokens:*',
          'k3s:ca-rotation:*',
          'k3s:token-rotation:*',
          'file:*',
          'content:*',
        ],
        after: {
          state: { ...observed.state, pending: { ...pending, phase: 'reset' } },
          servers: new Map(
            [...observed.servers].map(([name, data]) => [name, restored(data, name === host.name)]),
          ),
        },
      },
    );
  },
});

function restored(data: ServerData | undefined, isOwn: boolean): ServerData | undefined {
  return isOwn && data !== undefined ? { ...data, datastore: 'etcd' } : data;
}

/**
 * k3s reads the same config files as in the service, and the token from the environment file. If the reset fails, the
 * script moves back the database that k3s moved in this attempt.
 */
function resetScript(
  observed: Observed,
  args: { readonly snapshot: string; readonly stored?: boolean; readonly stamp: string },
  host: HostView,
): ShellScript {
  const node = k3sNode(host);
  const folder = `${node.settings.k3sServerLocation}/server`;
  const marker = restoreMarker(node.settings.k3sServerLocation);
  const { path, before, after } = snapshotPath(args.snapshot, args.stored === true, snapshotFolderOf(node));
  const words = [
    ...(observed.there.args ?? ['server']),
    // This server will be the first member, so it must not join another one, whichever setting or variable names it.
    '--server=',
    '--cluster-reset',
    `--cluster-reset-restore-path=${path}`,
    ...(args.stored !== true && usesObjectStore(node) ? ['--etcd-s3=false'] : []),
  ];
  return sh`umask 077
if [ -r ${observed.there.envPath} ]; then set -a; . ${observed.there.envPath}; set +a; fi
# k3s refuses to start with a tombstone and no server to join, also for a restore.
rm -f ${`${folder}/db/reset-flag`} ${`${folder}/db/etcd/tombstone`}
log=/run/fleet/k3s-restore.log; mkdir -p /run/fleet
before=$(ls -d ${folder}/db/etcd-old-* 2> /dev/null)
# Snapshots of the time until now open only with the present token.
old=${oldTokensFolder(node.settings.k3sServerLocation)}; mkdir -p "$old"; old=$old/$(date +%s)
if [ -r ${folder}/token ]; then cp ${folder}/token "$old"; had=$(cat "$old"); fi
${before}
${binaryPath} ${words} > "$log" 2>&1; code=$?
${after}
if [ "$code" = 0 ]; then
  if [ "\${K3S_TOKEN##*:}" = "\${had##*:}" ]; then rm -f "$old"; fi
  for name in ${[...rotationFiles]}; do
    if [ -e ${folder}/"$name" ]; then mv ${folder}/"$name" ${folder}/"$name"-before-restore-${args.stamp}; fi
  done
  printf '%s\n' ${markerLines({ ...observed.state.pending, stamp: args.stamp, snapshot: args.snapshot, phase: 'reset' })} > ${marker}.new && sync && mv ${marker}.new ${marker} && rm -f "$log"
else
  rm -f "$old"
  for database in ${folder}/db/etcd-old-*; do
    if [ -d "$database" ] && ! printf '%s\n' "$before" | grep -qxF "$database"; then rm -rf ${folder}/db/etcd; mv "$database" ${folder}/db/etcd; fi
  done
  tail -n 8 "$log" >&2; rm -f "$log"
  echo 'Nothing is lost: restore another snapshot, or go back with: fleet snapshot restore --back' >&2
  exit "$code"
fi`;
}
