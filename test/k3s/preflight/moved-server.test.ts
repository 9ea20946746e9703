import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { raw } from '../../../src/core/shell.ts';
import { movedMember } from '../../../src/k3s/preflight/facts/member-address.ts';
import { movedServerCheck } from '../../../src/k3s/preflight/moved-findings.ts';
import { runIn } from '../../ansible/steps/here.ts';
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
      raw(`ip() { echo "1: lo inet 127.0.0.1/8 scope"; echo "2: eth0 inet6 fd00::7/64 scope"; }\n${script}`),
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
    ['of an empty database', '', undefined],
  ])('%s', (_what, database, moved) => {
    expect(askedOf(database)).toEqual(moved);
  });

  it('that was removed from the cluster has no address to lose', () => {
    expect(askedOf(record('server-3', '10.0.0.4'), { files: ['tombstone'] })).toBeUndefined();
  });
});

describe('the way out', () => {
  const fixes = async (serverCount: number, moved: number) => {
    const servers = Array.from({ length: serverCount }, (_, index) => ({
      name: `server-${index + 1}`,
      vars: { ansible_host: `10.0.9.${index + 1}` },
      answers: { moved: index < moved ? { from: `10.0.0.${index + 1}` } : undefined },
    }));
    return (await findingsOf(movedServerCheck, servers)).map(({ fix }) => fix);
  };

  it.each<[number, number, RegExp]>([
    [3, 1, /on server-1 run `sudo touch \S+tombstone`, then run `fleet up`/],
    [5, 2, /on server-1 run `sudo touch \S+tombstone`, then run `fleet up`/],
    [3, 2, /^Without 2 of 3 servers etcd has no quorum.*10\.0\.0\.1 again/],
    [2, 1, /^Without 1 of 2 servers etcd has no quorum/],
    [
      1,
      1,
      /10\.0\.0\.1 again.*k3s server --cluster-reset --server=.*timeout 120 k3s server --disable-network-policy/,
    ],
  ])('of %i servers with %i that moved works in that state', async (servers, moved, fix) => {
    const all = await fixes(servers, moved);
    expect(all).toHaveLength(moved);
    expect(all[0]).toMatch(fix);
  });
});
