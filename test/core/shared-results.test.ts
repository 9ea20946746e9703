import { expect, test } from 'vitest';
import { orElse } from '../../src/core/or-else.ts';
import { Secret } from '../../src/core/secrets/secret.ts';
import { derivedFrom, SharedResults, type Sharing } from '../../src/core/shared-results.ts';
import { noteFloat } from '../../src/core/whole-float.ts';

/** The results for the subjects, and how many of them were computed. */
function shared<Subject extends object>(
  subjects: readonly Subject[],
  compute: (subject: Subject) => unknown,
  sharing: Sharing = {},
) {
  const results = new SharedResults<Subject, { value: unknown }>(sharing);
  const all = subjects.map((subject) => results.of(subject, (one) => ({ value: compute(one) })));
  return { values: all.map(({ value }) => value), computed: new Set(all).size };
}

test('subjects share a result if they differ only in what was not read', () => {
  const hosts = ['s1', 'a1', 's2', 'a2', 's1'].map((name) => Object.freeze({ name, roles: [name[0]] }));
  expect(shared(hosts, (host) => (host.roles[0] === 's' ? host.name : 'agent'))).toEqual({
    values: ['s1', 'agent', 's2', 'agent', 's1'],
    computed: 3,
  });
});

test('the methods of a part are called again, with the same arguments', () => {
  const hosts = [22, 22, 23].map((port, id) => ({ vars: new Map(Object.entries({ port, id })) }));
  expect(shared(hosts, ({ vars }) => vars instanceof Map && vars.get('port'), { parts: ['vars'] })).toEqual({
    values: [22, 22, 23],
    computed: 2,
  });
});

test('of a derived object only what is read counts', () => {
  const nodeOf = ({ name }: { name: string }) => ({ name, role: name[0] });
  const hosts = [{ name: 'a1' }, { name: 'a2' }, { name: 's1' }];
  expect(shared(hosts, (host) => derivedFrom(host, nodeOf).role)).toEqual({
    values: ['a', 'a', 's'],
    computed: 2,
  });
});

test('an object that cannot be derived is an error, even if nothing is read from it', () => {
  const parse = ({ text }: { text: string }) => JSON.parse(text);
  expect(() => shared([{ text: '{}' }, { text: '{' }], (host) => void derivedFrom(host, parse))).toThrow(
    SyntaxError,
  );
});

const withFloat = [1];
noteFloat(withFloat, 0);

test.each([
  ['types', 1, '1'],
  ['secrets', [new Secret('one')], [new Secret('two')]],
  ['orders of keys', { a: 1, b: 2 }, { b: 2, a: 1 }],
  ['lengths', [1], [1, 2]],
  ['forms of a number', [1], withFloat],
])('tells two %s apart', (_what, one, other) => {
  expect(shared([{ value: one }, { value: other }], ({ value }) => value).computed).toBe(2);
});

test.each<[string, (subject: object) => unknown]>([
  ['a spread', (subject) => ({ ...subject })],
  ['in', (subject) => 'b' in subject],
  ['hasOwn', (subject) => Object.hasOwn(subject, 'b')],
])('notices what %s reads', (_how, compute) => {
  const subjects = [{ a: 1 }, { a: 2 }, { a: 1, b: 1 }];
  expect(shared(subjects, compute).values).toEqual(subjects.map(compute));
});

test('a result that follows from a caught error is not shared', () => {
  const hosts = ['{', '1', '{'].map((text) => ({ read: () => JSON.parse(text) }));
  expect(shared(hosts, (host) => orElse(() => host.read(), 'none')).values).toEqual(['none', 1, 'none']);
});

test('nor is one with other inputs', () => {
  let draws = 0;
  expect(shared([{}, {}], () => ++draws, { otherInputs: () => draws }).values).toEqual([1, 2]);
});

test('only the first results are kept', () => {
  const ids = [...Array(100).keys(), 0, 99];
  expect(
    shared(
      ids.map((id) => ({ id })),
      ({ id }) => id,
    ),
  ).toEqual({ values: ids, computed: 101 });
});
