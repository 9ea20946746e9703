import { resolve } from 'node:path';
import { changeClusters } from '../clusters/change-clusters.ts';
import type { ClusterRow } from '../clusters/cluster-row.ts';
import type { ClustersContext, MemberResult } from '../clusters/context.ts';
import { overallStatus } from '../clusters/context.ts';
import { inspectClusters } from '../clusters/inspect-clusters.ts';
import {
  type ClusterOrder,
  type ClusterSet,
  type ClusterSetOptions,
  loadClusters,
  orderClusters,
} from '../clusters/load-clusters.ts';
import { DoneRecord } from '../clusters/record.ts';
import type { MemberOperation } from '../clusters/run-on-member.ts';
import type { ErrorCode } from '../core/declare-error.ts';
import { version } from '../core/fleet-version.ts';
import { type Comparison, loadClustersSince } from '../gitops/since/since.ts';
import { statePaints, stateWords } from '../ui/clusters-states.ts';
import { clustersTable } from '../ui/clusters-table.ts';
import { safeJson } from '../ui/json.ts';
import type { Cell, Table } from '../ui/table.ts';
import type { OwnFlagKey } from './catalogue/entries.ts';
import { clustersContext } from './clusters-context.ts';
import type { Invocation } from './command.ts';
import { type ExitCode, exitCodeOfRun } from './exit-codes.ts';
import type { OwnFlags } from './flag-values.ts';
import { inventoryOptions, noticeContext } from './options.ts';
import { printComparison } from './since.ts';

/** Table columns of a report, shown instead of the node columns. */
interface Columns<Report> {
  readonly head: readonly string[];
  readonly cells: (report: Report) => readonly string[];
}

/** Runs a command on the clusters that `--all` selects. */
export class AllClusters {
  context: ClustersContext;

  constructor(
    private readonly invocation: Invocation,
    readonly set: ClusterSet,
    private readonly comparison: Comparison | undefined,
  ) {
    this.context = clustersContext(invocation, comparison);
  }

  order(): ClusterOrder {
    return orderClusters(this.set);
  }

  /** Changes the clusters, or only plans with `fleet plan` and `--check`. */
  async change(operation: MemberOperation): Promise<ExitCode> {
    const { command, settings } = this.invocation;
    const order = this.order();
    if (!this.set.changes)
      return exitCodeOfRun(
        overallStatus(await inspectClusters({ ...order, kind: 'plan' }, operation, this.context)),
      );
    const rollout = [this.set.inventory.sources.map((path) => resolve(path)), settings.cluster];
    const record = command.groups.includes('waves') ? new DoneRecord(command.name, rollout) : undefined;
    const options = { record, fromStart: settings.fromStart, approved: settings.yes };
    return exitCodeOfRun(await changeClusters(order, operation, options, this.context));
  }

  /** Prints a line for each cluster, or one JSON document with all reports. */
  async query<Report>(
    operation: MemberOperation<Report>,
    columns?: Columns<Report>,
    order = this.order(),
  ): Promise<readonly MemberResult<unknown>[]> {
    const { command, settings, console } = this.invocation;
    const isJson = settings.output === 'json';
    const cells = new Map<string, readonly string[]>();
    const results = await inspectClusters({ ...order, kind: 'query' }, operation, this.context, {
      keeps: ({ name }, report) => {
        if (columns !== undefined) cells.set(name, columns.cells(report));
        return isJson ? report : undefined;
      },
    });
    const rows = results.map(({ row }) => row);
    // `history` lists. The other commands check, and their exit code is their result.
    const isSilent = settings.quiet && command.name !== 'history' && overallStatus(results) !== 'failed';
    if (isJson) {
      const clusters = results.map(({ row, report }) => ({ ...row, result: report }));
      console.asIs(safeJson({ compared: this.comparison, clusters }, 2));
    } else if (!isSilent && (rows.length > 0 || this.comparison === undefined)) {
      console.maskedTable(
        columns === undefined ? clustersTable(rows) : reportsTable(rows, columns.head, cells),
      );
    }
    return results;
  }
}

/** Loads every cluster of the inventories, and chooses by `--cluster` and `--since`. */
export async function loadAll(
  invocation: Invocation,
  tolerates?: readonly ErrorCode[],
): Promise<AllClusters> {
  const { command, settings, flags, console } = invocation;
  const { name, groups } = command;
  const { extraVars, limit, tags, skipTags, since } = settings;
  const inventory = inventoryOptions(invocation);
  const hasWaves = groups.includes('waves');
  const keepsRecord = hasWaves && name !== 'plan';
  const options: ClusterSetOptions = {
    command: name,
    changes: groups.includes('run') && name !== 'plan' && !settings.check,
    followsWaves: hasWaves || name === 'validate',
    wavesFile: settings.waves,
    tolerates,
    fingerprint: keepsRecord ? [version, decidingFlags(flags), extraVars, limit, tags, skipTags] : undefined,
  };
  const { set, comparison } =
    since === undefined
      ? { set: await loadClusters(inventory, options), comparison: undefined }
      : await loadClustersSince(inventory, { ...options, commit: since }, noticeContext(invocation));
  if (comparison !== undefined) printComparison(invocation, comparison, name === 'validate');
  for (const warning of new Set(set.chosen.flatMap(({ conflicts }) => conflicts?.warnings ?? [])))
    console.warn(warning);
  return new AllClusters(invocation, set, comparison);
}

function reportsTable(
  rows: readonly ClusterRow[],
  head: readonly string[],
  cells: ReadonlyMap<string, readonly string[]>,
): Table {
  return {
    head: ['CLUSTER', 'STATE', ...head, 'REASON'],
    rows: rows.map(({ name, state, fault }): (string | Cell)[] => [
      name,
      { text: stateWords[state], paint: statePaints[state] },
      ...(cells.get(name) ?? head.map(() => '-')),
      fault === undefined ? '' : `${fault.code}: ${fault.message}`,
    ]),
  };
}

/** Flags that only override or add a check. They are not in the fingerprint, so a run with them resumes one that stopped without them. */
const permissions: readonly OwnFlagKey[] = [
  'now',
  'tolerateDown',
  'forceBootstrap',
  'allowRemovedApis',
  'acceptUnavailable',
  'confirm',
  'allowOlderCommit',
  'refuseOlderCommit',
];

function decidingFlags({ values }: OwnFlags): readonly (readonly [string, unknown])[] {
  return Object.entries(values).filter(([key]) => !permissions.some((permission) => permission === key));
}
