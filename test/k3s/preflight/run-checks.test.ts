import { expect, expectTypeOf, test } from 'vitest';
import { type NodeSpace, nodeSpace } from '../../../src/k3s/facts/space.ts';
import {
  byHost,
  byRank,
  type Check,
  type CheckList,
  defineCheck,
} from '../../../src/k3s/preflight/define-check.ts';
import { error, warning } from '../../../src/k3s/preflight/finding.ts';
import { queriesOf } from '../../../src/k3s/preflight/run-checks.ts';
import { findingsOf } from './checked-host.ts';

const texts = { seen: 'Seen.', why: 'Why.', fix: 'Fix.' };
const hosts = [{ name: 's1', answers: { service: { state: 'active' } } }, { name: 'a1' }];

const failing = (name: string, onRunningNode: Check['onRunningNode'], rank = 0): Check =>
  defineCheck({
    name,
    ...texts,
    onRunningNode,
    judge: ({ host }) => [{ ...error(host, 'it fails', 'Fix it.'), rank }],
  });

const summary = async (list: CheckList) =>
  (await findingsOf(list, hosts)).map(({ severity, host, check }) => `${severity} ${host} ${check}`);

test('the check declares the severity of its errors on a running node, wherever it is listed', async () => {
  const [lenient, strict] = [failing('lenient', 'warning'), failing('strict', 'error')];
  const ofLenient = ['warning s1 lenient', 'error a1 lenient'];
  const ofStrict = ['error s1 strict', 'error a1 strict'];
  expect(await summary([lenient, strict])).toEqual([...ofLenient, ...ofStrict]);
  expect(await summary([strict, lenient])).toEqual([...ofStrict, ...ofLenient]);
});

test('a situation has the name of its check and its own severity, and a warning never becomes an error', async () => {
  const situation = failing('one', 'warning').situation({
    onRunningNode: 'error',
    judgeAll: () => [error('s1', 'it fails', 'Fix it.'), warning('s1', 'it is odd', 'Look.')],
  });
  expect(await summary(situation)).toEqual(['error s1 one', 'warning s1 one']);
});

test('findings are ordered by check, unless the list says by host or by rank', async () => {
  const [one, two] = [failing('one', 'error', 2), failing('two', 'error', 1)];
  const order = async (list: CheckList) => (await summary(list)).join().replaceAll('error ', '');
  expect(await order([one, two])).toBe('s1 one,a1 one,s1 two,a1 two');
  expect(await order(byHost(one, two))).toBe('s1 one,s1 two,a1 one,a1 two');
  expect(await order(byHost(byRank(one, two)))).toBe('s1 two,s1 one,a1 two,a1 one');
});

test('a finding names its explanation, and has no rank', async () => {
  expect(await findingsOf(failing('one', 'error'), [{ name: 's1' }])).toEqual([
    {
      severity: 'error',
      check: 'one',
      host: 's1',
      evidence: 'it fails',
      fix: 'Fix it. More: fleet explain one.',
      docs: 'docs/reference/preflight.md#one',
    },
  ]);
});

const querying = (path: string): Check =>
  defineCheck({
    name: 'space',
    ...texts,
    onRunningNode: 'error',
    queries: { free: ({ settings }) => nodeSpace(`${settings.k3sServerLocation}${path}`) },
    judge(host) {
      expectTypeOf(host.free).toEqualTypeOf<NodeSpace | undefined>();
      expectTypeOf(host).not.toHaveProperty('listeners');
      return [warning(host.host, `${host.free} KiB are free`, 'Look.')];
    },
  });

test('a judgement gets the results of its own queries', async () => {
  const found = await findingsOf(querying('/a'), [{ name: 's1', answers: { free: 7 } }]);
  expect(found).toMatchObject([{ evidence: '7 KiB are free' }]);
});

test('checks may share a query, but not give its name to another one', () => {
  const check = querying('/a');
  expect(queriesOf([check, check]).size).toBe(queriesOf([]).size + 1);
  expect(() => queriesOf([check, querying('/b')])).toThrow('the check space reuses the name free');
});
