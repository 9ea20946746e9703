import { type Static, Type } from '@sinclair/typebox';
import { durationMs, errorSchema, event } from './event-parts.ts';

/**
 * The events of a command over several clusters (`--all`). Between `cluster-started` and `cluster-finished` come the events of its run,
 * each with the field `cluster`.
 */

const cluster = Type.String({ description: 'Name of the cluster.' });

/** The final states of a cluster in a command over several clusters. */
const clusterEnds = ['well', 'changed', 'postponed', 'failed'] as const;

export const clustersEventSchemas = [
  event('clusters-compared', 'The first event with `--since`: which clusters use files that have changed.', {
    commit: Type.String({ description: 'The commit, as `--since` names it.' }),
    touched: Type.Record(Type.String(), Type.String(), {
      description: 'The clusters that are planned, each with a changed file that it uses.',
    }),
    untouched: Type.Array(Type.String(), { description: 'The clusters that are left out.' }),
    gone: Type.Array(
      Type.Object({
        inventory: Type.String(),
        renamedTo: Type.Optional(Type.String({ description: 'Its new path, if only that has changed.' })),
      }),
      { description: 'Inventories that were deleted. Nothing is done to their clusters.' },
    ),
  }),
  event('clusters-started', 'A command over several clusters begins.', {
    command: Type.String({ description: 'The fleet command, without its arguments.' }),
    clusters: Type.Array(Type.String(), { description: 'Cluster names, in processing order.' }),
  }),
  event('cluster-started', 'Work on a cluster begins.', { cluster }),
  event('cluster-finished', 'Work on a cluster has ended, or it was left out.', {
    cluster,
    state: Type.Union(
      clusterEnds.map((state) => Type.Literal(state)),
      {
        description:
          '`changed`: in a plan and in `status`, something would change. `postponed`: its maintenance window is closed.',
      },
    ),
    inventory: Type.String({ description: 'Its inventory, as `-i` names it.' }),
    labels: Type.Record(Type.String(), Type.String()),
    versions: Type.Array(Type.String(), {
      description: 'The k3s versions that its nodes run, newest first.',
    }),
    nodes: Type.Optional(Type.Object({ ready: Type.Integer(), all: Type.Integer() })),
    drift: Type.Optional(Type.Integer({ description: 'How many steps `fleet up` would change.' })),
    error: Type.Optional(errorSchema),
    durationMs,
  }),
  event('clusters-paused', 'No further cluster is started until the pause ends.', {
    after: Type.String({ description: 'The clusters that the pause follows.' }),
    until: Type.Optional(
      Type.String({ format: 'date-time', description: 'Absent if the pause needs a confirmation.' }),
    ),
  }),
  event('clusters-stopping', 'No further cluster is started; those in progress are completed.', {
    rule: Type.Optional(
      Type.String({ description: 'The stop rule that was triggered. Absent after Ctrl-C.' }),
    ),
  }),
  event('clusters-finished', 'The last event of a command over several clusters.', {
    status: Type.Union(
      [Type.Literal('done'), Type.Literal('failed'), Type.Literal('stopped'), Type.Literal('interrupted')],
      {
        description:
          '`failed`: all were tried, and some failed. `stopped`: some were not started, because of the stop rule or a pause. `interrupted`: Ctrl-C.',
      },
    ),
    well: Type.Integer(),
    changed: Type.Integer(),
    postponed: Type.Integer(),
    failed: Type.Integer(),
    left: Type.Integer({ description: 'Number of clusters that were not started, or not finished.' }),
    durationMs,
  }),
] as const;

/** One event as emitted, before it is stamped. */
export type ClustersEvent = Static<(typeof clustersEventSchemas)[number]>;
