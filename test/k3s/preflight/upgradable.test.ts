import { expect, it } from 'vitest';
import type { InUse } from '../../../src/k3s/facts/in-use.ts';
import type { K3sNode } from '../../../src/k3s/facts/nodes.ts';
import type { UpgradeProgress } from '../../../src/k3s/preflight/unfinished-upgrade.ts';
import { k3sUpgradableStep } from '../../../src/k3s/preflight/upgradable.ts';
import { mustParseVersion } from '../../../src/k3s/rules/version.ts';
import { decided, nodesOf } from '../rules/inventory-of.ts';
import { agentNode as agent, running, serverNode as server } from '../rules/seen-of.ts';

const old = 'v1.33.4+k3s1';
const next = 'v1.34.1+k3s1';

function host(
  saved: string,
  installed: string,
  state: InUse['state'],
  differs: string[] = [],
): UpgradeProgress {
  return {
    binary: { machine: 'x86_64', version: mustParseVersion(installed) },
    kept: { version: saved, invocation: '1', differs },
    service: { ...running, state },
  };
}

const untouched = host(old, old, 'active');
const restarting = host(old, next, 'activating');
const starting = host(old, old, 'activating');
const config = ['/etc/rancher/k3s/config.yaml'];
const agentDown = [server('s1'), agent('a1', { ready: false })];
const noVote = [server('s1'), server('s2', { etcdVoter: false })];

/** The Nodes, unless the API is down; the hosts, of which `s…` are servers; the reason of the verdict. */
type Case = [string, readonly K3sNode[] | undefined, Record<string, UpgradeProgress>, RegExp];

async function verdictOn(nodes: Case[1], given: Case[2]): Promise<unknown> {
  const hosts = Object.entries({ s1: untouched, ...given });
  const each = <Value>(of: (one: UpgradeProgress, name: string) => Value): Map<string, Value> =>
    new Map(hosts.map(([name, one]) => [name, of(one, name)]));
  const named = (prefix: string): string[] =>
    hosts.flatMap(([name]) => (name.startsWith(prefix) ? name : []));
  const observed = {
    wanted: mustParseVersion(next),
    nodes: new Map([['s1', nodes && { nodes }]]),
    identities: each((_, name) => ({
      inUse: name.replace('-alias', ''),
      onDisk: name,
      hasHostnamectl: true,
    })),
    binaries: each(({ binary }) => binary),
    kept: each(({ kept }) => kept),
    services: each(({ service }) => service),
  };
  return decided(
    k3sUpgradableStep,
    observed,
    (await nodesOf({ servers: named('s'), agents: named('a') }))('s1'),
  );
}

it.each<Case>([
  ['an older agent', [server('s1'), agent('a1', { version: 'v1.32.1+k3s1' })], {}, /2 nodes Ready/],
  [
    'a responding server that etcd doubts',
    [server('s1', { etcdVoter: false, memberSilent: true })],
    {},
    /Ready/,
  ],
  ['a drained node', [server('s1', { unschedulable: true, cordonedByFleet: true })], {}, /Ready/],
  [
    'its only server restarting',
    undefined,
    { s1: restarting, a1: untouched, a2: starting },
    /of s1 continues/,
  ],
  ['its only server stopped with the new binary', undefined, { s1: host(old, next, 'failed') }, /continues/],
  ['a restart for its configuration', undefined, { s1: host(next, next, 'activating', config) }, /continues/],
  ['one of two servers restarting', undefined, { s1: restarting, s2: starting }, /continues/],
  ['a restarted member that does not vote yet', noVote, { s2: restarting }, /of s2 continues/],
  ['an agent restarting', agentDown, { a1: restarting }, /of a1 continues/],
  ['an agent of another Node name restarting', agentDown, { 'a1-alias': restarting }, /continues/],
])('accepts a cluster with %s', async (_case, nodes, hosts, because) => {
  expect(await verdictOn(nodes, hosts)).toMatchObject({
    verdict: 'unchanged',
    because: expect.stringMatching(because),
  });
});

it.each<Case>([
  ['no API', undefined, {}, /no server answers/],
  ['no API while an agent restarts', undefined, { a1: restarting }, /no server answers/],
  ['a broken configuration', undefined, { s1: host(old, old, 'activating', config) }, /no server answers/],
  ['a NotReady node', agentDown, { a1: untouched }, /a1 is NotReady/],
  ['a member that does not vote', noVote, {}, /s2 does not vote/],
  ['a node that failed after its upgrade', agentDown, { a1: host(next, next, 'failed') }, /a1 is NotReady/],
  ['an upgrade to another version', agentDown, { a1: host(old, 'v1.33.5+k3s1', 'failed') }, /a1 is NotReady/],
  ['a restart and a NotReady node', agentDown, { s1: restarting, a1: untouched }, /a1 is NotReady/],
  [
    'a restart and a stopped node',
    undefined,
    { s1: restarting, a1: host(old, old, 'inactive') },
    /a1 is inactive/,
  ],
  ['a restart and an unreachable node', undefined, { s1: restarting, a1: {} }, /a1 is unreachable/],
  [
    'two of three servers down',
    undefined,
    { s1: restarting, s2: starting, s3: untouched },
    /s2 is activating/,
  ],
])('refuses a cluster with %s', async (_case, nodes, hosts, because) => {
  expect(await verdictOn(nodes, hosts)).toMatchObject({
    verdict: 'refuse',
    code: 'NOT_UPGRADABLE',
    because: expect.stringMatching(because),
  });
});

it.each([
  ['v1.32.1+k3s1', 'MINOR_SKIPPED'],
  ['v1.35.1+k3s1', 'MINOR_DOWNGRADE'],
])('refuses a server that runs %s with %s', async (version, code) => {
  expect(await verdictOn([server('s1', { version })], {})).toMatchObject({ verdict: 'refuse', code });
});
