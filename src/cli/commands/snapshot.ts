import { posix } from 'node:path';
import { usageError } from '../../core/errors.ts';
import { groupBy } from '../../core/grouping.ts';
import { formatBytes, nameList } from '../../core/wording.ts';
import { loadCluster } from '../../k3s/load/load-cluster.ts';
import { restoreSnapshot, undoRestore } from '../../k3s/recovery/restore-snapshot.ts';
import type { RestoreOutcome } from '../../k3s/restore/restore-run.ts';
import { deleteSnapshot } from '../../k3s/snapshots/delete.ts';
import { downloadSnapshot } from '../../k3s/snapshots/download.ts';
import { listSnapshots } from '../../k3s/snapshots/list.ts';
import { listSchedules } from '../../k3s/snapshots/list-schedules.ts';
import { saveSnapshot } from '../../k3s/snapshots/save.ts';
import type { Cell } from '../../ui/table.ts';
import type { Invocation, RunCommand } from '../command.ts';
import { type ExitCode, exit } from '../exit-codes.ts';
import { listenForInterrupts } from '../interrupts.ts';
import { runChange } from '../operate.ts';
import { inventoryOptions, noticeContext } from '../options.ts';
import { encryptsSnapshot, restoreCommand, restoreOptions, tokenKeys } from '../restore-flags.ts';
import { showRestored } from '../show-restored.ts';
import { actionNamed } from '../unknown-command.ts';
import { actionOfAllClusters, snapshotArgumentMissing } from './error-codes.ts';

const actions: Readonly<Record<string, RunCommand>> = {
  save,
  ls,
  list: ls,
  get,
  delete: remove,
  schedule,
  restore,
};

/** Snapshots of the cluster's database: etcd, or SQLite of a single server. */
export const snapshot: RunCommand = async (invocation) => {
  const [name = ''] = invocation.arguments;
  if (invocation.settings.all && name !== 'save') {
    throw usageError(actionOfAllClusters({ command: `snapshot ${name}` }));
  }
  return actionNamed('snapshot', actions, name)(invocation);
};

function nameFrom({ arguments: [, name] }: Invocation): string {
  if (name !== undefined) return name;
  throw usageError(snapshotArgumentMissing());
}

/** `2026-11-21 00:30` in UTC. */
function minute(at: Date): string {
  return `${at.toISOString().slice(0, 16).replace('T', ' ')} UTC`;
}

function save(invocation: Invocation): Promise<ExitCode> {
  const { settings, console } = invocation;
  return runChange(invocation, {
    operation: (loaded, options, context) =>
      saveSnapshot(loaded, { ...options, name: invocation.arguments[1] }, context),
    onSuccess: ({ snapshot: saved }) => {
      if (saved === undefined || settings.output === 'json') return;
      const { name, host, objectStoreLocation, warning } = saved;
      console.result(name);
      console.note(
        objectStoreLocation === undefined
          ? `It is on ${host} alone. Keep a copy elsewhere: fleet snapshot get ${name}`
          : `It is on ${host}, and as ${objectStoreLocation} in the object store.`,
      );
      if (warning !== undefined) console.warn(warning);
    },
  });
}

async function ls(invocation: Invocation): Promise<ExitCode> {
  const { settings, console } = invocation;
  const context = noticeContext(invocation);
  const { snapshots, errors } = await listSnapshots(
    await loadCluster(inventoryOptions(invocation), context),
    context,
  );
  if (settings.output === 'json') console.json({ snapshots });
  else if (snapshots.length === 0) console.note('There is no snapshot yet. Save one: fleet snapshot save');
  else {
    const rows = snapshots.map(
      ({ name, on, sizeBytes, at, k3sVersion = '-', isDamaged }): (string | Cell)[] => [
        name,
        on,
        formatBytes(sizeBytes),
        minute(at),
        k3sVersion,
        isDamaged ? { text: 'DAMAGED', paint: 'red' } : isDamaged === false ? 'intact' : 'unchecked',
      ],
    );
    console.table({ head: ['NAME', 'ON', 'SIZE', 'SAVED', 'K3S', 'STATE'], rows });
    for (const same of groupBy(snapshots, ({ location }) => posix.dirname(location))) {
      const places = nameList([...new Set(same.map(({ on }) => on))]);
      console.note(`On ${places} they are in ${posix.dirname(same[0].location)}`);
    }
  }
  console.errors(errors);
  return errors.length > 0 ? exit.failed : exit.ok;
}

async function get(invocation: Invocation): Promise<ExitCode> {
  const { flags, console } = invocation;
  const options = {
    ...tokenKeys(invocation),
    name: nameFrom(invocation),
    directory: flags.text('to'),
    withoutToken: flags.has('withoutToken'),
    encrypt: encryptsSnapshot(invocation),
  };
  const download = new AbortController();
  const context = { ...noticeContext(invocation), signal: download.signal };
  const loaded = await loadCluster(inventoryOptions(invocation), context);
  const stopListening = listenForInterrupts(() => {
    download.abort();
    process.exit(exit.interrupted);
  });
  const { path, tokenFile } = await downloadSnapshot(loaded, options, context).finally(stopListening);
  console.result(path);
  if (!options.encrypt)
    console.note(
      'The snapshot is not encrypted: it exposes all Kubernetes objects, also the Secrets unless k3s has secrets-encryption.',
    );
  console.note(
    tokenFile === undefined
      ? 'The cluster token was not downloaded. Without it, the snapshot cannot be restored on another cluster.'
      : `${tokenFile} holds the encrypted cluster token.`,
  );
  console.note(`To restore: ${restoreCommand(invocation, path, options.encrypt || tokenFile !== undefined)}`);
  return exit.ok;
}

function remove(invocation: Invocation): Promise<ExitCode> {
  const name = nameFrom(invocation);
  return runChange(invocation, {
    operation: (loaded, options, context) => deleteSnapshot(loaded, { ...options, name }, context),
  });
}

async function schedule(invocation: Invocation): Promise<ExitCode> {
  const { settings, console } = invocation;
  const context = noticeContext(invocation);
  const { servers, warnings, errors } = await listSchedules(
    await loadCluster(inventoryOptions(invocation), context),
    context,
  );
  if (settings.output === 'json') console.json({ servers });
  else {
    const rows = servers.map(({ host, cron, keep, last, failed, objectStore, folder }): (string | Cell)[] => {
      const saved = last === undefined ? '-' : minute(new Date(last));
      return [
        host,
        cron ?? { text: 'switched off', paint: 'yellow' },
        String(keep),
        failed === undefined ? saved : { text: `FAILED; last saved: ${saved}`, paint: 'red' },
        objectStore ?? '-',
        folder ?? '-',
      ];
    });
    console.table({ head: ['HOST', 'SCHEDULE', 'KEEPS', 'LAST', 'OBJECT STORE', 'DIRECTORY'], rows });
    console.note(
      'Change it in server_config_yaml (etcd-snapshot-schedule-cron, etcd-snapshot-retention, etcd-s3 …), then run fleet up.',
    );
  }
  for (const warning of warnings) console.warn(warning);
  console.errors(errors);
  return errors.length > 0 ? exit.failed : exit.ok;
}

function restore(invocation: Invocation): Promise<ExitCode> {
  const { flags, settings, console } = invocation;
  const own = { ...restoreOptions(invocation), snapshot: invocation.arguments[1] };
  return runChange<RestoreOutcome>(invocation, {
    asksForName: true,
    operation: (loaded, options, context) =>
      (flags.has('back') ? undoRestore : restoreSnapshot)(loaded, { ...options, ...own }, context),
    onSuccess: ({ restored }) => {
      if (restored === undefined) return;
      showRestored(invocation, restored);
      if (settings.output !== 'text') return;
      if (restored.undoSnapshot !== undefined)
        console.note(`To undo this: fleet snapshot restore ${restored.undoSnapshot}`);
      console.note(
        'Next, apply the inventory and wait for the applications: fleet up && fleet status --wait',
      );
    },
  });
}
