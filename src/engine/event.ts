import { type Static, type TObject, type TProperties, Type } from '@sinclair/typebox';
import type { Origin } from '../core/secrets/secret.ts';
import { changeSummarySchema } from './change-summary.ts';
import { clustersEventSchemas } from './clusters-event.ts';
import { dangerKinds } from './danger.ts';
import { durationMs, errorSchema, event, flag, host, names, position } from './event-parts.ts';

/**
 * The events of a run. Terminal, logs and journal show nothing else. Programs may rely on kinds, codes and data, but not on
 * wording. The schema is published as schemas/events.schema.json.
 */

const mode = Type.Union([Type.Literal('plan'), Type.Literal('apply')]);

const diff = Type.Object({
  subject: Type.String({ description: 'What is compared, e.g. a path.' }),
  before: Type.Optional(Type.String({ description: 'Absent if the subject did not exist.' })),
  after: Type.Optional(Type.String({ description: 'Absent if the subject is removed.' })),
});

const shortDiff = Type.Object({
  ...diff.properties,
  syntax: Type.Optional(
    Type.Union([Type.Literal('yaml'), Type.Literal('list'), Type.Literal('item')], {
      description: 'The sides are YAML mappings, lists with one item per line, or one item.',
    }),
  ),
});

const task = {
  play: Type.String({ description: 'Name of the play.' }),
  host,
  task: Type.String({ description: 'Name of the task, templated.' }),
  step: Type.String({ description: 'Name of the step it uses.' }),
  item: Type.Optional(Type.String({ description: 'Label of the loop item.' })),
};

const summary = Type.Optional(changeSummarySchema);

const dangers = Type.Optional(
  Type.Array(
    Type.Object({
      kind: Type.Union(dangerKinds.map((kind) => Type.Literal(kind))),
      subject: Type.Optional(
        Type.Object(
          { type: Type.String(), values: names },
          { description: 'What the danger affects. Approvals compare it and the kind; without it, `what`.' },
        ),
      ),
      what: Type.String(),
      plural: Type.Optional(
        Type.String({ description: 'Replaces `what` in a line that several hosts share.' }),
      ),
      undecided: flag('The task is known only after apply. This stands for all its dangers of this kind.'),
      cluster: flag('The danger affects the cluster, not only the host of the task.'),
    }),
    {
      description:
        'Deletions, interruptions, downgrades, opened firewalls and the creation of a new cluster: the plan lines marked with `!`.',
    },
  ),
);

const interruption = Type.Object({ workload: Type.String(), because: Type.String() });

const taskStatuses = ['unchanged', 'changed', 'would-change', 'skipped', 'failed', 'failed-ignored'] as const;
export type TaskStatus = (typeof taskStatuses)[number];

export const eventSchemas = [
  event('run-started', 'A run begins.', {
    run: Type.String({
      description: 'Identifier of the run, sortable by time. It ends with the cluster, if there is one.',
    }),
    invocation: Type.Optional(
      Type.String({
        description: 'With `--all`: an identifier that the runs of one command share, sortable by time.',
      }),
    ),
    command: Type.String({ description: 'The fleet command, without its arguments.' }),
    mode,
    sources: Type.Array(Type.String(), { description: 'The inventory as the user named it.' }),
    hosts: Type.Integer({ description: 'How many hosts the plays name.' }),
  }),
  event('host-connected', 'The run has a connection to a host. The runs of one command share a login.', {
    host,
    durationMs,
  }),
  event('host-lost', 'A connection broke; fleet tries to reconnect.', { host, reason: Type.String() }),
  event('look-finished', 'The initial facts were gathered, in one round trip per host.', {
    hosts: Type.Integer(),
    facts: Type.Integer(),
    durationMs,
  }),
  event('play-started', 'A play begins.', {
    play: Type.String(),
    hosts: names,
    mode,
  }),
  event('batch-started', 'The next hosts of a play with `serial` begin.', {
    play: Type.String(),
    hosts: names,
    number: position,
    of: position,
  }),
  event(
    'stages-planned',
    'The plan of a command that takes several runs. It comes before the first of them.',
    {
      stages: Type.Array(
        Type.Object({
          stage: Type.String({ description: 'The kind of stage: `reset`, `join`, `fill` …' }),
          host,
          text: Type.String(),
          dangers,
        }),
      ),
    },
  ),
  event(
    'waves-planned',
    'Which hosts of a play with `strategy: rolling` are next, and what is waited for between them.',
    {
      play: Type.String(),
      waves: Type.Array(
        Type.Object({
          number: position,
          wave: Type.String({
            description: 'The kind of wave: `bootstrap`, `join`, `restart`, `upgrade` …',
          }),
          hosts: names,
          because: Type.String(),
          awaits: Type.Array(Type.String(), {
            description: 'Conditions that must be met before the next wave.',
          }),
          disruption: Type.String({ description: 'Possible impact on users of the cluster.' }),
          what: Type.Optional(
            Type.String({
              description: 'The operation: `restart k3s`. Equal for waves with the same operation.',
            }),
          ),
          installs: flag('The wave installs k3s on new nodes.'),
          versions: Type.Optional(
            Type.Array(Type.Object({ from: Type.String(), to: Type.String() }), {
              description: 'The k3s versions that the wave replaces.',
            }),
          ),
          harmless: flag('Users of the cluster notice nothing.'),
          startsTestPod: flag('A test pod must start on each of its nodes, and is deleted again.'),
          role: Type.Optional(Type.String({ description: 'The role of its hosts: `server` or `agent`.' })),
          interrupts: Type.Optional(
            Type.String({
              description: 'Certain impact on users. Equal for waves with the same impact.',
            }),
          ),
          dangers,
          parts: Type.Optional(
            Type.Array(names, {
              description:
                'In a plan: the waves into which a run would split this one, so that every workload keeps a ready pod. It depends on where pods run now.',
            }),
          ),
        }),
        {
          description:
            'In order. The remaining waves are planned again after each wave; if they change, a new event follows.',
        },
      ),
      leftOut: Type.Array(Type.Object({ host, because: Type.String() }), {
        description: 'Hosts that are not changed.',
      }),
      strangers: Type.Array(Type.String(), {
        description: 'Nodes of the cluster that are not in the inventory. They are not touched.',
      }),
      moved: Type.Optional(
        Type.Array(Type.String(), {
          description: 'Workloads whose last ready pod is evicted only after its replacement is ready.',
        }),
      ),
      interrupted: Type.Optional(
        Type.Array(interruption, {
          description: 'Workloads that have no ready pod for a while, in whatever order the hosts change.',
        }),
      ),
      mayBeInterrupted: Type.Optional(
        Type.Array(interruption, {
          description: 'Workloads that k3s itself may interrupt, without any drain.',
        }),
      ),
    },
  ),
  event('wave-started', 'The next hosts of a play with `strategy: rolling` begin.', {
    play: Type.String(),
    wave: Type.String({ description: 'The kind of wave.' }),
    hosts: names,
    because: Type.String(),
    dangers,
    number: position,
    of: position,
  }),
  event('wave-waiting', 'A condition for the next wave is not met yet.', {
    play: Type.String(),
    number: Type.Integer({ minimum: 1, description: 'Number of the previous wave; 1 before the first.' }),
    host: Type.String({ description: 'The host that the condition is about.' }),
    what: Type.String({ description: 'The awaited condition.' }),
    reason: Type.String({ description: 'Why the condition is not met yet.' }),
    deadlineMs: Type.Number({ description: 'Timeout, counted from the start of the wait.' }),
  }),
  event('wave-paused', 'The rollout pauses after a wave, as `pause_after` says.', {
    play: Type.String(),
    number: Type.Integer({ minimum: 1, description: 'Number of the previous wave.' }),
    after: Type.String({ description: 'The hosts that the pause follows: `the servers`.' }),
    durationMs: Type.Optional(
      Type.Number({
        description: 'Milliseconds until the rollout continues by itself. Absent if it does not.',
      }),
    ),
  }),
  event('task-started', 'A task that changes something begins on a host.', {
    ...task,
    because: Type.String({ description: 'Why there is something to change.' }),
    summary,
    dangers,
  }),
  event('task-waiting', 'A task waits for something.', {
    ...task,
    what: Type.String({ description: 'The awaited condition.' }),
    reason: Type.String({ description: 'Why the condition is not met yet.' }),
    deadlineMs: Type.Number({ description: 'Timeout, counted from the start of the wait.' }),
    slow: flag('It waits only for its own script, which is slow.'),
  }),
  event(
    'wait-ended',
    'The wait that `task-waiting` or `wave-waiting` has reported is over, with any result.',
    {
      play: task.play,
      host,
      task: Type.Optional(task.task),
      step: Type.Optional(task.step),
      item: task.item,
      what: Type.Optional(Type.String({ description: 'Without `task`: the condition for the next wave.' })),
    },
  ),
  event('task-progress', 'Progress of a long task.', {
    ...task,
    text: Type.String(),
    done: Type.Optional(Type.Number()),
    total: Type.Optional(Type.Number()),
    unit: Type.Optional(Type.Literal('bytes')),
  }),
  event('task-finished', 'A task ended on a host or, in a plan, would end like this.', {
    ...task,
    status: Type.Union(taskStatuses.map((status) => Type.Literal(status))),
    because: Type.String(),
    summary,
    diff: Type.Optional(Type.Array(diff)),
    shortDiff: Type.Optional(
      Type.Array(shortDiff, {
        description:
          'In a plan: the values that the short plan shows instead of `diff`. With `knownAfterApply` they are the expected ones.',
      }),
    ),
    localFiles: Type.Optional(
      Type.Array(Type.String(), {
        description:
          'In a plan: the files that it writes on the control node, or the directory of downloads.',
      }),
    ),
    actions: Type.Optional(Type.Array(Type.String(), { description: 'The actions, in order.' })),
    dangers,
    deletesData: Type.Optional(
      Type.Array(Type.String(), {
        description: "The data of applications that it deletes. A run needs the cluster's name for that.",
      }),
    ),
    allDanger: flag('`dangers` covers all of the actions.'),
    knownAfterApply: Type.Optional(
      Type.Boolean({
        description: 'The result is only known once an earlier change has been made.',
      }),
    ),
    output: Type.Optional(
      Type.String({
        description: 'Output of a command. Long output is truncated, with a note.',
      }),
    ),
    digest: Type.Optional(
      Type.String({
        description:
          'Only if plans are compared: a digest of the change. It covers secrets without revealing them.',
      }),
    ),
    identity: Type.Optional(
      Type.String({ description: 'Like `digest`, but it stays the same if a danger is reworded.' }),
    ),
    writes: Type.Optional(
      Type.Array(Type.String(), {
        description: 'Only if plans are compared: the small files that it writes.',
      }),
    ),
    rescued: Type.Optional(
      Type.Boolean({ description: 'It failed inside of a block whose `rescue` runs next.' }),
    ),
    error: Type.Optional(errorSchema),
    durationMs: Type.Number({
      description:
        'Milliseconds that this task took, without the time that it waited for other tasks. Tasks that are sent together report their ends together, so `at` may be later than the end.',
    }),
  }),
  event('message', 'A message of a playbook (`debug`), or of an upload that takes another way.', {
    ...task,
    text: Type.String(),
  }),
  event('warning', 'A warning. The run continues.', {
    ...errorSchema.properties,
    dangers,
    leftOut: Type.Optional(
      Type.Object(errorSchema.properties, {
        description: 'The error of a host that the run continues without.',
      }),
    ),
  }),
  event('host-failed', 'A host leaves the run; no later task runs on it.', { host, error: errorSchema }),
  event('run-failed', 'An error that belongs to no single host.', { error: errorSchema }),
  event('interrupted', 'Ctrl-C: running actions are completed, and no new one is started.', {
    running: Type.Array(Type.String({ description: '`host: task`, still running.' })),
  }),
  event('run-finished', 'The last event of every run.', {
    status: Type.Union([
      Type.Literal('unchanged'),
      Type.Literal('changed'),
      Type.Literal('would-change'),
      Type.Literal('failed'),
      Type.Literal('interrupted'),
    ]),
    hosts: Type.Record(
      Type.String(),
      Type.Object({
        unchanged: Type.Integer(),
        changed: Type.Integer(),
        skipped: Type.Integer(),
        failed: Type.Integer(),
        ignored: Type.Integer(),
        roundTrips: Type.Integer({ description: 'Batches sent to the host after connecting.' }),
      }),
      { description: 'Task counts by status, for each host.' },
    ),
    durationMs,
  }),
] as const;

const stamp = {
  at: Type.String({ format: 'date-time', description: 'When it happened, UTC.' }),
  sequence: Type.Integer({ minimum: 1, description: 'Counts up by one within a run.' }),
};

const origins: Readonly<Record<Exclude<Origin, 'name'>, readonly string[]>> = {
  outside: ['output', 'before', 'after'],
  error: ['because', 'message', 'reason'],
  own: [
    'fix',
    'text',
    'what',
    'plural',
    'values',
    'item',
    'actions',
    'writes',
    'localFiles',
    'awaits',
    'running',
    'imperative',
    'past',
  ],
};

const originByField: ReadonlyMap<string, Origin> = new Map(
  Object.entries(origins).flatMap(([origin, fields]) =>
    fields.map((field) => [field, origin as Origin] as const),
  ),
);

/** The origin of a field's text, which decides how secrets are detected in it. Fields that are not listed hold names. */
export function originOf(field: string): Origin {
  return originByField.get(field) ?? 'name';
}

/** One event as emitted, before it is stamped. */
export type Event = Static<(typeof eventSchemas)[number]>;
export type EventKind = Event['kind'];
export type EventOf<Kind extends EventKind> = Extract<Event, { kind: Kind }>;
/** One event as written: a line of `--output json` and of the journal. */
export type StampedEvent = Event & { readonly at: string; readonly sequence: number };
export type EmitEvent = (event: Event) => void;

/** Runs in several clusters write to one output. */
const cluster = Type.Optional(Type.String({ description: 'With `--all`: the cluster that is worked on.' }));

/** The JSON Schema of one line of `--output json`. */
export function eventJsonSchema(): object {
  const line = ({ properties, description = '' }: TObject, more: TProperties = {}): TObject => ({
    ...Type.Object({ ...more, ...stamp, ...properties }, { description }),
  });
  return {
    $schema: 'http://json-schema.org/draft-07/schema#',
    title: 'fleet event',
    oneOf: [
      ...eventSchemas.map((schema) => line(schema, { cluster })),
      ...clustersEventSchemas.map((schema) => line(schema)),
    ],
  };
}
