import { oneLine } from '../../core/wording.ts';
import type { KnownDanger } from '../../engine/danger.ts';
import type { RollbackRecord } from '../facts/cluster-record.ts';
import type { OperationInputs } from '../inventory/operation-inputs.ts';
import { binaryNeeds } from '../node/space.ts';
import type { OperationContext } from '../operation/context.ts';
import type { LoadedCluster } from '../operation/loaded-cluster.ts';
import { passwordOf } from '../rules/membership.ts';
import { mustParseVersion } from '../rules/version.ts';
import { beforeRollback } from '../snapshots/before-upgrade.ts';
import { requireRestorable } from '../snapshots/inspect.ts';
import { snapshotsOn } from '../snapshots/list.ts';
import {
  type RestoreOptions,
  refuseWithoutObjectStore,
  restoreInputs,
  tokenSource,
} from '../snapshots/restore.ts';
import { type RestoreTarget, refuseOtherDatastore, targetFor } from '../snapshots/restore-target.ts';
import { fileForToken, namedToken, tokenFor } from '../snapshots/restore-token.ts';
import { type ServerState, savingServer, withRoomToSave } from '../snapshots/server-states.ts';
import { readSnapshot, snapshotBeforeUpgrade } from './choose-snapshot.ts';
import type { RemainingWork } from './decide.ts';
import { lossesWithExternalDatabase, lossesWithSnapshot } from './losses.ts';
import type { ObservedCluster } from './observe.ts';

type Options = RestoreOptions & { readonly named: RestoreTarget | undefined };

interface RollbackRun {
  readonly playbook: string;
  readonly inputs: OperationInputs;
  readonly question: string;
  /** See `fileForToken`. */
  readonly tokenFile: string;
}

/** What differs between the kinds of work. */
type RunParts = Pick<RollbackRun, 'playbook' | 'question'> &
  Partial<RollbackRun> & { readonly record?: RollbackRecord; readonly losses?: readonly KnownDanger[] };

/** The prefix of the snapshot of the state before a rollback. */
export function undoLabel(stamp: string): string {
  return `${beforeRollback}-${stamp}`;
}

/** The playbook for the remaining work, with its inputs. Verifies the snapshot. */
export async function rollbackRun(
  loaded: LoadedCluster,
  cluster: ObservedCluster,
  work: RemainingWork,
  options: Options,
  context: OperationContext,
): Promise<RollbackRun> {
  const { next } = work;
  const { servers, nodes } = cluster;
  const { restore, rotation } = cluster.identity.shared.operation;
  const name = next === 'abandon' ? tokenSource(cluster, [rotation?.on, restore?.on]) : restore?.on;
  const target = servers.find(({ host }) => host.name === name) ?? servers[0];
  // With SQLite, the data directory has the restored token only once k3s has started.
  const token = target?.installed?.env.get('K3S_TOKEN') ?? target?.data?.token;
  const presentTokenFile =
    target === undefined || cluster.isExternal ? '' : fileForToken(target, loaded, token);
  const parts =
    next === 'restore' && !cluster.isExternal
      ? await withSnapshot(loaded, cluster, work.record, options, context)
      : withDataInPlace(target, work, presentTokenFile);
  const { record = work.record, losses = [], tokenFile = presentTokenFile } = parts;
  const ended = next === 'abandon' ? { ...record, to: record.from, departed: [] } : record;
  const stopped = nodes.filter(
    ({ isStopped, version }) => next !== 'start' || isStopped || version?.text !== record.to,
  );
  const inputs: OperationInputs = {
    restore_target: target?.host.name,
    restore_stamp: record.stamp,
    restore_gone: next === 'abandon' ? [] : (options.gone ?? []),
    restore_has_data: next === 'start',
    replaces_data: true,
    rollback_work: next,
    rollback_begun: { ...record, serial: record.serial + 1 },
    rollback_started: { ...ended, serial: record.serial + 2, phase: 'started' },
    rollback_departed:
      next === 'nothing' ? [] : ended.departed.filter((name) => !nodes.some((node) => node.name === name)),
    rollback_losses: losses,
    rollback_stops: stopped.map(({ host }) => host),
    rollback_nodes: nodes.flatMap(({ name, hasOwnRuntime }) => (hasOwnRuntime ? [] : name)),
    rollback_accepts: options.acceptUnavailable,
    ...parts.inputs,
  };
  return { playbook: parts.playbook, question: parts.question, inputs, tokenFile };
}

/** For work in which fleet replaces no data. */
function withDataInPlace(
  target: ServerState | undefined,
  { next, record }: RemainingWork,
  tokenFile: string,
): RunParts {
  const { from, to, snapshot } = record;
  if (next === 'abandon')
    return {
      playbook: 'rollback-start',
      question: `This abandons the rollback to ${to}, and starts ${from} on the present data again.`,
    };
  if (next === 'restore')
    return {
      playbook: 'rollback-install',
      question: `This stops all nodes and installs ${to}. They stay stopped until you have restored the external database: have its backup at hand.`,
      losses: lossesWithExternalDatabase(record),
    };
  const question = `This completes the rollback to ${to}, whose data is already restored.`;
  if (next !== 'start') return { playbook: 'rollback-finish', question };
  if (snapshot === undefined || target === undefined) return { playbook: 'rollback-start', question };
  const request = {
    target,
    snapshot: snapshot.name,
    stored: snapshot.stored,
    file: undefined,
    stamp: record.stamp,
    isRestored: true,
  };
  return { playbook: 'rollback', question, inputs: restoreInputs(request, undefined, tokenFile) };
}

async function withSnapshot(
  loaded: LoadedCluster,
  cluster: ObservedCluster,
  begun: RollbackRecord,
  options: Options,
  context: OperationContext,
): Promise<RunParts> {
  const { servers, nodes, unmanaged } = cluster;
  const { stamp, snapshot: recorded } = begun;
  const release = mustParseVersion(begun.to);
  const known =
    options.named ??
    (recorded && targetFor({ snapshot: recorded.name, stored: recorded.stored }, cluster, new Date()));
  const { request, content } = await (known === undefined
    ? snapshotBeforeUpgrade(loaded, cluster, release, context)
    : readSnapshot(loaded, known, context));
  const { snapshot, stored, target } = request;
  refuseOtherDatastore(snapshot, target, cluster.identity);
  if (stored) refuseWithoutObjectStore(target);
  const present = [target, ...servers].find(({ data }) => data?.token !== undefined)?.data?.token;
  const token = tokenFor(request, servers, content, { named: await namedToken(request, options) });
  if (token !== undefined) loaded.options.redactor.add(token);
  requireRestorable(options.snapshot ?? snapshot, content, { release, token: token ?? present }, context);

  const staying = [...[...nodes, ...unmanaged].map(({ name }) => name), ...(options.gone ?? [])];
  const departed =
    recorded === undefined ? content.nodes.filter((name) => !staying.includes(name)) : begun.departed;
  const snapshots = snapshotsOn(servers);
  const isSaved = snapshots.some(({ name }) => name.startsWith(undoLabel(stamp)));
  // SQLite needs no API, but a stopped server may be halfway through its restore.
  const able = isSaved ? servers.filter(({ api }) => api === true) : servers;
  const saver = savingServer(withRoomToSave(able, snapshot, release, binaryNeeds()));
  const facts = {
    ...content,
    savedAt: timeInName(snapshot) ?? snapshots.find(({ name }) => name === snapshot)?.at,
    hasOtherToken: token !== undefined && present !== undefined && passwordOf(token) !== passwordOf(present),
    isPresentSaved: isSaved || saver !== undefined,
  };
  const tokenFile = fileForToken(target, loaded, token ?? present);
  return {
    playbook: 'rollback',
    question: `This stops all nodes and their pods, installs ${release.text} and restores ${oneLine(snapshot)}: all later changes are undone.`,
    record: { ...begun, snapshot: { name: snapshot, stored }, departed },
    losses: lossesWithSnapshot(cluster, facts, departed, new Date()),
    tokenFile,
    inputs: {
      ...restoreInputs({ ...request, stamp }, token, tokenFile),
      rollback_saver: saver?.host.name,
      rollback_label: undoLabel(stamp),
    },
  };
}

/** A copy of a snapshot has a later modification time. */
function timeInName(snapshot: string): Date | undefined {
  const seconds = /-(\d{10})(?:\.[.a-z]+)?$/.exec(snapshot)?.[1];
  return seconds === undefined ? undefined : new Date(Number(seconds) * 1000);
}
