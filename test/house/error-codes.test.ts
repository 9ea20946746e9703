import { readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { type Declaration, wordedForLibrary } from '../../src/core/declare-error.ts';

const src = join(import.meta.dirname, '../../src');
const sources = readdirSync(src, { recursive: true, encoding: 'utf8' }).filter((path) =>
  path.endsWith('.ts'),
);
const isDeclarations = (path: string): boolean =>
  basename(path) === 'error-codes.ts' && !path.startsWith('ui/error-codes/');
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

  test('explain each code in a sentence, and give an example with a fix', () => {
    const incomplete = declarations.filter(({ declaration }) => {
      const { message, fix } = declaration.example();
      const isWhole =
        message !== '' &&
        !/undefined\b(?! variable)|\[object/.test(
          declaration.code === 'INTERNAL' || declaration.code.includes('UNDEFINED')
            ? ''
            : `${message} ${fix ?? ''}`,
        );
      return (
        !isWhole ||
        (!declaration.isVariant && (fix === undefined || !/^\S.*\.$/.test(declaration.explanation)))
      );
    });
    expect(namesOf(incomplete)).toEqual([]);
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
