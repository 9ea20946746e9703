import { visible } from './terminal-text.ts';

/** `1 host`, `3 hosts`. */
export function count(amount: number, noun: string): string {
  return `${amount} ${noun}${amount === 1 ? '' : 's'}`;
}

/** All names, or the first ones and the number of the others. */
export function nameList(names: readonly string[], most = 6): string {
  if (names.length <= most) return names.join(', ');
  return `${names.slice(0, most - 1).join(', ')} and ${names.length - most + 1} more`;
}

/** Untrusted text on one line, so that a line end in it cannot fake a line of fleet's output. */
export function oneLine(text: string): string {
  return visible(text)
    .trim()
    .replace(/[\t ]*\n[\t\n ]*/g, ' ⏎ ')
    .replaceAll('\t', ' ');
}

/** Puts `margin` before every line that is not empty. */
export function indent(text: string, margin: string): string {
  return text
    .replace(/\n$/, '')
    .split('\n')
    .map((line) => (line === '' ? line : margin + line))
    .join('\n');
}

/** The name of a task, with its loop item. */
export function taskTitle(task: { readonly task: string; readonly item?: string }): string {
  return oneLine(task.item === undefined ? task.task : `${task.task} (${task.item})`);
}

/** Bytes in a suitable unit: `68.0 MB`. */
export function formatBytes(bytes: number): string {
  const units = ['B', 'kB', 'MB', 'GB', 'TB'];
  let value = bytes;
  let unit = 0;
  while (value >= 1000 && unit < units.length - 1) {
    value /= 1000;
    unit += 1;
  }
  return `${unit === 0 || value >= 100 ? Math.round(value) : value.toFixed(1)} ${units[unit]}`;
}

export function capitalized(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

/** The limit for lists of pods and addresses; further lines are only counted. */
export const maxLines = 10;

/** The first lines, and how many others there are. */
export function atMost(lines: readonly string[], noun: string): readonly string[] {
  const rest = lines.length - maxLines;
  return rest <= 0
    ? lines
    : [...lines.slice(0, maxLines), `and ${rest} more ${noun}${rest === 1 ? '' : 's'}`];
}
