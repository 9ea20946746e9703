import { readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { errorCodes } from '../../src/cli/error-catalogue.ts';
import { type Declaration, type ErrorCode, wordedForLibrary } from '../../src/core/declare-error.ts';

const src = join(import.meta.dirname, '../../src');
const sources = readdirSync(src, { recursive: true, encoding: 'utf8' }).filter((path) =>
  path.endsWith('.ts'),
);
const isDeclarations = (path: string): boolean => basename(path) === 'error-codes.ts';
const textOf = (path: string): string => readFileSync(join(src, path), 'utf8');

const declarations = (
  await Promise.all(
    sources.filter(isDeclarations).map(async (path) =>
      Object.entries<Declaration<string, never>>(await import(join(src, path))).map(
        ([name, declaration]) => ({
          path,
          name,
          declaration,
        }),
      ),
    ),
  )
).flat();

const namesOf = (some: typeof declarations): string[] => some.map(({ path, name }) => `${path}: ${name}`);

describe('the files error-codes.ts', () => {
  test('export only declarations, and all of them', () => {
    expect(namesOf(declarations.filter(({ declaration }) => declaration.code === undefined))).toEqual([]);
    const hidden = /^const \w+ = (?:declareError|\w+\.variant)\(/m;
    expect(sources.filter((path) => hidden.test(textOf(path)))).toEqual([]);
  });

  test('declare each code once', () => {
    const codes = declarations.flatMap(({ declaration }) => (declaration.isVariant ? [] : declaration.code));
    expect(codes.filter((code, index) => codes.indexOf(code) !== index)).toEqual([]);
  });

  test('declare nothing that is unused', () => {
    const words = new Set(
      sources.flatMap((path) => (isDeclarations(path) ? [] : (textOf(path).match(/\w+/g) ?? []))),
    );
    expect(namesOf(declarations.filter(({ name }) => !words.has(name)))).toEqual([]);
  });

  test('explain each code in a sentence, and say what to do', () => {
    const incomplete = declarations.filter(
      ({ declaration: { isVariant, explanation, advice, example } }) =>
        !isVariant && (!/^\S.*\.$/.test(explanation) || (example().fix ?? advice) === undefined),
    );
    expect(namesOf(incomplete)).toEqual([]);
  });

  test('are all in the catalogue', () => {
    const listed = [...textOf('cli/error-catalogue.ts').matchAll(/^import \* as \w+ from '(.+)'/gm)];
    expect(listed.map(([, path = '']) => join('cli', path)).sort()).toEqual(
      sources.filter(isDeclarations).sort(),
    );
    expect(errorCodes.length).toBeGreaterThan(450);
  });

  test('make every error: no other file writes a code with a message', () => {
    const adHoc =
      /\bcode: '[A-Z][A-Z0-9_]+',\s*(?:message|fix)\b|\brefuse\([^;]*?,\s*'[A-Z]+_[A-Z_]+',?\s*\)|\bdeclareError\(|\.variant\(/;
    const others = sources.filter((path) => !isDeclarations(path) && path !== 'core/declare-error.ts');
    expect(others.filter((path) => adHoc.test(textOf(path)))).toEqual([]);
  });

  test('are the only codes that compile', () => {
    const known: ErrorCode = 'HOST_UNREACHABLE';
    // @ts-expect-error
    const unknown: ErrorCode = 'HOST_UNREACHBLE';
    expect(errorCodes.map(({ code }) => code).filter((code) => code === known || code === unknown)).toEqual([
      known,
    ]);
  });

  test('tell users of the library of options, not of flags', () => {
    const commandLineOnly =
      /^(?:cli|ui|try|queue|gitops|validate|clusters|airgap|k3s\/(?:adhoc|lifecycle|rotation))\//;
    const withOption =
      /--(?:tolerate-down|force-bootstrap|prune|now|allow-removed-apis|accept-unavailable|(?:allow|refuse)-older-commit|to|upgrade-path|gone|s3|token|cluster|limit|extra-vars|wait|yes|confirm|vault-id|vault-password-file|ask-vault-pass)(?![\w-])/;
    const withFlag = declarations.filter(({ path, declaration }) => {
      const { message, fix } = wordedForLibrary(declaration.example());
      return !commandLineOnly.test(path) && withOption.test(`${message} ${fix}`);
    });
    expect(namesOf(withFlag)).toEqual([]);
  });
});
