import { visible } from '../core/terminal-text.ts';
import { oneLine } from '../core/wording.ts';

/** GitHub's limit for a comment is in characters. It is applied to bytes, so that it holds however a server counts. */
export const MOST_BYTES = 65_536;

/**
 * Untrusted text as a part of a line: it is neither markup nor HTML, and it mentions and links nobody. Servers look for mentions after
 * they have removed backslashes and entities, so a space without width separates what would be one.
 */
export function asText(text: string): string {
  return escaped(oneLine(text));
}

function escaped(text: string): string {
  return (
    withoutMentions(text)
      .replace(/[\\`*_{}[\]()#!|~^$]/g, '\\$&')
      // Only at the start would these begin a list, a line or a heading.
      .replace(/^(\d*)([-+=.)])/, '$1\\$2')
      .replace(/[&<>"]/g, (character) => `&#${character.charCodeAt(0)};`)
      .replaceAll(APART, '&#8203;')
  );
}

/** Advice of fleet: commands between backticks can be copied as they are. */
export function asAdvice(text: string): string {
  return oneLine(text)
    .split(/(`[^`]+`)/)
    .map((part) => (/^`[^`]+`$/.test(part) ? part : escaped(part)))
    .join('');
}

/** The same between HTML tags, where Markdown does not apply. */
export function asHtml(text: string): string {
  return withoutMentions(oneLine(text))
    .replace(/[&<>"'`*_[\]\\|]/g, (character) => `&#${character.charCodeAt(0)};`)
    .replaceAll(APART, '&#8203;');
}

const APART = '\u200b';

/** Separates `@name`, `#12`, `!12`, `GH-12`, `:smile:`, addresses, and what else GitHub, GitLab and Gitea link. */
function withoutMentions(text: string): string {
  return text
    .replaceAll(APART, '')
    .replace(/([@#!$~%&^])(?=[\w"/[])/g, `$1${APART}`)
    .replace(/:(?=\/\/|[\w+-]+:)/g, `:${APART}`)
    .replace(/\b(GH-)(?=\d)/gi, `$1${APART}`)
    .replace(/\b(www)(?=\.)/gi, `$1${APART}`);
}

/** Text of several lines as it is. Its fence is longer than any in the text. */
export function fenced(text: string, language = ''): string {
  const runs = text.match(/`{3,}/g) ?? [];
  const fence = '`'.repeat(Math.max(3, ...runs.map((run) => run.length + 1)));
  return `${fence}${language}\n${visible(text).replace(/\n$/, '')}\n${fence}`;
}

/** @param title as HTML */
export function folded(title: string, content: string): string {
  return `<details><summary>${title}</summary>\n\n${content}\n\n</details>`;
}

/** @param cells as Markdown */
export function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const row = (cells: readonly string[]): string => `| ${cells.join(' | ')} |`;
  return [row(head), row(head.map(() => '---')), ...rows.map(row)].join('\n');
}

export function bytesOf(text: string): number {
  return Buffer.byteLength(text);
}
