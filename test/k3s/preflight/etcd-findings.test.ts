import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { Secret } from '../../../src/core/secrets/secret.ts';
import { raw } from '../../../src/core/shell.ts';
import { movedMember } from '../../../src/k3s/facts/etcd-members.ts';
import { etcdDataCheck, etcdSpaceCheck, movedServerCheck } from '../../../src/k3s/preflight/etcd-findings.ts';
import { runIn } from '../../ansible/steps/here.ts';
import { member, running } from '../rules/seen-of.ts';
import { findingsOf } from './checked-host.ts';

const record = (name: string, address: string): string =>
  `\0\x01{"id":75,"peerURLs":["https://${address}:2380"],"name":"${name}-b2eb37ab"}\0`;

/** Asks a host with the address 127.0.0.1 whose etcd has this database. */
function askedOf(database: string, { name = 'server-3-b2eb37ab', files = [] as string[] } = {}) {
  const data = mkdtempSync(join(tmpdir(), 'data-'));
  const etcd = join(data, 'server/db/etcd');
  mkdirSync(join(etcd, 'member/snap'), { recursive: true });
  writeFileSync(join(etcd, 'member/snap/db'), database, 'latin1');
  for (const file of [['name', name] as const, ...files.map((one) => [one, ''] as const)])
    writeFileSync(join(etcd, file[0]), file[1]);
  const fact = movedMember(data);
  // This machine may run a kubelet of its own.
  const script = fact.sh.text.replace('/proc/net/tcp6 /proc/net/tcp', '/dev/null');
  return fact.parse(
    runIn(
      'dash',
      raw(
        `curl() { return 7; }; ip() { echo "1: lo inet 127.0.0.1/8 scope"; echo "2: eth0 inet6 fd00::7/64 scope"; }\n${script}`,
      ),
    ),
  );
}

describe('an etcd member', () => {
  it.each<[string, string, object | undefined]>([
    ['at an address that the host has lost', record('server-3', '10.0.0.4'), { from: '10.0.0.4' }],
    ['at its address', record('server-3', '127.0.0.1'), undefined],
    ['at its IPv6 address', record('server-3', '[fd00::7]'), undefined],
    ['at another IPv6 address', record('server-3', '[fd00::8]'), { from: 'fd00::8' }],
    [
      'whose address was updated: etcd keeps the old record for a while',
      `${record('server-3', '10.0.0.4')}${record('server-3', '127.0.0.1')}`,
      undefined,
    ],
    ['that is another one', record('server-1', '10.0.0.2'), undefined],
    [
      'whose address another member has, without a byte between their records',
      `${record('server-3', '10.0.0.4')}${record('server-1', '127.0.0.1')}`.replaceAll(/[^ -~]/g, ''),
      { from: '10.0.0.4' },
    ],
    ['that was removed', `${record('server-3', '10.0.0.4')}0000004bremoved`, undefined],
    ['of an empty database', '', undefined],
  ])('%s', (_what, database, moved) => {
    expect(askedOf(database)).toEqual(moved);
  });

  it('that was removed from the cluster has no address to lose', () => {
    expect(askedOf(record('server-3', '10.0.0.4'), { files: ['tombstone'] })).toBeUndefined();
  });
});

const full = { fault: 'full', quotaBytes: 1000, sizeBytes: 1100 };
const quota = (bytes: number) => ({ server_config_yaml: `etcd-arg: [quota-backend-bytes=${bytes}]` });

it.each<[string, object, Record<string, unknown>, RegExp]>([
  ['a healthy member', {}, {}, /^$/],
  ['a new address', { moved: { from: '10.0.9.1' } }, {}, /^error .*10\.0\.9\.1.*`fleet recover`/],
  ['forgotten writes', { etcd: { fault: 'behind' } }, {}, /^error its disk was put back.*`fleet recover`/],
  [
    'an old token',
    { memberData: { ...member, token: new Secret('old') } },
    {},
    /^error its disk was put back/,
  ],
  ['an alarm', { etcd: full }, quota(1000), /^error .*NOSPACE.*quota-backend-bytes=2200/],
  ['a quota that is still too low', { etcd: full }, quota(1100), /^error /],
  ['a higher quota', { etcd: full }, quota(2200), /^warning .*NOSPACE.*fleet up will fix/],
])('the finding for %s', async (_what, answers, vars, expected) => {
  const healthy = { service: running, memberData: member, oldTokens: [{ token: new Secret('old') }] };
  const hosts = [
    { name: 's1', answers: { memberData: member, ...answers } },
    { name: 's2', answers: healthy },
  ];
  const found = await findingsOf([movedServerCheck, etcdDataCheck, etcdSpaceCheck], hosts, vars);
  expect(found.map(({ severity, evidence, fix }) => `${severity} ${evidence} ${fix}`).join()).toMatch(
    expected,
  );
});
