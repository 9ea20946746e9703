import pLimit from 'p-limit';
import { findingsIn, findingsText } from '../cli/clusters/summary.ts';
import { withView } from '../cli/clusters/with-view.ts';
import { clustersText, viewFor } from '../cli/clusters-context.ts';
import type { Invocation } from '../cli/command.ts';
import { writePage } from '../cli/commands/report.ts';
import { writeClustersComment } from '../cli/comment.ts';
import type { Console } from '../cli/console.ts';
import { type ExitCode, exit } from '../cli/exit-codes.ts';
import { listenForInterrupts } from '../cli/interrupts.ts';
import { type Comparison, comparisonText } from '../cli/since.ts';
import { oneLine } from '../core/wording.ts';
import { wavesText } from '../ui/clusters-order.ts';
import { clustersPage } from '../ui/clusters-page.ts';
import { safeJson } from '../ui/json.ts';
import type { PlannedCluster } from '../ui/plan-comment.ts';
import { briefPlanText, planText } from '../ui/plan-summary-text.ts';
import type { Member } from './member.ts';
import type { Batch } from './order.ts';
import { type RunOnCluster, type Worked, workOn } from './run-on-member.ts';
import type { Waves } from './waves-file.ts';

/** A command with its clusters in order. */
export interface Work {
  readonly invocation: Invocation;
  readonly command: string;
  readonly run: RunOnCluster;
  readonly waves: Waves;
  readonly batches: readonly Batch[];
  /** With `--since`. */
  readonly comparison?: Comparison;
}

/** Commands whose JSON is one document; that of the others is a stream of events. */
const tellsOnce: ReadonlySet<string> = new Set(['status', 'check', 'certs', 'validate']);

/**
 * Runs a command that changes nothing, and shows a line for each cluster.
 * @param onLooked gets the result for each cluster
 */
export async function lookAtClusters(work: Work, onLooked?: (worked: Worked) => void): Promise<ExitCode> {
  const { invocation, command, waves, batches } = work;
  const { settings, console } = invocation;
  const isJson = settings.output === 'json';
  if (settings.output === 'text' && work.comparison !== undefined && batches.length === 0) return exit.ok;
  const hasDocument = tellsOnce.has(command);
  const members = batches.flatMap(({ clusters }) => clusters);
  const results = new Map<string, Looked>();
  const plans: PlannedCluster[] = [];
  const view = await viewFor(invocation, { command, planOnly: true, isSilent: isJson && hasDocument });
  // Nothing has to be finished: the first Ctrl-C ends fleet.
  const stopListening = listenForInterrupts();
  const isComment = settings.output === 'markdown';
  if (!isJson && !hasDocument && !isComment) console.result(`${wavesText(batches, waves)}\n`);
  const lookAt = async (member: Member): Promise<void> => {
    const worked = await workOn(member, { ...work, view, signal: never });
    onLooked?.(worked);
    const { planned, row, code, result } = worked;
    const found = isJson ? undefined : findingsIn(command, result);
    results.set(member.name, { row, code, found, result: isJson ? result : undefined });
    if (isComment)
      plans.push({
        name: member.name,
        events: row.state === 'well' ? planned.filter(({ kind }) => kind === 'warning') : planned,
        fault: row.fault,
      });
    else if (!isJson && planned.length > 0) {
      const { outPalette: palette } = console;
      const text = settings.diff ? planText(planned, settings, palette) : briefPlanText(planned, palette);
      if (text !== '') console.asIs(`${palette.bold(`${oneLine(member.name)}:`)}\n${text}\n`);
    }
  };
  const names = members.map(({ name }) => name);
  const limit = pLimit(waves.atOnce);
  await withView(view, console, names, () => limit.map(members, lookAt)).finally(stopListening);
  const all = members.flatMap(({ name }) => results.get(name) ?? []);
  const rows = all.map(({ row }) => row);
  const page = invocation.flags.text('out');
  if (page !== undefined && command === 'status') {
    writePage(page, clustersPage(rows, new Date()));
    console.note(`Wrote ${page}`);
  }
  const remarks = work.comparison === undefined ? [] : comparisonText(work.comparison).split('\n');
  if (isComment) await writeClustersComment(invocation, plans, names, remarks);
  else if (!isJson) console.asIs(tableOf(command, all, console));
  else if (hasDocument)
    console.asIs(
      safeJson(
        { compared: work.comparison, clusters: all.map(({ row, result }) => ({ ...row, result })) },
        2,
      ),
    );
  return codeOf(command, all);
}

/** What is kept of a cluster. */
interface Looked extends Pick<Worked, 'row' | 'code' | 'result'> {
  readonly found: readonly string[] | undefined;
}

function tableOf(command: string, all: readonly Looked[], console: Console): string {
  const found = all.flatMap((one) => (one.found === undefined ? [] : { row: one.row, found: one.found }));
  return found.length > 0
    ? findingsText(command, found, console.outPalette)
    : clustersText(
        all.map(({ row }) => row),
        console,
      );
}

const never = new AbortController().signal;

function codeOf(command: string, all: readonly Pick<Worked, 'row' | 'code'>[]): ExitCode {
  const failed = all.filter(({ row }) => row.state === 'failed');
  if (failed.some(({ code }) => code === exit.stale)) return exit.stale;
  if (failed.length > 0)
    return command === 'validate' && failed.every(({ code }) => code === exit.usage)
      ? exit.usage
      : exit.failed;
  return all.some(({ code }) => code === exit.changes) ? exit.changes : exit.ok;
}
