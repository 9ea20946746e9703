import { type Static, Type } from '@sinclair/typebox';
import { isDict } from '../../core/dict.ts';
import { usageError } from '../../core/errors.ts';
import { version } from '../../core/fleet-version.ts';
import { orElse } from '../../core/or-else.ts';
import { readNamedFile } from '../../core/readable.ts';
import { quote } from '../../core/shell.ts';
import { jsonText } from '../../core/whole-number.ts';
import { writeWhole } from '../../engine/actions/save.ts';
import { eventSchemas, type StampedEvent } from '../../engine/event.ts';
import { schemaProblem } from '../../k3s/facts/schema-problem.ts';
import { inCurrentPlay } from '../moved-tasks.ts';
import { notASavedPlan, planDamaged, planOfOtherFormat, planTruncated } from './error-codes.ts';
import { migrateEvents } from './format-1.ts';

/** Incremented when older versions of fleet would misread the file. All earlier formats must stay readable. */
const FORMAT = 2;

const names = Type.Array(Type.String());

/** The plan of one cluster. The events hold its decisions and its wave order. */
export const clusterSchema = Type.Object({
  name: Type.String(),
  /** As `--output json` prints them, with digests. */
  events: Type.Array(Type.Object({ kind: Type.String(), at: Type.String(), sequence: Type.Integer() })),
  /** A digest that shows whether the token, the key of all digests, is the same. Empty if there was none: the digests then cover no secret. */
  tokenDigest: Type.String(),
  /** Digests of the host variables; only if some tasks are known only after apply. */
  variableDigests: Type.Optional(Type.Record(Type.String(), Type.String())),
});

const pauseSchema = Type.Object({ asks: Type.Boolean(), durationMs: Type.Optional(Type.Number()) });

/** The order in which several clusters are changed. */
const rolloutSchema = Type.Object({
  atOnce: Type.Integer(),
  stopAfter: Type.Optional(Type.String()),
  waves: Type.Integer(),
  batches: Type.Array(
    Type.Object({
      name: Type.String(),
      wave: Type.Integer(),
      pause: Type.Optional(pauseSchema),
      stopAfter: Type.Optional(Type.Number()),
      clusters: Type.Array(
        Type.Object({
          name: Type.String(),
          labels: Type.Record(Type.String(), Type.String()),
          inventory: Type.String(),
          cluster: Type.Optional(Type.String()),
        }),
      ),
    }),
  ),
});

const planSchema = Type.Object({
  format: Type.Union([Type.Literal(1), Type.Literal(FORMAT)]),
  /** The version of fleet that saved it. */
  fleet: Type.String(),
  /** UTC, in ISO 8601. */
  at: Type.String(),
  /** The flags of the plan, by key. For `-e`, only file paths and variable names are saved. */
  options: Type.Record(Type.String(), Type.Union([Type.String(), Type.Literal(true), names])),
  /** The salt of all digests in the plan. */
  salt: Type.String(),
  /** Only with --all. */
  rollout: Type.Optional(rolloutSchema),
  clusters: Type.Array(clusterSchema),
});

export type Rollout = Static<typeof rolloutSchema>;
export type PlanOptions = Static<typeof planSchema>['options'];

export interface PlannedCluster {
  readonly tokenDigest: string;
  readonly events: readonly StampedEvent[];
  readonly variableDigests?: Readonly<Record<string, string>>;
}

/** The file of `fleet plan --out`. */
export interface SavedPlan extends Omit<Static<typeof planSchema>, 'clusters'> {
  readonly clusters: readonly (PlannedCluster & { readonly name: string })[];
}

/** @throws FleetError FILE_UNWRITABLE */
export async function writePlan(
  path: string,
  plan: Pick<SavedPlan, 'options' | 'salt' | 'rollout' | 'clusters'>,
): Promise<void> {
  const whole: SavedPlan = { format: FORMAT, fleet: version, at: new Date().toISOString(), ...plan };
  await writeWhole(path, '0600', (file) => file.writeFile(`${jsonText(whole)}\n`));
}

/** @throws FleetError PLAN_UNREADABLE, PLAN_FORMAT or FILE_UNREADABLE */
export async function readPlan(path: string): Promise<SavedPlan> {
  const text = await readNamedFile(
    path,
    'Name a file that `fleet plan --out FILE` wrote. Hosts are chosen with --limit.',
  );
  const found = orElse((): unknown => JSON.parse(text), undefined);
  if (!isHeader(found)) {
    const isCut = text.startsWith('{"format":');
    throw usageError({ ...(isCut ? planTruncated : notASavedPlan)({ path }), where: { file: path } });
  }
  if (found.format !== 1 && found.format !== FORMAT)
    throw usageError({
      ...planOfOtherFormat({
        path,
        saved: { fleet: String(found.fleet), format: String(found.format) },
        known: { fleet: version, format: String(FORMAT) },
      }),
      where: { file: path },
    });
  const problem = schemaProblem(planSchema, found) ?? eventProblem(found as unknown as SavedPlan);
  if (problem !== undefined)
    throw usageError({ ...planDamaged({ path, reason: problem }), where: { file: path } });
  const plan = found as unknown as SavedPlan;
  const current = (events: readonly StampedEvent[]): readonly StampedEvent[] =>
    (plan.format === FORMAT ? events : migrateEvents(events)).map((event) =>
      event.kind === 'task-finished' ? inCurrentPlay(event) : event,
    );
  return { ...plan, clusters: plan.clusters.map((one) => ({ ...one, events: current(one.events) })) };
}

function isHeader(value: unknown): value is { readonly format: unknown; readonly fleet: unknown } {
  return isDict(value) && 'format' in value && 'fleet' in value;
}

/** Event schemas by kind. Unknown fields are allowed: later versions may add some without changing the format. */
const schemas = new Map<string, object>(
  eventSchemas.map((schema) => [schema.properties.kind.const, { ...schema, additionalProperties: true }]),
);

function eventProblem({ clusters }: SavedPlan): string | undefined {
  for (const { name, events } of clusters)
    for (const event of events) {
      const schema = schemas.get(event.kind);
      const problem =
        schema === undefined ? `unknown event kind ${event.kind}` : schemaProblem(schema, event);
      if (problem !== undefined) return `event ${event.sequence} of ${name}: ${problem}`;
    }
  return undefined;
}

/** The command that makes the plan again. */
export function planCommand({ options }: Pick<SavedPlan, 'options'>, path: string): string {
  const words = Object.entries(options).flatMap(([key, value]) => {
    if (value === true) return flagOf(key);
    const values = [value].flat();
    return values.map((one) => {
      const isName = key === 'extraVars' && !one.startsWith('@');
      return `${flagOf(key)} ${isName ? `${one}=…` : quote(one)}`;
    });
  });
  return ['fleet plan', ...words, '--out', quote(path)].join(' ');
}

export function flagOf(key: string): string {
  return `--${key.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
}
