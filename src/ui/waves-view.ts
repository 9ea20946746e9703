import { formatDeadline } from '../core/duration-text.ts';
import { indent, nameList, oneLine } from '../core/wording.ts';
import type { Palette } from './color.ts';
import type { StampedEventOf } from './renderer.ts';
import { alignColumns } from './table.ts';

/**
 * The order of a rolling play: each wave with its hosts, reason, expected disruption and the conditions for the next wave; then
 * the hosts that are left out.
 */
export function wavesView(event: StampedEventOf<'waves-planned'>, palette: Palette): string {
  const { bold, dim, yellow } = palette;
  const heads = alignColumns(
    event.waves.map(({ number, wave, hosts }) => [
      { text: `${number}.`, align: 'right' },
      { text: oneLine(wave), paint: 'bold' },
      { text: nameList(hosts.map(oneLine)), paint: 'cyan' },
    ]),
    palette,
  );
  const waves = event.waves.map(({ because, awaits, disruption, harmless, parts }, index) =>
    [
      heads[index],
      `    ${oneLine(because)}`,
      ...(harmless === true ? [] : [`    notice: ${oneLine(disruption)}`]),
      ...(parts === undefined
        ? []
        : [
            `    split to keep a ready pod of each workload: ${parts.map((part) => nameList(part.map(oneLine))).join('; then ')}`,
          ]),
      ...(awaits.length === 0 ? [] : [dim(`    then waits for: ${awaits.map(oneLine).join('; ')}`)]),
    ].join('\n'),
  );
  const leftOut = event.leftOut.map(
    ({ host, because }) => `${yellow('left out:')} ${oneLine(host)}: ${oneLine(because)}`,
  );
  const unmanaged =
    event.strangers.length === 0
      ? []
      : [
          `${yellow('not in the inventory:')} ${nameList(event.strangers.map(oneLine))}; not part of these waves`,
        ];
  const rows = [...waves, ...leftOut, ...unmanaged].map((row) => indent(row, '  '));
  return [`${bold('Order of work')} ${dim(`(${oneLine(event.play)})`)}`, ...rows].join('\n');
}

/** `paused after the servers: continues in 10m`. */
export function pausedLine({ after, durationMs }: StampedEventOf<'wave-paused'>): string {
  return `paused after ${oneLine(after)}${durationMs === undefined ? '' : `: continues in ${formatDeadline(durationMs)}`}`;
}
