import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import { Secret } from '../../../src/core/secrets/secret.ts';
import type { HostView } from '../../../src/engine/step.ts';
import { clustersOf } from '../../../src/k3s/inventory/cluster.ts';
import { uniqueName } from '../../../src/k3s/inventory/unique-names.ts';
import { shownClusterName } from '../../../src/k3s/kubeconfig/admin-contexts.ts';
import { k3sKubeconfigStep } from '../../../src/k3s/kubeconfig/kubeconfig.ts';
import { mergeKubeconfig } from '../../../src/k3s/kubeconfig/rules/kubeconfig.ts';
import { identitiesOf } from '../rules/identities-of.ts';
import { type AnyPlan, decided, nodesOf, settled } from '../rules/inventory-of.ts';

/** As k3s writes it on a server of the cluster with this CA. */
const remote = (ca: string) =>
  new Map([
    [
      's1',
      new Secret(`apiVersion: v1
clusters: [{name: default, cluster: {server: 'https://127.0.0.1:6443', certificate-authority-data: ${ca}}}]
users: [{name: default, user: {client-key-data: ${ca}}}]
`),
    ],
  ]);
const ours = remote('T1VSUw==');

/** A kubeconfig with these contexts: the name, the address and the CA of each. */
const kubeconfigOf = (...contexts: [name: string, address: string, ca: string][]): string =>
  contexts.reduce<string | undefined>(
    (text, [name, address, ca]) =>
      mergeKubeconfig(text, {
        name,
        cluster: { server: `https://${address}:6443`, 'certificate-authority-data': ca },
        user: { 'client-key-data': ca },
      }),
    undefined,
  ) ?? '';

const path = '/me/config';
const localOf = (text?: string) => ({ path, text: text === undefined ? undefined : new Secret(text) });

/** What the plan saves if the file has this text by then. */
function saved(plan: AnyPlan, now: string): string {
  const [save] = plan.verdict === 'change' ? plan.actions : [];
  if (save?.kind !== 'save' || typeof save.content !== 'function')
    throw new Error(`nothing is saved: ${plan.verdict}`);
  return save.content(new Secret(now)).reveal();
}

/** The CA to which each context leads. */
function leadsTo(text: string): Readonly<Record<string, string>> {
  const { contexts, clusters } = parse(text);
  return Object.fromEntries(
    contexts.map(({ name, context }: { name: string; context: { cluster: string } }) => [
      name,
      clusters.find((one: { name: string }) => one.name === context.cluster).cluster[
        'certificate-authority-data'
      ],
    ]),
  );
}

const ownNameOf = ({ fleet }: HostView): string =>
  clustersOf(fleet).map((one) => uniqueName(fleet, one))[0] ?? '';
const hostWith = async (vars: object = {}): Promise<HostView> =>
  (await nodesOf({ vars: { kubeconfig: path, ...vars } }))('s1');

const identities = identitiesOf(['s1']);

describe('a cluster without a cluster_context', () => {
  const theirs = kubeconfigOf(['k3s-ansible', '10.9.9.9', 'VEhFSVJT']);

  it('takes over its context at a lost server, also with a CA from before a rotation', async () => {
    const host = (await nodesOf({ vars: { kubeconfig: path }, inputs: { former_addresses: ['10.9.9.9'] } }))(
      's1',
    );
    const plan = decided(k3sKubeconfigStep, { identities, remote: ours, local: localOf(theirs) }, host);
    expect(leadsTo(saved(plan, theirs))).toEqual({ 'k3s-ansible': 'T1VSUw==' });
  });

  it('is shown under the name of its context only while another cluster has the usual name', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'fleet-contexts-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const host = await hostWith({ kubeconfig: join(folder, 'config') });
    const own: [string, string, string] = [ownNameOf(host), '10.0.0.1', 'T1VSUw=='];
    const shownWith = (text: string): Promise<string> => {
      writeFileSync(join(folder, 'config'), text);
      return shownClusterName(host);
    };
    expect(await shownWith(kubeconfigOf(['k3s-ansible', '10.9.9.9', 'VEhFSVJT'], own))).toBe(own[0]);
    // The same cluster through a VPN.
    expect(await shownWith(kubeconfigOf(['k3s-ansible', '10.9.9.9', 'T1VSUw=='], own))).toBe('k3s-ansible');
    for (const text of [theirs, kubeconfigOf(own), '{ broken'])
      expect(await shownWith(text)).toBe('k3s-ansible');
  });

  it('is called after its inventory if another one has the usual name, and is found again', async () => {
    const host = await hostWith();
    const own = ownNameOf(host);
    const observed = { identities, remote: ours, local: localOf(theirs) };
    const plan = decided(k3sKubeconfigStep, observed, host);
    expect(plan).toMatchObject({
      warning: {
        code: 'CONTEXT_NAMED',
        message: expect.stringMatching(
          `k3s-ansible in ${path} belongs to .*10\\.9\\.9\\.9.* is named ${own}$`,
        ),
      },
    });
    const text = saved(plan, theirs);
    expect(leadsTo(text)).toEqual({ 'k3s-ansible': 'VEhFSVJT', [own]: 'T1VSUw==' });
    expect(settled(k3sKubeconfigStep, observed, host)).toMatchObject({
      verdict: 'unchanged',
      because: `${path} has the context ${own}`,
    });
    // Also when the other one is gone.
    const alone = kubeconfigOf([own, '10.0.0.1', 'T1VSUw==']);
    expect(
      decided(k3sKubeconfigStep, { identities, remote: ours, local: localOf(alone) }, host).verdict,
    ).toBe('unchanged');
  });

  it('leaves a context alone that its user made for it through another address', async () => {
    const host = await hostWith();
    const before = kubeconfigOf([ownNameOf(host), 'vpn', 'T1VSUw==']);
    const text = saved(
      decided(k3sKubeconfigStep, { identities, remote: ours, local: localOf(before) }, host),
      before,
    );
    expect(leadsTo(text)).toEqual({ [ownNameOf(host)]: 'T1VSUw==', 'k3s-ansible': 'T1VSUw==' });
    expect(text).toContain('https://vpn:6443');
  });

  it('decides anew if another run has taken the usual name in the meantime', async () => {
    const plan = decided(k3sKubeconfigStep, { identities, remote: ours, local: localOf() }, await hostWith());
    expect(() => saved(plan, theirs)).toThrow(expect.objectContaining({ code: 'CHANGED_MEANWHILE' }));
  });

  it.each([
    ['keeps the usual name that it has, at whatever address', '10.0.0.77', 'T1VSUw==', 'its values differ'],
    ['replaces what an earlier installation left at its address', '10.0.0.1', 'QkVGT1JF', 'another CA'],
  ])('%s', async (_what, address, ca, because) => {
    const before = kubeconfigOf(['k3s-ansible', address, ca]);
    const plan = decided(
      k3sKubeconfigStep,
      { identities, remote: ours, local: localOf(before) },
      await hostWith(),
    );
    expect(plan).not.toHaveProperty('warning');
    expect(plan).toHaveProperty('because', expect.stringContaining(because));
    expect(leadsTo(saved(plan, before))).toEqual({ 'k3s-ansible': 'T1VSUw==' });
  });

  it('is removed by a reset under the name that it has', async () => {
    const host = await hostWith();
    const both = kubeconfigOf(
      ['k3s-ansible', '10.9.9.9', 'VEhFSVJT'],
      [ownNameOf(host), '10.0.0.1', 'T1VSUw=='],
    );
    const observed = { identities, remote: ours, local: localOf(both) };
    const plan = decided(k3sKubeconfigStep, observed, host, { state: 'absent' });
    expect(leadsTo(saved(plan, both))).toEqual({ 'k3s-ansible': 'VEhFSVJT' });
    expect(settled(k3sKubeconfigStep, observed, host, { state: 'absent' }).verdict).toBe('unchanged');
  });

  it('is found in the second file of KUBECONFIG, too', async () => {
    const host = await hostWith();
    const files = [
      { path: '/me/work', text: new Secret(theirs) },
      { path: '/me/lab', text: new Secret(kubeconfigOf([ownNameOf(host), '10.0.0.1', 'T1VSUw=='])) },
    ];
    const local = { ...localOf(theirs), path: '/me/work', currentElsewhere: true, files };
    expect(decided(k3sKubeconfigStep, { identities, remote: ours, local }, host)).toMatchObject({
      verdict: 'unchanged',
      because: expect.stringContaining('/me/lab'),
    });
  });
});

describe('a cluster_context that belongs to another cluster', () => {
  const theirs = kubeconfigOf(['home', '10.9.9.9', 'VEhFSVJT']);

  it.each([
    ['its context', theirs, 'home'],
    [
      'the user of its context',
      theirs.replace('- name: home\n    context', '- name: work\n    context'),
      'work',
    ],
  ])('is refused, and both are named: %s', async (_what, text, context) => {
    const host = await hostWith({ cluster_context: 'home' });
    expect(
      decided(k3sKubeconfigStep, { identities, remote: ours, local: localOf(text) }, host),
    ).toMatchObject({
      verdict: 'refuse',
      code: 'CONTEXT_TAKEN',
      because: expect.stringMatching(
        `context ${context} in ${path} .*10\\.9\\.9\\.9:6443.*10\\.0\\.0\\.1:6443`,
      ),
      fix: expect.stringContaining(`kubectl config delete-context ${context} --kubeconfig ${path}`),
    });
  });

  it('is refused before a new cluster is installed', async () => {
    const check = async (address: string) =>
      decided(
        k3sKubeconfigStep,
        {
          identities,
          remote: new Map([['s1', undefined]]),
          local: localOf(kubeconfigOf(['home', address, 'VEhFSVJT'])),
        },
        await hostWith({ cluster_context: 'home' }),
        { state: 'free' },
      );
    expect(await check('10.9.9.9')).toMatchObject({ verdict: 'refuse', code: 'CONTEXT_TAKEN' });
    expect((await check('10.0.0.1')).verdict, 'left by an earlier installation').toBe('unchanged');
  });

  it('is not overwritten either if it was added in the meantime', async () => {
    const host = await hostWith({ cluster_context: 'home' });
    const plan = decided(k3sKubeconfigStep, { identities, remote: ours, local: localOf() }, host);
    expect(() => saved(plan, theirs)).toThrow(expect.objectContaining({ code: 'CONTEXT_TAKEN' }));
  });

  it('is free again after the command that the refusal names', async () => {
    const host = await hostWith({ cluster_context: 'home' });
    // kubectl config delete-context leaves the cluster and the user.
    const left = theirs.replace(/contexts:\n(?: .*\n)+/, 'contexts: []\n');
    expect(left).toContain('VEhFSVJT');
    const plan = decided(k3sKubeconfigStep, { identities, remote: ours, local: localOf(left) }, host);
    expect(leadsTo(saved(plan, left))).toEqual({ home: 'T1VSUw==' });
  });
});

describe('a cluster that has the name of its inventory', () => {
  type Context = Parameters<typeof kubeconfigOf>[0];
  const hostInShop = async (vars: object = {}): Promise<HostView> => {
    const host = await hostWith(vars);
    return { ...host, fleet: Object.create(host.fleet, { sources: { value: ['clusters/shop.yml'] } }) };
  };
  const other: Context = ['other', '10.9.9.9', 'VEhFSVJT'];

  it.each<[string, Context[], object, string, string[]]>([
    ['gets a context of that name, and the default one for scripts', [], {}, 'shop', ['shop', 'k3s-ansible']],
    [
      'keeps its earlier context up to date',
      [['k3s-ansible', '10.0.0.1', 'QkVGT1JF']],
      {},
      'shop',
      ['k3s-ansible', 'shop'],
    ],
    ['does not take the default name later', [['shop', '10.0.0.1', 'QkVGT1JF']], {}, 'shop', ['shop']],
    [
      "leaves another cluster's default context alone",
      [['k3s-ansible', '10.9.9.9', 'VEhFSVJT']],
      {},
      'shop',
      ['shop'],
    ],
    [
      'falls back to the default if its name is taken',
      [['shop', '10.9.9.9', 'VEhFSVJT']],
      {},
      'k3s-ansible',
      ['k3s-ansible'],
    ],
  ])('%s', async (_what, contexts, vars, context, own) => {
    const host = await hostInShop(vars);
    const before = kubeconfigOf(other, ...contexts);
    const observed = { identities, remote: ours, local: localOf(before) };
    const after = saved(decided(k3sKubeconfigStep, observed, host), before);
    expect(Object.entries(leadsTo(after)).flatMap(([name, ca]) => (ca === 'T1VSUw==' ? name : []))).toEqual(
      own,
    );
    expect(settled(k3sKubeconfigStep, observed, host)).toMatchObject({
      verdict: 'unchanged',
      result: { context, path },
    });
    const reset = decided(k3sKubeconfigStep, { identities, remote: ours, local: localOf(after) }, host, {
      state: 'absent',
    });
    expect(reset).toHaveProperty('actions.length', own.length);
  });

  it('leaves a context of that name alone that its user made for another address', async () => {
    const before = kubeconfigOf(['k3s-ansible', '10.0.0.1', 'T1VSUw=='], ['shop', 'vpn', 'T1VSUw==']);
    expect(
      decided(k3sKubeconfigStep, { identities, remote: ours, local: localOf(before) }, await hostInShop()),
    ).toMatchObject({
      verdict: 'unchanged',
      result: { context: 'k3s-ansible' },
    });
  });
});

describe('a kubeconfig whose current context is another one', () => {
  const work = kubeconfigOf(['work', '10.9.9.9', 'VEhFSVJT']);

  it('is reported by the first and by every later run, and the plan names its backup', async () => {
    const host = await hostWith({ cluster_context: 'lab' });
    const result = { context: 'lab', path, otherCurrent: 'work' };
    const first = decided(k3sKubeconfigStep, { identities, remote: ours, local: localOf(work) }, host);
    expect(first.verdict === 'change' && [first.result?.([]), first.localFiles]).toEqual([
      result,
      [path, `${path}.bak`],
    ]);
    const later = decided(
      k3sKubeconfigStep,
      { identities, remote: ours, local: localOf(saved(first, work)) },
      host,
    );
    expect(later).toMatchObject({ verdict: 'unchanged', result });
  });

  it('is named by a plan that cannot decide the step yet', async () => {
    const [check] = k3sKubeconfigStep.mayImpact?.({}, await hostWith()) ?? [];
    expect(check?.assess({ identities, remote: new Map(), local: localOf() }).localFiles).toContain(path);
  });
});

const withKey = kubeconfigOf(['k3s-ansible', '10.0.0.1', 'T1VSUw==']);

it.each([
  ['gets', '', true],
  ['gets', '', false],
  ['has', withKey, true],
])('makes a kubeconfig private that %s the admin key, and says so', async (_how, text, isFixable) => {
  const local = { ...localOf(text), exposure: { path, mode: '0644', isFixable } };
  const [observed, host] = [{ identities, remote: ours, local }, await hostWith()];
  expect(decided(k3sKubeconfigStep, observed, host)).toMatchObject({
    actions: [{ kind: 'save', path, isPrivate: true }],
    warning: {
      code: 'KUBECONFIG_EXPOSED',
      message: expect.stringContaining(`${path} has mode 0644: fleet takes`),
    },
  });
  expect(settled(k3sKubeconfigStep, observed, host)).toMatchObject({
    verdict: 'unchanged',
    warning: undefined,
  });
});

it('only warns of an exposed kubeconfig that it cannot change and need not write', async () => {
  const local = { ...localOf(withKey), exposure: { path, mode: '0777', isFixable: false } };
  expect(decided(k3sKubeconfigStep, { identities, remote: ours, local }, await hostWith())).toMatchObject({
    verdict: 'unchanged',
    warning: { code: 'KUBECONFIG_EXPOSED', fix: expect.stringContaining('chmod 600') },
  });
});
