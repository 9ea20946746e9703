import { rebootStep } from '../ansible/steps/reboot.ts';
import { groupBy } from '../core/grouping.ts';
import { allHosts, hostsInWords } from '../core/host-names.ts';
import { capitalized, nameList, oneLine } from '../core/wording.ts';
import { listed } from '../core/words.ts';
import { dangersOfPlan, groupDangers, type ShownDanger } from '../engine/approval/danger-groups.ts';
import type { StampedEvent } from '../engine/event.ts';
import { problemIn, type ShownProblem } from '../engine/events/event-error.ts';
import { countPlan, type PlanCounts, stagesIn } from '../engine/events/plan-counts.ts';
import { stepNamed } from '../k3s/all-steps/step-library.ts';
import { k3sFirstNodeStep } from '../k3s/node/node-name-steps.ts';
import { journalFolder } from '../k3s/operation/journals.ts';
import { lostSnapshotsSubject } from '../k3s/removal/lost-snapshots.ts';
import { k3sUnmanagedNodesStep } from '../k3s/removal/unmanaged-nodes.ts';
import type { StampedEventOf } from './renderer.ts';
import { imperativeOf } from './task-words.ts';
import { shownValues, type ValueRow, valueRows } from './value-groups.ts';
import { valueLines } from './value-lines.ts';

/** A short plan for the person who approves it, rendered as text or Markdown. All strings are plain single lines. */
export interface PlanSummary {
  /** Destructive and disruptive changes, with all their hosts. */
  readonly dangers: readonly ShownDanger[];
  /** The changes, grouped by similar hosts. */
  readonly work: readonly PlanLine[];
  /** Tasks that are known only after apply, unmanaged nodes, and the files on the control node. */
  readonly remarks: readonly string[];
  readonly errors: readonly ShownProblem[];
  /** On a terminal, these were already printed during planning. */
  readonly warnings: readonly ShownProblem[];
  readonly counts: PlanCounts;
}

export interface PlanLine {
  readonly text: string;
  /** Detail lines below `text`. */
  readonly more: readonly string[];
  readonly values: readonly ValueRow[];
}

/** A line with the `sequence` of its event, which gives the order of the run. */
type PlacedLine = PlanLine & { readonly at: number };

type TaskEnd = StampedEventOf<'task-finished'>;
type Waves = StampedEventOf<'waves-planned'>;
type PlannedWave = Waves['waves'][number];

export function summarizePlan(events: readonly StampedEvent[]): PlanSummary {
  const ends = events.filter((event) => event.kind === 'task-finished');
  // A play plans its waves again when something changes; the last plan holds.
  const rollouts = groupBy(
    events.filter((event) => event.kind === 'waves-planned'),
    ({ play }) => play,
  ).flatMap((all) => all.at(-1) ?? []);
  const waves = rollouts.flatMap((rollout) => rollout.waves);
  const rolled = new Set(waves.flatMap(({ hosts }) => hosts));
  const installed = new Set(waves.filter(({ installs }) => installs).flatMap(({ hosts }) => hosts));
  const changes = ends.filter(({ status }) => status === 'would-change' || status === 'changed');
  // A rollback replaces the binaries before its waves, which only start k3s.
  const isBesideWaves = ({ step, play }: TaskEnd): boolean =>
    stepNamed(step)?.k3s?.report?.errorsFrom === 'version' &&
    !rollouts.some((rollout) => rollout.play === play) &&
    waves.every(({ installs, versions = [] }) => !installs && versions.length === 0);
  const isCovered = (end: TaskEnd): boolean =>
    end.summary?.minor === true ||
    (rolled.has(end.host) && isPartOfWave(end) && !isBesideWaves(end)) ||
    (installed.has(end.host) && isPartOfInstallation(end));
  const reported = changes.filter((end) => !isCovered(end) && end.allDanger !== true);
  const expected = reported.filter((end) => end.knownAfterApply === true && hasValues(end));
  const undecided = reported.filter((end) => end.knownAfterApply === true && !hasValues(end));
  const decided = reported.filter(({ knownAfterApply }) => knownAfterApply !== true);
  // The files of a node are written before its wave restarts k3s.
  const endOf = ({ play, sequence }: Waves): number =>
    ends.findLast((end) => end.play === play)?.sequence ?? sequence;
  // The line for a wave already implies the built-in k3s steps on its hosts.
  const unmentioned = undecided.filter(
    ({ step, host }) => !(rolled.has(host) && stepNamed(step)?.k3s !== undefined),
  );
  return {
    dangers: [...groupDangers(dangersOfPlan(events)), ...rollouts.flatMap(leftOutOf)],
    work: [
      ...stagesIn(events).map(({ text }, at) => ({
        text: `${capitalized(oneLine(text))}.`,
        more: [],
        values: [],
        at,
      })),
      ...sentences(decided.filter(({ summary }) => summary !== undefined)),
      ...sentences(expected, ' (known after apply)'),
      ...changeLines(decided.filter(({ summary }) => summary === undefined)),
      ...rollouts.flatMap((rollout) =>
        rolloutLines(rollout).map((line) => ({ ...line, at: endOf(rollout) })),
      ),
    ]
      .sort((a, b) => a.at - b.at)
      .map(({ at: _at, ...line }) => line),
    remarks: [
      ...rollouts.flatMap(forecastLines),
      ...(unmentioned.length === 0
        ? []
        : [`Decided only after these changes: ${undecidedText(unmentioned)}.`]),
      ...rollouts.flatMap(({ strangers }) =>
        strangers.length === 0 ||
        changes.some(({ step }) =>
          [k3sUnmanagedNodesStep, k3sFirstNodeStep].some((one) => one === stepNamed(step)),
        )
          ? []
          : [`Not in the inventory, and left alone: ${allHosts(strangers)}.`],
      ),
      ...(changes.some(losesSnapshots)
        ? ['To keep a snapshot, download it first: fleet snapshot get NAME']
        : []),
      ...localFileLines(
        changes,
        events.some(({ kind }) => kind === 'run-started'),
      ),
    ],
    errors: events.flatMap((event) => problemIn(event) ?? []),
    warnings: events.filter((event) => event.kind === 'warning'),
    counts: countPlan(events),
  };
}

function hasValues(end: TaskEnd): boolean {
  return shownValues(end).some((diff) => valueLines(diff).length > 0);
}

function losesSnapshots({ dangers = [] }: TaskEnd): boolean {
  return dangers.some(({ subject }) => subject?.type === lostSnapshotsSubject);
}

/** Longer lists end with the number of the other files. */
const MAX_LOCAL_FILES = 12;

/** @param isRun whether the events are those of a run, whose apply writes a journal */
function localFileLines(changes: readonly TaskEnd[], isRun: boolean): readonly string[] {
  const filesOf = (ends: readonly TaskEnd[]): readonly string[] => [
    ...new Set(ends.flatMap(({ localFiles = [] }) => localFiles.map(oneLine))),
  ];
  const certain = filesOf(changes.filter(({ knownAfterApply }) => knownAfterApply !== true));
  const possible = filesOf(changes).filter((path) => !certain.includes(path));
  const parts = [
    ...(certain.length === 0 ? [] : [nameList(certain, MAX_LOCAL_FILES)]),
    ...(isRun && changes.length > 0 ? [`a journal in ${journalFolder}`] : []),
    ...(possible.length === 0 ? [] : [`if needed, ${nameList(possible, MAX_LOCAL_FILES)}`]),
  ];
  return parts.length === 0 ? [] : [`Write on the control node: ${parts.join('; ')}.`];
}

function forecastLines({ moved, interrupted, mayBeInterrupted }: Waves): readonly string[] {
  const linesOf = (fate: string, all: Waves['interrupted'] = []): readonly string[] =>
    groupBy(all, ({ because }) => because).map(
      (same) => `${fate}, because ${same[0].because}: ${same.map(({ workload }) => workload).join(', ')}.`,
    );
  return [
    ...(moved === undefined ? [] : [`Moved, with the new pod ready first: ${moved.join(', ')}.`]),
    ...linesOf('Interrupted', interrupted),
    ...linesOf('May be interrupted', mayBeInterrupted),
  ].map(oneLine);
}

/** The line of a wave names its reboot too. */
function isPartOfWave(end: TaskEnd): boolean {
  const step = stepNamed(end.step);
  return step === rebootStep || step?.k3s?.report?.partOf === 'wave';
}

/** On a node that runs, the same task is the cause of a restart, and has a line. */
function isPartOfInstallation(end: TaskEnd): boolean {
  const { partOf, isAlwaysPlanned } = stepNamed(end.step)?.k3s?.report ?? {};
  return partOf === 'installation' && isAlwaysPlanned !== true && !hasValues(end);
}

function leftOutOf({ leftOut }: Waves): readonly ShownDanger[] {
  return groupBy(leftOut, ({ because }) => because).map((group) => ({
    kind: 'leaves out',
    text: `Leave out ${allHosts(group.map(({ host }) => host))}: ${oneLine(group[0].because)}`,
  }));
}

/** `v1.35.2+k3s1 → v1.36.3+k3s1` for each version that a plan replaces. */
export function versionChanges(events: readonly StampedEvent[]): readonly string[] {
  const waves = events.findLast((event) => event.kind === 'waves-planned')?.waves ?? [];
  return [
    ...new Set(waves.flatMap(({ versions = [] }) => versions.map(({ from, to }) => `${from} → ${to}`))),
  ];
}

/** The summary lines of waves that change the k3s version. */
export function versionLines(events: readonly StampedEvent[]): readonly string[] {
  const planned = events.findLast((event) => event.kind === 'waves-planned');
  if (planned === undefined) return [];
  const waves = planned.waves.filter(({ wave }) => wave === 'upgrade' || wave === 'downgrade');
  return rolloutLines({ ...planned, waves }).map(({ text }) => text);
}

const testPodNotice = 'each node must start a test pod, which is deleted again';

/** One sentence for all waves that do the same: `Install k3s on server-1, then on 12 agents, 3 at a time`. */
function rolloutLines({ play, waves }: Waves): readonly PlanLine[] {
  return groupBy(waves, ({ what, wave }) => what ?? wave).map((same) => {
    const [{ what = play }] = same;
    const parts = groupBy(same, ({ role = '' }) => role).map((part) => wavesInWords(part));
    const notices = new Set(
      same.flatMap(({ interrupts = [], dangers }) => (dangers === undefined ? interrupts : [])),
    );
    return {
      text: `${capitalized(oneLine(what))} on ${parts.join(', then on ')}.`,
      more: [...notices, ...(same.some(({ startsTestPod }) => startsTestPod) ? [testPodNotice] : [])].map(
        (notice) => `${capitalized(oneLine(notice))}.`,
      ),
      values: [],
    };
  });
}

function wavesInWords(waves: readonly [PlannedWave, ...PlannedWave[]]): string {
  const hosts = waves.flatMap((wave) => wave.hosts);
  const named = hostsInWords(hosts, waves[0].role);
  const batches = waves.flatMap((wave) => wave.parts ?? [wave.hosts]);
  const size = Math.max(...batches.map((batch) => batch.length));
  if (hosts.length === 1) return named;
  if (batches.length === 1) return `${named} at the same time`;
  return `${named}, ${size === 1 ? 'one' : size} at a time`;
}

/** One sentence for each change of a built-in task, with all its hosts: `Enable IP forwarding on server-1 and agent-1.` */
function sentences(ends: readonly TaskEnd[], remark = ''): readonly PlacedLine[] {
  return groupBy(ends, imperativeOf).map((same) => ({
    text: `${capitalized(withHosts(imperativeOf(same[0]), same))}${remark}.`,
    more: [],
    values: valueRows(same),
    at: same[0].sequence,
  }));
}

/** `uncordon the node` becomes `uncordon a and b`; other phrases end with `on a and b`. */
function withHosts(phrase: string, ends: readonly [TaskEnd, ...TaskEnd[]]): string {
  const [{ summary }] = ends;
  if (summary?.hostless === true) return phrase;
  const hosts = hostsInWords([...new Set(ends.map(({ host }) => host))]);
  const around = summary?.aroundHosts;
  return around === undefined ? `${phrase} on ${hosts}` : oneLine(`${around.verb} ${hosts} ${around.rest}`);
}

/** With more changes than this, only the task names are shown. */
const MOST_REASONS = 6;
/** Further tasks are only named, also if they have values. */
const MAX_TASKS_WITH_VALUES = 12;
/** The limit for distinct reasons shown for one task, across its hosts and loop items. */
const MAX_REASONS_PER_TASK = 2;
/** In characters. A longer reason is a list, such as that of all paths of k3s. */
const LONGEST_REASON = 160;

/** One line per task that has only a name, grouped by similar hosts. Commands are always shown in full, because their task names may be misleading. */
function changeLines(ends: readonly TaskEnd[]): readonly PlacedLine[] {
  const tasks = groupBy(ends, ({ play, task }) => JSON.stringify([play, task])).map((same) => ({
    title: oneLine(same[0].task),
    at: same[0].sequence,
    hosts: [...new Set(same.map(({ host }) => host))],
    isCommand: runsCommand(same[0]),
    values: valueRows(same),
    reasons: [...new Set(same.map((end) => shortened(oneLine(reasonOf(end)))))],
  }));
  const withValues = tasks.filter(({ values }) => values.length > 0).slice(0, MAX_TASKS_WITH_VALUES);
  const showsReason = (task: (typeof tasks)[number]): boolean =>
    task.isCommand || tasks.length <= MOST_REASONS || withValues.includes(task);
  const detailed = tasks.filter(showsReason).map(({ title, hosts, reasons, values, at }) => {
    const reason = reasons.length <= MAX_REASONS_PER_TASK ? `: ${reasons.join('; ')}` : '.';
    return { text: `${title} on ${hostsInWords(hosts)}${reason}`, more: [], values, at };
  });
  const named = groupBy(
    tasks.filter((task) => !showsReason(task)),
    ({ hosts }) => JSON.stringify(hosts.toSorted()),
  ).map((alike) => ({
    text: `Change ${hostsInWords(alike[0].hosts)}: ${listed(alike.map(({ title }) => title))}.`,
    more: [],
    values: [],
    at: alike[0].at,
  }));
  return [...named, ...detailed];
}

/** A command always runs, so its command line is more useful than the reason. */
function reasonOf(end: TaskEnd): string {
  const { because, actions = [] } = end;
  return runsCommand(end) && actions.length > 0 ? actions.join('; ') : because;
}

function runsCommand({ step }: TaskEnd): boolean {
  return stepNamed(step)?.module?.runsCommand === true;
}

function shortened(reason: string): string {
  return reason.length <= LONGEST_REASON
    ? reason
    : `${reason.slice(0, LONGEST_REASON).replace(/[^\s,;]*$/, '')}…`;
}

function undecidedText(ends: readonly TaskEnd[]): string {
  const titleOf = ({ task, summary }: TaskEnd): string => imperativeOf({ task, summary });
  const tasks = groupBy(ends, titleOf);
  if (tasks.length > MOST_REASONS) return nameList(tasks.map(([first]) => titleOf(first)));
  return tasks.map((same) => withHosts(titleOf(same[0]), same)).join('; ');
}
