import { formatDuration } from '../../core/duration-text.ts';
import { count, nameList, oneLine } from '../../core/wording.ts';
import { listed } from '../../core/words.ts';
import { type DangerKind, dangerSubject, type KnownDanger } from '../../engine/danger.ts';
import type { RollbackRecord } from '../facts/cluster-record.ts';
import { timeText } from '../history/history.ts';
import { machinesOf, type Observation } from '../restore/observation.ts';
import type { SnapshotContent } from '../snapshots/rules/snapshot-content.ts';

/** The `!` lines that a rollback adds to those of its restore. */

function loss(kind: DangerKind, topic: string, what: string): KnownDanger {
  return { kind, subject: dangerSubject('rollback', topic), what, cluster: true };
}

const volumesStay = loss(
  'downgrades',
  'volumes',
  'run the old objects on the present data of their volumes: volumes do not go back',
);

function credentialsReturn(rotated: readonly string[]): KnownDanger {
  const credentials = listed([...rotated, 'Secrets', 'ServiceAccounts', 'role bindings']);
  return loss(
    'downgrades',
    'credentials',
    `make credentials work again that were changed or revoked since: ${credentials}`,
  );
}

export function lossesWithExternalDatabase({ to }: RollbackRecord): readonly KnownDanger[] {
  return [
    loss(
      'removes',
      'data',
      `wait until you have restored a backup of the external database from the time of ${to}: all later changes are lost`,
    ),
    volumesStay,
    credentialsReturn([]),
  ];
}

interface SnapshotFacts extends Pick<SnapshotContent, 'version' | 'nodes'> {
  readonly savedAt: Date | undefined;
  readonly hasOtherToken: boolean;
  /** Whether the present state is, or was, saved as a snapshot. */
  readonly isPresentSaved: boolean;
}

const rotations: Readonly<Record<string, string>> = {
  'rotate ca': 'the old CAs with their kubeconfigs',
  'rotate encryption-keys': 'the old encryption keys',
};

const dayMs = 86_400_000;

export function lossesWithSnapshot(
  cluster: Pick<Observation, 'servers' | 'agents' | 'history'>,
  { version, nodes: saved, savedAt, hasOtherToken, isPresentSaved }: SnapshotFacts,
  departed: readonly string[],
  now: Date,
): readonly KnownDanger[] {
  const ageMs = now.getTime() - (savedAt?.getTime() ?? 0);
  const age = ageMs < 2 * dayMs ? formatDuration(ageMs) : count(Math.floor(ageMs / dayMs), 'day');
  const time =
    savedAt === undefined ? 'at an unknown time' : `${age} ago, at ${timeText(savedAt.toISOString())}`;
  const joined =
    saved.length === 0
      ? []
      : machinesOf(cluster)
          .filter(({ node }) => !saved.includes(node))
          .map(({ host }) => host);
  const rotated = cluster.history.flatMap(({ command, startedAt }) =>
    Date.parse(startedAt) > (savedAt?.getTime() ?? 0) ? (rotations[command] ?? []) : [],
  );
  return [
    loss(
      'removes',
      'data',
      `go back to the objects that ${version?.text ?? 'an unknown version'} saved ${time}`,
    ),
    ...(isPresentSaved
      ? []
      : [
          loss(
            'removes',
            'unsaved',
            'save no snapshot of the present state, because no API answers or the disk is too full: its datastore is only kept aside',
          ),
        ]),
    volumesStay,
    credentialsReturn([...(hasOtherToken ? ['the old cluster token'] : []), ...new Set(rotated)]),
    ...(joined.length === 0
      ? []
      : [
          loss(
            'removes',
            'joined',
            `register the nodes again that have joined since the snapshot: ${nameList(joined, 20)}`,
          ),
        ]),
    ...(departed.length === 0
      ? []
      : [
          loss(
            'removes',
            'departed',
            `delete the Nodes that have left the cluster, if the snapshot has them: ${oneLine(nameList(departed, 20))}`,
          ),
        ]),
  ];
}
