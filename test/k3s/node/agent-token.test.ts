import { describe, expect, it } from 'vitest';
import { noContent } from '../../../src/ansible/facts/file.ts';
import { Secret, secretsIn } from '../../../src/core/secrets/secret.ts';
import {
  type AgentToken,
  agentTokens,
  tokenMetadata,
  tokenSeed,
} from '../../../src/k3s/facts/agent-tokens.ts';
import type { InstalledBinary } from '../../../src/k3s/facts/binary.ts';
import { admission, k3sAgentTokenStep } from '../../../src/k3s/node/agent-admission.ts';
import { agentsWithServerToken, type NodeTokens, tokenForAgent } from '../../../src/k3s/node/agent-token.ts';
import { k3sNode } from '../../../src/k3s/node-view/node.ts';
import { k3sNodeAbsentStep } from '../../../src/k3s/removal/node-absent.ts';
import { k3sUnmanagedNodesStep } from '../../../src/k3s/removal/unmanaged-nodes.ts';
import { newOwnToken, ownTokenIn } from '../../../src/k3s/rules/bootstrap-token.ts';
import { parseVersion } from '../../../src/k3s/rules/version.ts';
import { readFrom } from '../../kubernetes/api-with.ts';
import {
  actionsIn,
  clusterToken,
  decided,
  nodesOf,
  password,
  settled,
  shownOf,
  writesIn,
} from '../rules/inventory-of.ts';
import { agentNode, member, newTokenFacts, plainInstallation, running } from '../rules/seen-of.ts';

const viewOf = async (host: string, vars = {}) =>
  (await nodesOf({ servers: ['s1'], agents: ['a1', 'a2'], vars }))(host);
const secret = (text?: string) => (text === undefined ? undefined : new Secret(text));
const holding = (token: string) => ({
  ...plainInstallation,
  env: new Map([['K3S_TOKEN', new Secret(token)]]),
});

const ca = clusterToken.slice(0, 69);
const otherCa = `K10${'9'.repeat(64)}::`;
const own = newOwnToken(new Secret('an earlier run'), 'a1').reveal();
const fresh = ca + newOwnToken(newTokenFacts.seed, 'a1').reveal();
const foreign = 'abcdef.0123456789abcdef';
const marks = { labels: {}, taints: [], byFleet: { labels: [], taints: [] } };
const listing = (...names: string[]) =>
  new Map([['s1', { nodes: names.map((name) => agentNode(name, { marks })) }]]);

it('each host and each run has another token', async () => {
  const seeds = [await tokenSeed.read(), await tokenSeed.read()];
  const tokens = seeds.flatMap((seed) =>
    ['a1', 'a2'].map((host) => ownTokenIn(newOwnToken(seed, host))?.secret.reveal()),
  );
  expect(new Set(tokens).size).toBe(4);
});

it('a token that fleet has once made is still known as its own', () => {
  expect(ownTokenIn(secret('474w4f.0123456789abcdef'))?.id).toBe('474w4f');
});

it.each<[string, { has?: string; agentToken?: string; version?: string; vars?: object }, string]>([
  ['a new agent', {}, fresh],
  ['an agent with its own', { has: ca + own }, ca + own],
  ['an agent with its own, after a CA rotation', { has: otherCa + own }, ca + own],
  ['an agent with the server token', { has: password }, password],
  [
    'an agent with the server token, after a CA rotation',
    { has: `${otherCa}server:${password}` },
    clusterToken,
  ],
  ['an agent that has missed a rotation', { has: `${ca}server:old` }, fresh],
  ['an agent with a token of k3s token create', { has: foreign }, fresh],
  ['a cluster with an agent-token', { agentToken: `${ca}node:x` }, `${ca}node:x`],
  ['an agent that opts out', { has: ca + own, vars: { agent_bootstrap_token: false } }, clusterToken],
  ['a k3s without bootstrap tokens', { version: 'v1.25.6+k3s1' }, clusterToken],
  ['a server without an API server', { vars: { extra_server_args: '--disable-apiserver' } }, clusterToken],
  [
    'an API server without bootstrap tokens',
    { vars: { server_config_yaml: 'kube-apiserver-arg: [enable-bootstrap-token-auth=false]' } },
    clusterToken,
  ],
])('the token for %s', async (_name, { has, agentToken, vars, version = 'v1.33.4+k3s1' }, expected) => {
  const cluster = { token: new Secret(clusterToken), agentToken: secret(agentToken) };
  const facts = { ...newTokenFacts, binary: { version: parseVersion(version) } as InstalledBinary };
  expect(tokenForAgent(k3sNode(await viewOf('a1', vars)), secret(has), cluster, facts).reveal()).toBe(
    expected,
  );
});

it.each([
  ['in its environment', { there: holding(password) }, {}, ['a1']],
  ['in a token-file', { there: holding(own), inFile: secret(clusterToken) }, {}, ['a1']],
  ['in config.yaml', { config: `token: ${password}` }, {}, ['a1']],
  ['nowhere', { there: holding(own) }, {}, []],
  ['on purpose', { there: holding(password) }, { agent_bootstrap_token: false }, []],
])('an agent with the server token %s', async (_name, facts, vars, named) => {
  const nodes = [
    { node: k3sNode(await viewOf('s1', vars)), data: member },
    { node: k3sNode(await viewOf('a1', vars)), ...facts },
  ];
  expect(agentsWithServerToken(nodes as NodeTokens[])).toEqual(named);
});

describe('the tokens in the cluster', () => {
  const known = { id: own.slice(0, 6), node: 'a1', host: 'a1' };
  const earlier = { ...known, id: 'oldold' };
  const [deletes, creates, drops] = ['delete the earlier', 'create the bootstrap', 'kubelet certificate'].map(
    (text) => expect.stringContaining(text),
  );
  const observe = (listed?: AgentToken[], token = ca + own) => ({
    hostName: { inUse: 'a1', onDisk: 'a1', hasHostnamectl: true, registered: 'a1' },
    there: holding(token),
    fileToken: undefined,
    config: noContent,
    tokens: new Map([['s1', listed]]),
  });

  it('have format 1', async () => {
    const metadata = { annotations: { 'fleet.k3s/agent-token': '1 abc123 a1.lab edge%20%221%22' } };
    const token = { id: 'abc123', node: 'a1.lab', host: 'edge "1"' };
    const secrets = { '/api/v1/namespaces/kube-system/secrets': [{ metadata }, { metadata: {} }] };
    expect(await readFrom(secrets, agentTokens)).toEqual([token]);
    expect(tokenMetadata(token)).toMatchObject(metadata);
  });

  it('are created with their secret part masked', async () => {
    const writes = writesIn(decided(k3sAgentTokenStep, observe([]), await viewOf('a1')));
    expect(secretsIn(writes).map((one) => one.reveal())).toEqual([own.slice(7)]);
    expect(JSON.stringify(writes)).not.toContain(own.slice(7));
  });

  it.each([
    ['its token is there', observe([known]), []],
    ['its token is missing', observe([]), [creates]],
    ['its token is in a token-file', { ...observe([], password), fileToken: secret(own) }, [creates]],
    ['a restore has brought back an earlier one', observe([earlier]), [deletes, creates]],
    ['its Node has another name now', observe([{ ...known, node: 'before' }]), [deletes, creates]],
    ['the inventory has renamed the host', observe([{ ...known, host: 'before' }]), []],
    ['it has the server token again', observe([known], password), [deletes]],
    ['somebody else has made its token', observe([], foreign), []],
    ['it claims the name of another host', observe([known, { ...earlier, host: 'a2' }]), []],
    ['k3s prefers a token in config.yaml', { ...observe([]), config: { text: `token: ${password}` } }, []],
    ['the API is down', observe(undefined), []],
  ])('if %s', async (_name, observed, actions) => {
    const view = await viewOf('a1');
    const plan = decided(k3sAgentTokenStep, observed, view);
    expect(actionsIn(plan)).toEqual(actions);
    expect(shownOf(plan)).not.toContain(own.slice(7));
    if (actions.length > 0) expect(settled(k3sAgentTokenStep, observed, view).verdict).toBe('unchanged');
  });

  it('must be listed before a rotation counts the earlier one as deleted', async () => {
    expect(
      decided(k3sAgentTokenStep, observe(undefined), await viewOf('a1'), { required: true }).verdict,
    ).toBe('refuse');
  });

  it('must be listed before an agent without a Node counts as removed', async () => {
    const observed = {
      hostName: { inUse: 'a1' },
      service: running,
      nodes: listing('s1'),
      tokens: observe(undefined).tokens,
      barePods: new Map(),
    };
    expect(decided(k3sNodeAbsentStep, observed, await viewOf('a1')).verdict).toBe('refuse');
  });

  it('stay with their host if its disk is cloned', async () => {
    const plan = decided(
      k3sAgentTokenStep,
      observe([{ ...known, node: 'a2', host: 'a2' }]),
      await viewOf('a1'),
    );
    expect(plan).toMatchObject({ verdict: 'unchanged', warning: { code: 'AGENT_TOKEN_SHARED' } });
  });

  it.each([
    ['with its Node', observe([known]), listing('a1'), [], false],
    ['without its Node', observe([known]), listing('s1'), [drops], true],
    ['without its Node and its token', observe([]), listing('s1'), [creates, drops], true],
    ['with the server token', observe([], password), listing('s1'), [], false],
    ['while the API is down', observe(undefined), new Map(), [], false],
  ])('before an agent starts %s', async (_name, observed, nodes, actions, isRefused) => {
    const view = await viewOf('a1');
    const result = admission(k3sNode(view), view, { ...observed, nodes });
    expect([result.actions.map(({ what }) => what), result.isRefused]).toEqual([actions, isRefused]);
  });

  it('are deleted with their host, whatever name it reports', async () => {
    const observed = {
      hostName: { inUse: 'other' },
      service: running,
      nodes: listing('s1'),
      tokens: observe([known]).tokens,
      barePods: new Map(),
    };
    expect(writesIn(decided(k3sNodeAbsentStep, observed, await viewOf('a1')))).toMatchObject([
      { method: 'DELETE', path: `/api/v1/namespaces/kube-system/secrets/bootstrap-token-${known.id}` },
    ]);
  });

  describe('of hosts that have left the inventory', () => {
    const planned = async (nodes: unknown, args = {}) =>
      decided(
        k3sUnmanagedNodesStep,
        {
          nodes,
          tokens: new Map([['s1', [known, { id: 'zzzzzz', node: 'lost', host: 'lost' }]]]),
          hostNames: new Map(['s1', 'a1', 'a2'].map((name) => [name, { inUse: name }])),
        },
        await viewOf('s1'),
        args,
      );

    it('are named and pruned also without a Node', async () => {
      expect(await planned(listing('s1'))).toHaveProperty(
        'warning.message',
        expect.stringMatching(/^lost can still join/),
      );
      expect(actionsIn(await planned(listing('s1'), { prune: true }))).toEqual([
        expect.stringContaining('record the removal of lost'),
        expect.stringContaining('delete the bootstrap token of lost'),
      ]);
    });

    it('are pruned with the Node, and the warning names who has a shared token', async () => {
      const plan = await planned(listing('s1', 'lost', 'older'), { prune: true });
      expect(writesIn(plan).find(({ method }) => method === 'DELETE')?.path).toMatch(
        /\/secrets\?labelSelector=fleet.k3s%2Fagent-token%3D\w+$/,
      );
      expect(plan).toHaveProperty(
        'warning.message',
        expect.stringContaining('; older had no bootstrap token'),
      );
      expect(plan).toHaveProperty('warning.fix', expect.stringContaining('fleet rotate token'));
    });
  });
});
