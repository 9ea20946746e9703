import { visible } from '../core/terminal-text.ts';
import { oneLine } from '../core/wording.ts';

/** GitHub's limit for a comment is in characters. It is applied to bytes, so that it holds however a server counts. */
export const MOST_BYTES = 65_536;

/**
 * Escapes untrusted inline text so that it creates no markup, HTML, mentions or links. Code hosts detect mentions after removing
 * backslashes and entities, so a zero-width space breaks them up.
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
      .replaceAll(ZERO_WIDTH_SPACE, '&#8203;')
  );
}

/** Escapes a fix, but keeps commands in backticks intact so that they can be copied. */
export function asAdvice(text: string): string {
  return oneLine(text)
    .split(/(`[^`]+`)/)
    .map((part) => (/^`[^`]+`$/.test(part) ? part : escaped(part)))
    .join('');
}

/** Like `asText`, for use between HTML tags, where Markdown does not apply. */
export function asHtml(text: string): string {
  return withoutMentions(oneLine(text))
    .replace(/[&<>"'`*_[\]\\|]/g, (character) => `&#${character.charCodeAt(0)};`)
    .replaceAll(ZERO_WIDTH_SPACE, '&#8203;');
}

const ZERO_WIDTH_SPACE = '\u200b';

/** Breaks up `@name`, `#12`, `!12`, `GH-12`, `:smile:`, URLs and other patterns that GitHub, GitLab and Gitea autolink. */
function withoutMentions(text: string): string {
  return text
    .replaceAll(ZERO_WIDTH_SPACE, '')
    .replace(/([@#!$~%&^])(?=[\w"/[])/g, `$1${ZERO_WIDTH_SPACE}`)
    .replace(/:(?=\/\/|[\w+-]+:)/g, `:${ZERO_WIDTH_SPACE}`)
    .replace(/\b(GH-)(?=\d)/gi, `$1${ZERO_WIDTH_SPACE}`)
    .replace(/\b(www)(?=\.)/gi, `$1${ZERO_WIDTH_SPACE}`);
}

/** A code block whose fence is longer than any fence in the text. */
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
