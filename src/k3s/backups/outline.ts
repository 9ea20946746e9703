import { argumentsOf } from '../../ansible/steps/arguments.ts';
import { formatBytes, nameList } from '../../core/wording.ts';
import { dangerSubject, type KnownDanger } from '../../engine/danger.ts';
import type { Host } from '../../engine/fleet.ts';
import { hostless } from '../../engine/phrase.ts';
import { change } from '../../engine/step.ts';
import { timeText } from '../history/history.ts';
import { k3sStep } from '../node-view/k3s-step.ts';
import type { OperationContext } from '../operation/context.ts';
import type { LoadedCluster } from '../operation/loaded-cluster.ts';
import { type ApprovalOptions, confirmByNameAndApply, type RunOutcome } from '../operation/run.ts';
import { prepareStep } from '../operation/single-step.ts';
import { claimText } from '../volumes/rules/move.ts';
import type { Backup } from './folder.ts';
import { bytesOf, filesOfVolume } from './format.ts';
import type { Need } from './needs.ts';

/** The one plan of a restore. Its runs cannot be planned before the first has brought the cluster back. */
export interface Outline {
  /** Reachable. Unless the cluster is lost, its API answers. */
  readonly server: Host;
  /** Set if the cluster is lost. */
  readonly snapshotOf: Backup | undefined;
  /** An interrupted run has left a restore or a binding open. */
  readonly finishes: boolean;
  readonly lostNodes: readonly string[];
  readonly joining: readonly string[];
  /** Only with an external database. The empty `hosts` join first if no API answers; the `survivors` need their address. */
  readonly newServers?: { readonly hosts: readonly string[]; readonly survivors: readonly string[] };
  readonly needs: readonly Need[];
}

interface Line {
  readonly text: string;
  readonly danger?: KnownDanger['kind'];
}

export function linesOfOutline({
  server,
  snapshotOf,
  finishes,
  lostNodes,
  joining,
  newServers,
  needs,
}: Outline): readonly Line[] {
  const from = ({ createdAt }: Backup): string => `the backup of ${timeText(createdAt)}`;
  const ofVolumes = needs.flatMap((need): Line | [] => {
    const [claim, host] = [claimText(need.volume), need.on?.host.name];
    if (need.next === 'bind') return { text: `bind ${claim} to ${host}, which has its directory` };
    if (need.next !== 'restore') return [];
    const { backup, saved } = need.copy;
    const place = host ?? `another node than ${need.volume.node}`;
    const text = `restore ${claim} on ${place} from ${from(backup)} (${formatBytes(bytesOf(filesOfVolume(saved)))})`;
    return need.setsAside
      ? { text: `${text}: its pods restart, and its present content is set aside`, danger: 'interrupts' }
      : { text };
  });
  return [
    ...(snapshotOf === undefined
      ? []
      : [
          {
            text: `reset the cluster to ${from(snapshotOf)} of ${snapshotOf.cluster.name}, on ${server.name}: all later changes of its objects are lost`,
            danger: 'removes',
          } as const,
        ]),
    ...(finishes ? [{ text: 'finish the interrupted restore' }] : []),
    ...lostNodes.map(
      (node): Line => ({ text: `delete the Node ${node}, whose machine is lost`, danger: 'removes' }),
    ),
    ...(joining.length === 0 ? [] : [{ text: `join ${nameList(joining, 12)}` }]),
    ...(newServers?.survivors.length
      ? [{ text: `run fleet up on ${nameList(newServers.survivors, 12)}, for the address of the servers` }]
      : []),
    ...ofVolumes,
  ];
}

/** Shows the plan, and has it confirmed with the name of the cluster. It changes nothing. */
export async function confirmOutline(
  loaded: LoadedCluster,
  server: Host,
  lines: readonly Line[],
  options: ApprovalOptions,
  context: OperationContext,
): Promise<RunOutcome> {
  const runs = await Promise.all(
    lines.map(({ text, danger }) => {
      const step = k3sStep({
        name: 'k3s_backup_restore',
        nodeEffect: 'live',
        summary: 'A part of the restore of a backup.',
        does: hostless(text),
        args: argumentsOf([], {}),
        examples: ['- k3s_backup_restore:\n'],
        look: () => ({}),
        plan: () =>
          change('a backup is restored', [{ kind: 'pause', durationMs: 0 }], {
            imperative: true,
            dangers: danger && [
              { kind: danger, subject: dangerSubject('backup-restore', text), what: text, cluster: true },
            ],
          }),
      });
      const task = {
        command: 'backup restore',
        name: text,
        step,
        args: {},
        hosts: [server],
        cluster: loaded.cluster(),
      };
      return prepareStep(loaded, task, {}, context);
    }),
  );
  const run = { ...(runs[0] as (typeof runs)[number]), plays: runs.flatMap(({ plays }) => plays) };
  const texts = {
    summary: 'fleet backup restore changes a cluster and its volumes',
    question: 'This restores the backup as planned above.',
  };
  return confirmByNameAndApply(
    { ...run, shownName: loaded.shownName, isOutline: true },
    texts,
    options,
    context,
  );
}
