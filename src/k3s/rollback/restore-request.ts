import { oneLine } from '../../core/wording.ts';
import type { KnownDanger } from '../../engine/danger.ts';
import { binaryNeeds } from '../disk/space.ts';
import type { RollbackRecord } from '../facts/cluster-record.ts';
import type { OperationContext } from '../operation/context.ts';
import type { LoadedCluster } from '../operation/loaded-cluster.ts';
import { machinesOf, type Observation } from '../restore/observation.ts';
import { tokenSource } from '../restore/participants.ts';
import { type RestoreTarget, targetFor } from '../restore/restore-target.ts';
import type { RestoreRequest } from '../restore/rules/restore-plan.ts';
import type { RestoreOptions } from '../restore/snapshot-reset.ts';
import { requireUsableTarget, snapshotSource } from '../restore/snapshot-source.ts';
import { fileForToken, namedToken, presentToken, tokenFor } from '../restore/snapshot-token.ts';
import { passwordOf } from '../rules/membership.ts';
import { mustParseVersion } from '../rules/version.ts';
import { beforeRollback } from '../snapshots/before-upgrade.ts';
import { requireRestorable } from '../snapshots/inspect.ts';
import { snapshotsOn } from '../snapshots/list.ts';
import { savingServer, withRoomToSave } from '../snapshots/server-states.ts';
import { readSnapshot, snapshotBeforeUpgrade } from './choose-snapshot.ts';
import type { RemainingWork } from './decide.ts';
import { lossesWithExternalDatabase, lossesWithSnapshot } from './losses.ts';

type Options = RestoreOptions & { readonly named: RestoreTarget | undefined };

/** What differs between the kinds of remaining work. */
interface Parts extends Pick<RestoreRequest, 'source' | 'undo' | 'tokenFile'> {
  readonly question: string;
  readonly record?: RollbackRecord;
  readonly losses?: readonly KnownDanger[];
}

/** The prefix of the snapshot of the state before a rollback. */
export function undoLabel(stamp: string): string {
  return `${beforeRollback}-${stamp}`;
}

/** The remaining work as a restore with another version. Verifies the snapshot. */
export async function rollbackRequest(
  loaded: LoadedCluster,
  cluster: Observation,
  work: RemainingWork,
  options: Options,
  context: OperationContext,
): Promise<{ readonly request: RestoreRequest; readonly question: string }> {
  const { next } = work;
  const { stores: servers, isExternal } = cluster;
  const nodes = machinesOf(cluster);
  const { restore, rotation } = cluster.identity.shared.operation;
  const name = next === 'abandon' ? tokenSource(cluster, [rotation?.on, restore?.on]) : restore?.on;
  const target = servers.find(({ host }) => host.name === name) ?? servers[0];
  const presentTokenFile =
    target === undefined || isExternal ? '' : fileForToken(target, loaded, presentToken(target));
  const parts =
    next === 'restore' && !isExternal
      ? await withSnapshot(loaded, cluster, work.record, options, context)
      : withDataInPlace(target?.host.name ?? '', work);
  const { source, undo, question, record = work.record, losses = [], tokenFile = presentTokenFile } = parts;
  const ended = next === 'abandon' ? { ...record, to: record.from, departed: [] } : record;
  const begun: RollbackRecord = { ...record, serial: record.serial + 1 };
  const started: RollbackRecord = { ...ended, serial: record.serial + 2, phase: 'started' };
  const stopping = nodes.filter(
    ({ isStopped, version }) => next !== 'start' || isStopped || version?.text !== record.to,
  );
  const request: RestoreRequest = {
    stamp: record.stamp,
    source,
    version: {
      begun,
      started: next === 'nothing' ? undefined : started,
      losses,
      stopping: stopping.map(({ host }) => host),
      nodesWithoutPods: nodes.flatMap(({ node, hasOwnRuntime }) => (hasOwnRuntime ? [] : node)),
      acceptsUnavailable: options.acceptUnavailable === true,
    },
    gone: next === 'abandon' ? [] : (options.gone ?? []),
    departed:
      next === 'nothing' ? [] : ended.departed.filter((name) => !nodes.some(({ node }) => node === name)),
    undo,
    tokenFile,
  };
  return { request, question };
}

/** For work in which fleet replaces no data. */
function withDataInPlace(server: string, { next, record }: RemainingWork): Parts {
  const { from, to, snapshot } = record;
  if (next === 'abandon')
    return {
      source: { server, data: 'earlier' },
      question: `This abandons the rollback to ${to}, and starts ${from} on the present data again.`,
    };
  if (next === 'restore')
    return {
      source: { server, data: 'awaited' },
      question: `This stops all nodes and installs ${to}. They stay stopped until you have restored the external database: have its backup at hand.`,
      losses: lossesWithExternalDatabase(record),
    };
  return {
    source:
      next === 'start'
        ? { server, data: 'restored', isExternal: snapshot === undefined }
        : { server, data: 'running' },
    question: `This completes the rollback to ${to}, whose data is already restored.`,
  };
}

async function withSnapshot(
  loaded: LoadedCluster,
  cluster: Observation,
  begun: RollbackRecord,
  options: Options,
  context: OperationContext,
): Promise<Parts> {
  const { stores: servers, unmanaged } = cluster;
  const { stamp, snapshot: recorded } = begun;
  const release = mustParseVersion(begun.to);
  const known =
    options.named ??
    (recorded && targetFor({ snapshot: recorded.name, stored: recorded.stored }, cluster, new Date()));
  const { request, content } = await (known === undefined
    ? snapshotBeforeUpgrade(loaded, cluster, release, context)
    : readSnapshot(loaded, known, context));
  const { snapshot, stored, target } = request;
  requireUsableTarget(request, cluster.identity);
  const present = [target, ...servers].find(({ data }) => data?.token !== undefined)?.data?.token;
  const token = tokenFor(request, servers, content, { named: await namedToken(request, options) });
  if (token !== undefined) loaded.options.redactor.add(token);
  requireRestorable(options.snapshot ?? snapshot, content, { release, token: token ?? present }, context);

  const staying = [
    ...machinesOf(cluster).map(({ node }) => node),
    ...unmanaged.map(({ name }) => name),
    ...(options.gone ?? []),
  ];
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
  return {
    source: snapshotSource(request, token),
    question: `This stops all nodes and their pods, installs ${release.text} and restores ${oneLine(snapshot)}: all later changes are undone.`,
    record: { ...begun, snapshot: { name: snapshot, stored }, departed },
    losses: lossesWithSnapshot(cluster, facts, departed, new Date()),
    tokenFile: fileForToken(target, loaded, token ?? present),
    undo: saver && { server: saver.host.name, name: undoLabel(stamp), isRequired: true },
  };
}

/** A copy of a snapshot has a later modification time. */
function timeInName(snapshot: string): Date | undefined {
  const seconds = /-(\d{10})(?:\.[.a-z]+)?$/.exec(snapshot)?.[1];
  return seconds === undefined ? undefined : new Date(Number(seconds) * 1000);
}
