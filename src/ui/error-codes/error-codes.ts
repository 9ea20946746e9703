import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { packageRoot } from '../../core/package-root.ts';
import { type ErrorUse, usesIn } from './uses-in-source.ts';
import { writtenTexts } from './written-texts.ts';

export interface ErrorCode {
  readonly code: string;
  /** One sentence, for codes whose messages do not explain themselves. */
  readonly meaning?: string;
  /** With `…` for values. */
  readonly messages: readonly string[];
  readonly fixes: readonly string[];
}

const mostTexts = 4;

/**
 * Every code of an error or a warning, sorted, for `fleet explain` and docs/reference/errors.md. It is read from the sources; the build
 * inlines the result.
 */
export const errorCodes: readonly ErrorCode[] = readCodes(join(packageRoot(), 'src'));

function readCodes(src: string): ErrorCode[] {
  const uses = readdirSync(src, { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.ts') && !path.includes('error-codes'))
    .sort()
    .flatMap((path) => usesIn(readFileSync(join(src, path), 'utf8')));
  const codes = new Set([...uses.map(({ code }) => code), ...Object.keys(writtenTexts)]);
  return [...codes].sort().map((code) =>
    described(
      code,
      uses.filter((use) => use.code === code),
    ),
  );
}

function described(code: string, uses: readonly ErrorUse[]): ErrorCode {
  const { message: meaning, fix } = writtenTexts[code] ?? {};
  const textsOf = (part: 'message' | 'fix'): string[] =>
    [...new Set(uses.flatMap((use) => use[part] ?? []))]
      .filter((text) => /[a-z]{2}/.test(text))
      .slice(0, mostTexts);
  const fixes = textsOf('fix');
  return {
    code,
    ...(meaning === undefined ? {} : { meaning }),
    messages: textsOf('message'),
    fixes: fixes.length > 0 || fix === undefined ? fixes : [fix],
  };
}
