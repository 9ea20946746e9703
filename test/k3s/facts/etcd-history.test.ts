import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import type { Fact } from '../../../src/engine/fact.ts';
import { etcdUse } from '../../../src/k3s/facts/etcd-history.ts';
import { etcdVoters } from '../../../src/k3s/facts/etcd-members.ts';
import { emptyFolder } from '../../cli/run-fleet.ts';

function asked<Value>(fact: Fact<Value>): Value {
  return fact.parse({
    stdout: execFileSync('sh', ['-c', fact.sh.text], { encoding: 'utf8' }),
    stderr: '',
    code: 0,
  });
}

interface Found {
  readonly state?: string;
  readonly database?: string;
  readonly static?: boolean;
}

/** The data folder of a server whose etcd has started; without `state`, only the name of its member exists. */
function dataFolder({ state, database = '', static: hasStatic = false }: Found): string {
  const folder = emptyFolder();
  const etcd = join(folder, 'server', 'db', 'etcd');
  mkdirSync(etcd, { recursive: true });
  writeFileSync(join(etcd, 'name'), 's1-b2eb37ab');
  if (hasStatic) mkdirSync(join(folder, 'server', 'static'));
  if (state === undefined) return folder;
  for (const name of ['wal', 'snap']) mkdirSync(join(etcd, 'member', name), { recursive: true });
  writeFileSync(join(etcd, 'config'), `heartbeat-interval: 500\ninitial-cluster-state: ${state}\n`);
  writeFileSync(join(etcd, 'member', 'snap', 'db'), database);
  return folder;
}

const saved = 'key\0\n\x17/bootstrap/0123456789ab\x10\x02';

it.each<[string, Found, string]>([
  ['a server whose first start ended before etcd began', {}, 'none'],
  ['one whose API server refused a flag', { state: 'new', database: 'members\0' }, 'empty'],
  ['one that has saved its authorities', { state: 'new', database: saved }, 'used'],
  ['one that was joining: the others have the data', { state: 'existing' }, 'used'],
  ['one whose API has run is not searched', { state: 'new', static: true }, 'used'],
])('%s', (_what, found, use) => {
  expect(asked(etcdUse(dataFolder(found)))).toBe(use);
});

it('the members that ever voted, from a binary file; learners never did', () => {
  const database = [
    'members\0\x0168ab2be31294b35d{"id":7542170255231333213,"peerURLs":["https://10.0.0.1:2380"],"name":"s-1-b2eb37ab"}',
    '68ab2be31294b35d{"id":7542170255231333213,"peerURLs":["https://10.0.0.1:2380"],"name":"s-1-b2eb37ab","clientURLs":["https://10.0.0.1:2379"]}',
    '{"id":2,"peerURLs":["https://10.0.0.2:2380"],"isLearner":true,"name":"s-2-00000000"}',
    '{"id":3,"peerURLs":["https://10.0.0.3:2380"],"isLearner":true}\0{"id":3,"peerURLs":["https://10.0.0.3:2380"],"name":"s-3-00000000"}',
    '{"id":4,"name":"no-member-00000000"}\xff',
  ].join('\0\n\x02');
  expect(asked(etcdVoters(dataFolder({ state: 'new', database })))).toEqual(['s-1', 's-3']);
  expect(asked(etcdVoters('/nonexistent'))).toEqual([]);
});
