import { join, relative, resolve } from 'node:path';
import type { ClusterRow } from '../../clusters/cluster-row.ts';
import type { ClustersContext } from '../../clusters/context.ts';
import { inspectClusters } from '../../clusters/inspect-clusters.ts';
import { type ClusterSet, orderClusters } from '../../clusters/load-clusters.ts';
import type { Member } from '../../clusters/member.ts';
import type { MemberOperation } from '../../clusters/run-on-member.ts';
import type { FleetError } from '../../core/errors.ts';
import { fileNameFor } from '../../engine/events/run-id.ts';
import { firstNodeOf } from '../../k3s/inventory/cluster.ts';
import { settingsOf } from '../../k3s/inventory/settings.ts';
import { uniqueName } from '../../k3s/inventory/unique-names.ts';
import { defaultOf } from '../../k3s/inventory/variables.ts';
import { loadCluster } from '../../k3s/load/load-cluster.ts';
import type { OperationContext } from '../../k3s/operation/context.ts';
import type { LoadedCluster } from '../../k3s/operation/loaded-cluster.ts';
import type { ClusterDrift } from './cluster-drift.ts';
import { driftSince, isSameCluster, type PrepareOptions, prepareDrift } from './detect.ts';
import { type Baseline, driftFolder, foreignReportError, readReport, writeReport } from './report-file.ts';

export interface DriftOptions {
  /** Holds the baseline. Default: a file in .fleet/drift. */
  readonly reportFile?: string;
  readonly forks?: number;
}

interface SavesBaseline {
  /** Makes this result the next baseline. Call it after reporting the result: then a crash repeats drift, and never loses any. */
  saveBaseline(): Promise<void>;
}

/** Compares the drift of a cluster from its inventory with the last check. Changes no host. */
export async function checkDrift(
  loaded: LoadedCluster,
  { reportFile, forks }: DriftOptions,
  context: OperationContext,
): Promise<SavesBaseline & { readonly drift: ClusterDrift }> {
  const unique = uniqueName(loaded.fleet, loaded.cluster());
  const { clusterContext } = settingsOf(firstNodeOf(loaded.cluster()));
  // Clusters without their own `cluster_context` share the default.
  const name = clusterContext === defaultOf('cluster_context') ? unique : clusterContext;
  const path = reportFile ?? join(driftFolder, `${fileNameFor(unique)}.json`);
  const report = await readReport(path);
  const {
    salt,
    clusters: [last, ...others],
  } = report;
  const target = await prepareDrift(loaded, { name, salt, forks }, context);
  if (others.length > 0) throw foreignReportError(path, report, [name], true);
  if (last !== undefined && !isSameCluster(last, target)) throw foreignReportError(path, report, [name]);
  const { drift, next } = await driftSince(last, target, context);
  return { drift, saveBaseline: () => writeReport(path, { salt, clusters: [next] }) };
}

export interface DriftOfAll extends SavesBaseline {
  readonly clusters: readonly { readonly row: ClusterRow; readonly drift: ClusterDrift }[];
  /** Clusters of the last report that no longer exist. */
  readonly left: readonly string[];
}

interface DriftRequest {
  readonly salt: string;
  /** The last check of a cluster with this name. */
  readonly baseline?: Baseline;
}

interface MemberDrift {
  readonly drift: ClusterDrift;
  readonly next: Baseline;
  /** Whether the baseline was about this cluster. Absent without one. */
  readonly isSameCluster?: boolean;
}

/** Checks one of several clusters. */
export function driftOfMember({
  baseline: last,
  ...options
}: DriftRequest & Omit<PrepareOptions, 'name'>): MemberOperation<MemberDrift> {
  return async ({ member: { name }, inventory }, context) => {
    const target = await prepareDrift(await loadCluster(inventory, context), { ...options, name }, context);
    const isSame = last && isSameCluster(last, target);
    const { drift, next } = await driftSince(isSame ? last : undefined, target, context);
    const [error] = drift.errors;
    return {
      status: error === undefined ? 'unchanged' : 'failed',
      report: { drift, next, isSameCluster: isSame },
      summary: { fault: error, drift: drift.new.length + drift.known.length },
    };
  };
}

/** Like `checkDrift`, with one report for all clusters. Clusters that are not selected keep their baseline. */
export async function checkDriftOfAll(
  set: ClusterSet,
  { reportFile, forks }: DriftOptions,
  context: ClustersContext,
): Promise<DriftOfAll> {
  // Relative paths, so that two directories have two reports.
  const places = set.inventory.sources.map((source) => relative('.', resolve(source)) || '.').join(' ');
  const path = reportFile ?? join(driftFolder, `${fileNameFor(`all-${places}`)}.json`);
  const report = await readReport(path);
  const { salt } = report;
  const baselines = new Map(report.clusters.map((one) => [one.name, one]));
  const names = set.all.map(({ name }) => name);
  const foreignReport = (): FleetError => foreignReportError(path, report, names);
  // An unreadable inventory may hold any cluster.
  const areAllKnown = !set.all.some(({ isUnread }) => isUnread === true);
  if (baselines.size > 0 && areAllKnown && !names.some((name) => baselines.has(name))) throw foreignReport();
  const request = ({ name }: Member): DriftRequest => ({ salt, baseline: baselines.get(name) });
  const results = await inspectClusters<MemberDrift>(
    { ...orderClusters(set), kind: 'query', request },
    (target, memberContext) => driftOfMember({ ...request(target.member), forks })(target, memberContext),
    context,
  );
  const updated = new Map(results.map(({ row, report: found }) => [row.name, found?.next]));
  const matches = new Set(results.map(({ report: found }) => found?.isSameCluster));
  if (matches.has(false) && !matches.has(true)) throw foreignReport();
  const existing = new Set(names);
  const left = areAllKnown ? [...baselines.keys()].filter((name) => !existing.has(name)) : [];
  const next = [...new Set([...baselines.keys(), ...results.map(({ row }) => row.name)])].flatMap((name) =>
    left.includes(name) ? [] : (updated.get(name) ?? baselines.get(name) ?? []),
  );
  return {
    clusters: results.map(({ row, report: found }) => ({
      row,
      drift: found?.drift ?? unchecked(row, baselines.get(row.name)),
    })),
    left,
    saveBaseline: () => writeReport(path, { salt, clusters: next }),
  };
}

/** The result for a cluster that could not be checked, such as one with an invalid inventory. */
function unchecked({ name, fault }: ClusterRow, last: Baseline | undefined): ClusterDrift {
  return {
    cluster: name,
    ...(last === undefined ? {} : { lastLook: last.at }),
    new: [],
    known: [],
    gone: [],
    unseen: [],
    errors: fault === undefined ? [] : [fault],
  };
}
