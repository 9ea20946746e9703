import { expect, test } from 'vitest';
import { variablesPage } from '../../scripts/reference/variables-page.ts';
import { invalidValueReason } from '../../src/k3s/inventory/variable-check.ts';
import { allVariables } from '../../src/k3s/inventory/variables.ts';

/** The column "Value", by variable. */
const types = new Map(
  [...variablesPage().matchAll(/^\| `(\w+)` \| (.*?) \|/gm)].map(([, name = '', type = '']) => [name, type]),
);

/** A value for each term of that column. */
const samples: Readonly<Record<string, unknown>> = {
  text: 'word',
  'YAML text': 'key: value',
  'whole number': 22,
  seconds: 30,
  'a time such as 5m': '5m',
  percentage: '25%',
  true: true,
  false: false,
  list: ['a=b'],
  'list of text': ['a=b'],
  'list of mappings': [{ name: 'shop' }],
  names: ['shop'],
  mapping: { a: 'b' },
};

function valuesOf(type: string): readonly unknown[] {
  const terms = type.replace(/^one of /, '').split(/,? or |, /);
  return terms.map((term) => samples[term] ?? (type.startsWith('one of ') ? term : undefined));
}

const accepts = (name: string, value: unknown): boolean =>
  value !== undefined && invalidValueReason(name, value) === undefined;

test('validation accepts every kind of value that the page names', () => {
  expect([...types.keys()].sort()).toEqual(
    allVariables()
      .map(({ name }) => name)
      .sort(),
  );
  expect([...types].filter(([name, type]) => !valuesOf(type).every((value) => accepts(name, value)))).toEqual(
    [],
  );
});

test.each([
  ['25%', /percentage/],
  ['5m', /a time/],
  ['accept-new', /accept-new/],
])('a variable that takes %s, but not any text, says so', (value, words) => {
  const rows = [...types].filter(([name]) => accepts(name, value) && !accepts(name, 'word'));
  expect(rows).not.toEqual([]);
  expect(rows.filter(([, type]) => !words.test(type))).toEqual([]);
});

test('the type of a variable covers its example and its default', () => {
  const wordsFor = (value: unknown): RegExp => {
    if (Array.isArray(value)) return /list/;
    if (typeof value === 'object') return /mapping/;
    if (typeof value === 'number') return /number|seconds/;
    if (typeof value === 'boolean' || value === 'yes' || value === 'off') return /true/;
    return String(value).endsWith('%')
      ? /percentage/
      : new RegExp(`^(YAML )?text|^one of .*${String(value).replace(/\W/g, '.')}`);
  };
  const uncovered = allVariables().filter((info) =>
    [info.example, info.default].some(
      (value) => value !== undefined && !wordsFor(value).test(types.get(info.name) ?? ''),
    ),
  );
  expect(uncovered.map(({ name }) => name)).toEqual([]);
});
