import type { Batch } from '../clusters/order.ts';
import type { Waves } from '../clusters/waves-file.ts';
import { formatDeadline } from '../core/duration-text.ts';
import { count, nameList, oneLine } from '../core/wording.ts';

/** The rollout order, shown in a plan and before the confirmation prompt. */
export function wavesText(batches: readonly Batch[], { atOnce, stopAfter, waves }: Waves): string {
  const clusters = batches.reduce((sum, batch) => sum + batch.clusters.length, 0);
  const rules = [`${atOnce} at a time`, ...(stopAfter === undefined ? [] : [stopText(stopAfter)])];
  const head = `${count(clusters, 'cluster')}, ${rules.join('; ')}`;
  if (waves.length === 1 && batches.every(({ pause }) => pause === undefined)) return head;
  return [
    `${head}:`,
    ...batches.map(({ name, clusters: members, pause, stopAfter: inWave }, index) => {
      const isLast = index === batches.length - 1;
      const wait = pause && [
        ...(pause.asks ? ['asks'] : []),
        ...(pause.durationMs === undefined ? [] : [`waits ${formatDeadline(pause.durationMs)}`]),
      ];
      return [
        `  ${oneLine(name)}: ${nameList(members.map((member) => oneLine(member.name)))}`,
        ...(inWave === undefined ? [] : [stopText(String(inWave))]),
        ...(wait === undefined || isLast ? [] : [`then ${wait.join(', or ')}`]),
      ].join('; ');
    }),
  ].join('\n');
}

function stopText(limit: string): string {
  return `stops at ${limit.endsWith('%') ? `${limit} failed clusters` : count(Number(limit), 'failed cluster')}`;
}
