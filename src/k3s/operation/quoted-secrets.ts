import type { ErrorCode } from '../../core/declare-error.ts';
import type { Problem } from '../../core/errors.ts';
import { orElse } from '../../core/or-else.ts';
import { readRegularFile, textOfFile, userFile } from '../../core/readable.ts';
import type { Redactor } from '../../core/secrets/secret.ts';
import { isSecretName, MASK, secretSpans } from '../../core/secrets/secret-places.ts';
import { shortenedProblem } from '../../core/shortened.ts';
import { originOf } from '../../engine/event.ts';

/** Syntax errors, which quote the file. All others come later, and quote variables without their secrets. */
const quoting: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'CONFIG_YAML',
  'INI_COMMENT_IN_VALUE',
  'INI_QUOTES',
  'INI_SECTION',
  'INI_VARIABLE',
  'PLAYBOOK_YAML',
  'YAML_DUPLICATE_KEY',
  'YAML_EMPTY_BLOCK',
  'YAML_SEVERAL_DOCUMENTS',
  'YAML_SYNTAX',
  'YAML_VALUE',
]);

/**
 * Masks the secrets that a syntax error quotes. A password with an unclosed quote, a space or a brace ends up in the message before
 * the redactor knows it, so the source line is used to recognize it.
 */
function withoutQuotedSecrets(problem: Problem): Problem {
  const { code, message, where } = problem;
  if (where?.line === undefined || !quoting.has(code)) return problem;
  const [before, secret] = secretIn(where.file, where.line);
  if (before === undefined || secret === undefined) return problem;
  const isInside = where.column !== undefined && where.column > before.length;
  let isQuoted = !isInside;
  const hides = (quoted: string): boolean => {
    // An alias (`*name`) is quoted as its anchor.
    const part = quoted.replace(/^[&*]/, '');
    if (part === '' || !secret.includes(part) || isNameIn(secret, part)) return false;
    // A host or variable before the secret may have the same name. The first quoted string is the one at the error position.
    if (before.includes(part) && isQuoted) return false;
    isQuoted = true;
    return true;
  };
  const shown = message
    .replace(`${before}${secret}`.trim(), () => `${before.trimStart()}${MASK}`)
    .replace(/"((?:[^"\\]|\\.)*)"/g, (quoted, part: string) => (hides(part) ? `"${MASK}"` : quoted))
    .replace(/(?<=\s)\S+$/, (word) => (!/^[\w-]+$/.test(word) && hides(word) ? MASK : word));
  return { ...problem, message: shown };
}

/** Whether a word is the name of another value on the same line. */
function isNameIn(line: string, word: string): boolean {
  return (
    /^[\w.-]+$/.test(word) && new RegExp(`(?<![\\w.-])${word.replaceAll('.', '\\.')}["']?\\s*[:=]`).test(line)
  );
}

/** How much is searched before and after the start of the line: the search parses YAML, which is slow for a huge file. */
const CONTEXT_CHARACTERS = 20_000;

/** A line of a file, split where its first secret begins. All of the rest may be secret. */
function secretIn(file: string, line: number): readonly [before: string, secret: string] | readonly [] {
  const whole = orElse(() => textOfFile(readRegularFile(file, userFile), file), undefined);
  if (whole === undefined) return [];
  const offset = whole.split('\n', line - 1).reduce((sum, one) => sum + one.length + 1, 0);
  const begin = offset > CONTEXT_CHARACTERS ? whole.indexOf('\n', offset - CONTEXT_CHARACTERS) + 1 : 0;
  const text = whole.slice(begin, offset + CONTEXT_CHARACTERS);
  const start = offset - begin;
  const [row = ''] = text.slice(start).split('\n', 1);
  const span = secretSpans(text).find(([from, to]) => to > start && from < start + row.length);
  // `ansible_password hunter2`, without the "=".
  const named = Array.from(row.matchAll(/([\w.-]+)[ \t]+(?=\S)/g)).find(([, name = '']) =>
    isSecretName(name),
  );
  if (span === undefined && named === undefined) return [];
  const at =
    span === undefined ? (named?.index ?? 0) + (named?.[0].length ?? 0) : Math.max(0, span[0] - start);
  const secret = row.slice(at).trim();
  return secret === '' ? [] : [row.slice(0, at), secret];
}

/** An error or warning with all secrets masked that these redactors know, or that it quotes from a file; then shortened. */
export function maskProblem(problem: Problem, ...redactors: readonly Redactor[]): Problem {
  return shortenedProblem(
    redactors.reduce(
      (masked, redactor) => redactor.maskDeep(masked, originOf),
      withoutQuotedSecrets(problem),
    ),
  );
}
