import { stripVTControlCharacters } from 'node:util';

/**
 * Text that must stay on one line. Half of a pasted command is another command, such as one without its --kubeconfig, so a command
 * reaches to the end of its sentence.
 */
const unbreakable =
  /`[^`]*`\S*|(?:kubectl|helm|ssh|ssh-keygen|ssh-copy-id|curl|journalctl|systemctl|sudo|docker|chmod|git) (?:(?![.,;] ).)*\S*|fleet [a-z]+(?: [a-z]+)?(?: -\S+(?: (?!-)\S+)?)+|\S+/g;

/** Breaks long lines between words, for a terminal of this width. Tables and quoted output stay as they are. */
export function wrapProse(text: string, columns: number | undefined): string {
  if (columns === undefined || columns < 20) return text;
  return text
    .split('\n')
    .map((line) => (widthOf(line) <= columns ? line : wrapLine(line, columns)))
    .join('\n');
}

function wrapLine(line: string, columns: number): string {
  const plain = stripVTControlCharacters(line);
  if (/\S {2,}\S|^\s*\|/.test(plain)) return line;
  const [lead = ''] = /^ *(?:fix: |[-+~!] )?/.exec(plain) ?? [];
  const margin = ' '.repeat(lead === '' ? 4 : lead.length);
  const [first = '', ...words] = line.match(unbreakable) ?? [];
  const lines: string[] = [];
  let current = `${/^ */.exec(line)?.[0] ?? ''}${first}`;
  for (const word of words) {
    const isLabel = lines.length === 0 && widthOf(current) < lead.length;
    if (isLabel || widthOf(`${current} ${word}`) <= columns) current += ` ${word}`;
    else {
      lines.push(current);
      current = `${margin}${word}`;
    }
  }
  return [...lines, current].join('\n');
}

function widthOf(text: string): number {
  return stripVTControlCharacters(text).length;
}
