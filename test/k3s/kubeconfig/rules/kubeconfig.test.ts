import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import {
  describes,
  entryFromK3s,
  type KubeconfigEntry,
  mergeKubeconfig,
  withoutCluster,
} from '../../../../src/k3s/kubeconfig/rules/kubeconfig.ts';

/** As k3s writes it. */
const fromK3s = `apiVersion: v1
clusters:
- cluster:
    certificate-authority-data: Q0E=
    server: https://127.0.0.1:6443
  name: default
contexts:
- context:
    cluster: default
    user: default
  name: default
current-context: default
kind: Config
preferences: {}
users:
- name: default
  user:
    client-certificate-data: Q0VSVA==
    client-key-data: S0VZ
`;

/** As a person has it. */
const existing = `# my clusters
apiVersion: v1
kind: Config
current-context: work # the one for work
preferences: {}
clusters:
  - name: work
    cluster:
      server: https://work:6443 # behind the VPN
      insecure-skip-tls-verify: true
contexts:
  - name: work
    context: { cluster: work, user: me, namespace: team }
users:
  # from the browser
  - name: me
    user:
      exec:
        apiVersion: client.authentication.k8s.io/v1
        command: login
`;

const entry = entryFromK3s(fromK3s, 'home', 'https://10.0.0.1:6443') as KubeconfigEntry;

describe('the cluster in the file of k3s', () => {
  it('gets the name and the address by which it is known outside', () => {
    expect(entry).toEqual({
      name: 'home',
      cluster: { 'certificate-authority-data': 'Q0E=', server: 'https://10.0.0.1:6443' },
      user: { 'client-certificate-data': 'Q0VSVA==', 'client-key-data': 'S0VZ' },
    });
  });

  it('gives only its certificates and its key', () => {
    const text = `${fromK3s}    tokenFile: /etc/passwd\n    exec: {command: sh}\n`.replace(
      '    server:',
      '    proxy-url: http://proxy.invalid\n    insecure-skip-tls-verify: true\n    server:',
    );
    expect(entryFromK3s(text, 'home', 'https://10.0.0.1:6443')).toEqual(entry);
  });

  it.each(['{exec: sh}', 'not base64!'])('is not in a file whose CA is %s', (value) => {
    expect(entryFromK3s(fromK3s.replace('Q0E=', value), 'home', 'https://x:6443')).toBeUndefined();
  });

  it.each(['', 'not: [yaml', 'text', '[]', 'clusters: []', 'clusters: [{cluster: {}}]'])(
    'is not in %j',
    (text) => {
      expect(entryFromK3s(text, 'home', 'https://x:6443')).toBeUndefined();
    },
  );
});

describe('merging', () => {
  it.each([undefined, '', '\n'])('into nothing (%j) makes a file that works by itself', (text) => {
    expect(parse(mergeKubeconfig(text, entry))).toEqual({
      apiVersion: 'v1',
      kind: 'Config',
      clusters: [{ name: 'home', cluster: entry.cluster }],
      contexts: [{ name: 'home', context: { cluster: 'home', user: 'home' } }],
      users: [{ name: 'home', user: entry.user }],
      'current-context': 'home',
    });
  });

  it('keeps every line that others wrote, comments and order too', () => {
    const lines = mergeKubeconfig(existing, entry).split('\n');
    let from = 0;
    for (const line of existing.trimEnd().split('\n')) {
      const found = lines.indexOf(line, from);
      expect(found, line).toBeGreaterThanOrEqual(from);
      from = found + 1;
    }
  });

  it('adds the cluster and leaves the current context alone', () => {
    const merged = parse(mergeKubeconfig(existing, entry));
    expect(merged['current-context']).toBe('work');
    expect(merged.contexts.map(({ name }: { name: string }) => name)).toEqual(['work', 'home']);
  });

  it('again changes nothing', () => {
    const once = mergeKubeconfig(existing, entry);
    expect(mergeKubeconfig(once, entry)).toBe(once);
  });

  it('replaces a renewed certificate and an old address, and keeps what the user put beside them', () => {
    const once = mergeKubeconfig(undefined, entry).replace('user: home', 'user: home\n      namespace: mine');
    const renewed = {
      ...entry,
      cluster: { ...entry.cluster, server: 'https://vip:6443' },
      user: { ...entry.user, 'client-key-data': 'TkVX' },
    };
    const merged = parse(mergeKubeconfig(once, renewed));
    expect(merged.clusters).toHaveLength(1);
    expect(merged.clusters[0].cluster.server).toBe('https://vip:6443');
    expect(merged.users[0].user['client-key-data']).toBe('TkVX');
    expect(merged.contexts[0].context).toEqual({ cluster: 'home', user: 'home', namespace: 'mine' });
  });

  it('fills lists that are there but empty', () => {
    const merged = parse(
      mergeKubeconfig('apiVersion: v1\nclusters: null\nusers: []\ncurrent-context: ""\n', entry),
    );
    expect([
      merged.clusters.length,
      merged.contexts.length,
      merged.users.length,
      merged['current-context'],
    ]).toEqual([1, 1, 1, 'home']);
  });

  it.each(['- a\n', 'text', 'a: [1\n'])('refuses %j, which is no kubeconfig', (text) => {
    expect(() => mergeKubeconfig(text, entry)).toThrow();
  });
});

describe('a file that kubectl refuses', () => {
  const cluster = (name: string, server: string): string =>
    `  - {name: ${name}, cluster: {server: ${server}}}\n`;
  const withClusters = (...items: string[]): string => `kind: Config\nclusters:\n${items.join('')}`;

  it.each<[string, string]>([
    ['the own cluster twice', withClusters(cluster('home', 'https://a'), cluster('home', 'https://b'))],
    ['an equal entry of others twice', withClusters(cluster('x', 'https://a'), cluster('x', 'https://a'))],
    ['the own name without quotes', withClusters(cluster('home', '1'))],
  ])('is mended: %s', (_what, text) => {
    const { clusters } = parse(mergeKubeconfig(text, entry)) as { clusters: { name: string }[] };
    const names = clusters.map(({ name }) => name);
    expect(names).toEqual([...new Set(names)]);
    expect(clusters).toContainEqual({ name: 'home', cluster: entry.cluster });
    expect(describes(text, entry)).toBe(false);
  });

  it.each<[string, RegExp]>([
    [
      withClusters(cluster('x', 'https://a'), cluster('x', 'https://b')),
      /clusters has the name "x" twice, .*\(line 3 and line 4\)/,
    ],
    [
      'users:\n- name: x\n  user: {token: hunter2}\n- name: x\n  user: {token: other}\n',
      /^users has the name "x" twice/,
    ],
    ['contexts:\n- name: no\n  context: {}\n', /the name no in contexts .* quotes \(line 2\)/],
    ['users:\n- name: x\n  user: {token: 12}\n', /^token of x in users .* \(line 3\)/],
    ['apiVersion: v2\n', /apiVersion is "v2"/],
    ['kind: List\n', /kind is "List"/],
    ['clusters: {a: {server: x}}\n', /clusters is not a list/],
    ['clusters:\n- name: a\n  cluster: {certificate-authority-data: "!!"}\n', /is not base64 \(line 3\)/],
    ['kind: Config\n---\nkind: Config\n', /several YAML documents/],
  ])('is named: %j', (text, because) => {
    expect(() => mergeKubeconfig(text, entry)).toThrow(because);
    expect(() => mergeKubeconfig(text, entry)).not.toThrow(/hunter2/);
  });

  it.each(['no', 'on', 'y', '12', '1e3', '0x1f', '1_000', 'null', '~', 'a: b', '#1'])(
    'does not come from a context called %j',
    (name) => {
      const merged = mergeKubeconfig(existing, { ...entry, name });
      // kubectl reads YAML 1.1.
      expect(parse(merged, { version: '1.1' }).contexts.at(-1)).toEqual({
        name,
        context: { cluster: name, user: name },
      });
      expect(describes(merged, { ...entry, name })).toBe(true);
    },
  );

  it('does not come from what the entry had before: no second way to log in, no CA beside the new one', () => {
    const text = `clusters: [{name: home, cluster: {insecure-skip-tls-verify: true, proxy-url: socks5://a}}]
users: [{name: home, user: {token: old, as: me}}]
`;
    const merged = parse(mergeKubeconfig(text, entry));
    expect(merged.clusters[0].cluster).toEqual({ ...entry.cluster, 'proxy-url': 'socks5://a' });
    expect(merged.users[0].user).toEqual({ ...entry.user, as: 'me' });
  });
});

describe('the text of others', () => {
  it('keeps its numbers, its words and its lists as they are written', () => {
    const lines = ['clusters:', '- name: a', '  cluster:', '    extensions:', '    - extension: 0777'];
    const more = ['      name: 2024-01-01', '    - extension: 12345678901234567890', '      name: 1:20'];
    const text = [...lines, ...more, 'preferences: { colors: yes }', ''].join('\n');
    expect(mergeKubeconfig(text, entry)).toContain([...lines, ...more].join('\n'));
    expect(mergeKubeconfig(text, entry)).toContain('colors: yes');
  });

  it('keeps the line ends of Windows, and the quotes of JSON', () => {
    const merged = mergeKubeconfig(existing.replaceAll('\n', '\r\n'), entry);
    expect(merged.replaceAll('\r\n', '')).not.toMatch(/[\r\n]/);
    expect(describes(merged, entry)).toBe(true);
    expect(JSON.parse(mergeKubeconfig(JSON.stringify(parse(existing)), entry)).contexts).toHaveLength(2);
  });
});

describe('whether a file describes the cluster', () => {
  it('is not so with a setting that kubectl would use instead', () => {
    const config = parse(mergeKubeconfig(undefined, entry));
    expect(describes(JSON.stringify(config), entry)).toBe(true);
    config.users[0].user.token = 'mine';
    expect(describes(JSON.stringify(config), entry)).toBe(false);
  });

  it('is decided anew when a long file has changed', () => {
    const before = `${mergeKubeconfig(existing, entry)}# ${'-'.repeat(100_000)}\n`;
    const after = before.replaceAll(String(entry.cluster.server), 'https://10.0.0.99:6443');
    expect([before, after, before].map((text) => describes(text, entry))).toEqual([true, false, true]);
  });

  it('is so after a merge, also where the file is laid out otherwise', () => {
    expect(describes(mergeKubeconfig(existing, entry), entry)).toBe(true);
    expect(describes(JSON.stringify(parse(mergeKubeconfig(existing, entry))), entry)).toBe(true);
  });

  it.each([undefined, '', existing, fromK3s, '- a\n', 'a: [1\n'])('is not so for %j', (text) => {
    expect(describes(text, entry)).toBe(false);
  });

  it('is not so with another key', () => {
    const other = { ...entry, user: { ...entry.user, 'client-key-data': 'T1RIRVI=' } };
    expect(describes(mergeKubeconfig(existing, other), entry)).toBe(false);
  });
});

describe('removing', () => {
  it('leaves the file as it was before', () => {
    expect(parse(withoutCluster(mergeKubeconfig(existing, entry), 'home') ?? '')).toEqual(parse(existing));
    expect(withoutCluster(mergeKubeconfig(existing, entry), 'home')).toContain('# behind the VPN');
  });

  it('of the current context leaves none, rather than another that nobody chose', () => {
    const removed = parse(withoutCluster(mergeKubeconfig(undefined, entry), 'home') ?? '');
    expect(removed['current-context']).toBe('');
    expect(removed.users).toEqual([]);
  });

  it.each([
    ['another name', existing, 'home'],
    ['no kubeconfig', '- a', 'home'],
    ['broken', 'a: [1', 'a'],
  ])('does nothing for %s', (_what, text, name) => {
    expect(withoutCluster(text, name)).toBeUndefined();
  });
});
