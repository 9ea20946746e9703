import { join, relative, resolve } from 'node:path';
import pLimit from 'p-limit';
import { withView } from '../../cli/clusters/with-view.ts';
import { viewFor } from '../../cli/clusters-context.ts';
import type { Invocation, RunCommand } from '../../cli/command.ts';
import { driftCode, showDrift } from '../../cli/drift/show.ts';
import { type ExitCode, exit } from '../../cli/exit-codes.ts';
import { listenForInterrupts } from '../../cli/interrupts.ts';
import type { ClusterRow } from '../../clusters/cluster-row.ts';
import type { Member } from '../../clusters/member.ts';
import { workOn } from '../../clusters/run-on-member.ts';
import { oneWave } from '../../clusters/waves-file.ts';
import { nameList } from '../../core/wording.ts';
import { fileNameFor } from '../../engine/run-id.ts';
import { typedPasswords } from '../../k3s/operation/connect.ts';
import { driftLineOfAll } from '../../ui/drift-line.ts';
import { driftsView } from '../../ui/drift-view.ts';
import { safeJson } from '../../ui/json.ts';
import type { ClusterDrift } from './cluster-drift.ts';
import { compareLooks } from './compare.ts';
import { describeCluster, isAbout, lookAt, readCluster } from './detect.ts';
import { driftFolder, type LastLook, readReport, reportOfOthers, writeReport } from './report-file.ts';

/** `fleet drift --all`: one report for all clusters. Those that `--cluster` does not choose keep their part of it. */
export async function driftOfAll(
  invocation: Invocation,
  {
    inventories,
    all,
    chosen,
  }: {
    readonly inventories: readonly string[];
    readonly all: readonly Member[];
    readonly chosen: readonly Member[];
  },
): Promise<ExitCode> {
  const { settings, flags, console } = invocation;
  const path =
    flags.text('report') ?? join(driftFolder, `${fileNameFor(`all-${placesOf(inventories)}`)}.json`);
  const report = await readReport(path);
  const known = new Map(report.clusters.map((one) => [one.name, one]));
  const refuse = (): never => {
    throw reportOfOthers(path, report, nameList(all.map(({ name }) => name)));
  };
  // An inventory that cannot be read may hold any cluster.
  const isSure = !all.some(({ isUnread }) => isUnread === true);
  if (known.size > 0 && isSure && !all.some(({ name }) => known.has(name))) refuse();

  await typedPasswords(invocation);
  const view = await viewFor(invocation, {
    command: 'drift',
    planOnly: true,
    isSilent: settings.output === 'json',
  });
  const looks = new Map<string, Looked>();
  const lookAtOne = async (member: Member): Promise<void> => {
    const last = known.get(member.name);
    let next = last;
    let isOurs: boolean | undefined;
    const run: RunCommand = async (own) => {
      const cluster = describeCluster(member.name, report.salt, await readCluster(own));
      isOurs = last && isAbout(last, cluster);
      const compared = compareLooks(isOurs === true ? last : undefined, await lookAt(own, cluster));
      next = compared.next;
      own.console.asIs(safeJson(compared.drift));
      const { errors, new: added, known: old } = compared.drift;
      return errors.length > 0 ? exit.failed : added.length + old.length > 0 ? exit.changes : exit.ok;
    };
    const { row, result } = await workOn(member, { invocation, command: 'drift', run, view, signal: never });
    const drift = (result as ClusterDrift | undefined) ?? notSeen(row, last);
    looks.set(member.name, { row, drift, next, isOurs });
  };
  // Nothing has to be finished: the first Ctrl-C ends fleet.
  const stopListening = listenForInterrupts();
  const limit = pLimit(oneWave.atOnce);
  const names = chosen.map(({ name }) => name);
  await withView(view, console, names, () => limit.map(chosen, lookAtOne)).finally(stopListening);

  const looked = names.flatMap((name) => looks.get(name) ?? []);
  const hasOurs = looked.some(({ isOurs }) => isOurs === true);
  if (!hasOurs && looked.some(({ isOurs }) => isOurs === false)) refuse();
  const there = new Set(all.map(({ name }) => name));
  const left = isSure ? [...known.keys()].filter((name) => !there.has(name)) : [];
  const drifts = looked.map(({ drift }) => drift);
  showDrift(invocation, drifts, {
    json: () => ({ clusters: looked.map(({ row, drift }) => ({ ...row, result: drift })), left }),
    line: () => driftLineOfAll(drifts, left),
    text: () => driftsView(drifts, left, console.outPalette),
  });
  const clusters = [...new Set([...known.keys(), ...names])].flatMap((name) =>
    left.includes(name) ? [] : (looks.get(name)?.next ?? known.get(name) ?? []),
  );
  // After the result: if fleet is killed in between, the same drift is told again, and none is lost.
  await writeReport(path, { salt: report.salt, clusters });
  return driftCode(drifts, left.length > 0);
}

interface Looked {
  readonly row: ClusterRow;
  readonly drift: ClusterDrift;
  readonly next: LastLook | undefined;
  /** False if the report has another cluster of the same name; `undefined` if it has none, or if nothing is known of this one. */
  readonly isOurs: boolean | undefined;
}

const never = new AbortController().signal;

/** The inventories as they are named from here, so that two folders have two reports. */
function placesOf(inventories: readonly string[]): string {
  return inventories.map((path) => relative('.', resolve(path)) || '.').join(' ');
}

/** Nothing is known of a cluster whose inventory has an error. */
function notSeen({ name, fault }: ClusterRow, last: LastLook | undefined): ClusterDrift {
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
