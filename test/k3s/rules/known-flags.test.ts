import { describe, expect, it } from 'vitest';
import { unknownSettings } from '../../../src/k3s/rules/known-flags.ts';
import type { Role } from '../../../src/k3s/rules/paths.ts';
import { mustParseVersion } from '../../../src/k3s/rules/version.ts';
import { disagreements } from '../../../src/k3s/settings/shared-settings.ts';

const found = (role: Role, version: string, config: Record<string, unknown>, args: string[] = []) =>
  unknownSettings(role, mustParseVersion(version), config, args);

describe('unknown settings of k3s', () => {
  it.each<[string, Role, Record<string, unknown>, string[]]>([
    [
      'of a server',
      'server',
      { 'tls-san+': ['a'], disable: ['traefik'], 'kubelet-arg': ['v=2'] },
      ['--cluster-init'],
    ],
    [
      'of an agent',
      'agent',
      { 'node-label': ['a=b'], server: 'https://x:6443' },
      ['--node-ip=10.0.0.1', '-t', 'x'],
    ],
    [
      'of another program',
      'server',
      {},
      ['--kubelet-arg', '--max-pods=9', '--etcd-arg=--quota-backend-bytes=1'],
    ],
  ])('are not those %s', (_case, role, config, args) => {
    expect(found(role, 'v1.33.4+k3s1', config, args)).toEqual([]);
  });

  it.each<[string, Role, string, Record<string, unknown>, RegExp, RegExp]>([
    ['misspelt', 'server', 'v1.33.4+k3s1', { 'tls-sans': 'a' }, /not a setting/, /`tls-san`/],
    ['with underscores', 'agent', 'v1.33.4+k3s1', { node_label: 'a' }, /not a setting/, /`node-label`/],
    ['removed', 'server', 'v1.26.1+k3s1', { 'no-deploy': 'traefik' }, /removed in v1\.26/, /`disable`/],
    ['not on agents yet', 'agent', 'v1.30.1+k3s1', { 'enable-pprof': true }, /v1\.30\.2/, /upgrade/],
    ['not there yet', 'agent', 'v1.30.6+k3s1', { 'nonroot-devices': true }, /not in v1\.30\.6/, /upgrade/],
    [
      'of servers, on an agent',
      'agent',
      'v1.33.4+k3s1',
      { 'tls-san': 'a' },
      /of servers/,
      /server_config_yaml/,
    ],
  ])('are reported: %s', (_case, role, version, config, because, fix) => {
    expect(found(role, version, config)).toEqual([
      expect.objectContaining({
        because: expect.stringMatching(because),
        fix: expect.stringMatching(fix),
        isFatal: true,
      }),
    ]);
  });

  it('depend on the release', () => {
    expect(found('server', 'v1.25.9+k3s1', { 'no-deploy': 'traefik' })).toEqual([]);
    for (const version of ['v1.28.6+k3s1', 'v1.29.1+k3s1', 'v1.34.1+k3s1'])
      expect(found('server', version, { 'embedded-registry': true })).toEqual([]);
    expect(found('server', 'v1.29.0+k3s1', { 'embedded-registry': true })).toHaveLength(1);
  });

  it.each([
    ['helm-controller-arg', ['v1.34.10', 'v1.35.7', 'v1.36.3'], ['v1.33.13', 'v1.34.9', 'v1.36.2']],
    ['write-kubeconfig-name', ['v1.37.0'], ['v1.36.4']],
    ['etcd-s3-config-secret', ['v1.30.3', 'v1.31.0'], ['v1.30.2']],
    ['secrets-encryption-provider', ['v1.30.12', 'v1.33.0'], ['v1.32.3']],
    ['supervisor-metrics', ['v1.30.2', 'v1.36.0'], []],
  ])('begin with a patch release: %s', (setting, having, lacking) => {
    const lacks = (release: string): boolean =>
      found('server', `${release}+k3s1`, {}, [`--${setting}=x`]).length > 0;
    expect([having.filter(lacks), lacking.filter(lacks)]).toEqual([[], lacking]);
  });

  it('are fatal for agents and as flags, but not in the config file of a server', () => {
    const odd = { 'quite-something-else': 1 };
    expect(found('agent', 'v1.33.4+k3s1', odd)[0]?.isFatal).toBe(true);
    expect(found('server', 'v1.33.4+k3s1', odd)[0]?.isFatal).toBe(false);
    expect(found('server', 'v1.33.4+k3s1', {}, ['--quite-something-else'])[0]?.isFatal).toBe(true);
    expect(found('server', 'v1.28.5+k3s1', { 'embedded-registry': true })[0]?.isFatal).toBe(false);
  });

  it.each<[string, Role, Record<string, unknown>, string[], boolean]>([
    ['unknown to an agent', 'agent', { 'quite-something-else': 1 }, [], false],
    ['unknown, as a flag', 'server', {}, ['--quite-something-else'], false],
    ['misspelt', 'server', { 'tls-sans': 'a' }, [], true],
    ['of servers, on an agent', 'agent', { 'tls-san': 'a' }, [], true],
    ['removed long ago', 'server', { 'no-deploy': 'traefik' }, [], true],
  ])(
    'are errors only if known to be wrong, in releases newer than fleet knows: %s',
    (_case, role, config, args, isFatal) => {
      expect(found(role, 'v1.99.0+k3s1', config, args)).toEqual([expect.objectContaining({ isFatal })]);
    },
  );
});

describe('what must be the same on all servers', () => {
  const server = (host: string, config: Record<string, unknown>, args: string[] = []) => ({
    host,
    config,
    args,
  });

  it('can be written in different ways', () => {
    expect(
      disagreements([
        server('s1', { 'cluster-cidr': '10.42.0.0/16,fd00::/56', 'disable-network-policy': true }),
        server('s2', { 'cluster-cidr': ['10.42.0.0/16', 'fd00::/56'] }, ['--disable-network-policy']),
        server('s3', { 'disable-network-policy': 'true' }, ['--cluster-cidr=10.42.0.0/16,fd00::/56']),
      ]),
    ).toEqual([]);
    expect(disagreements([server('s1', { 'flannel-backend': 'vxlan' }), server('s2', {})])).toEqual([]);
    expect(disagreements([server('s1', { disable: ['traefik'] }), server('s2', {})])).toEqual([]);
    const dns = (text: string) => ({ 'service-cidr': '10.43.0.0/16,fd00:43::/112', 'cluster-dns': text });
    expect(
      disagreements([
        server('s1', { 'cluster-cidr': '10.42.0.0/16,fd00::/56', ...dns('10.43.0.10,fd00:43::a') }),
        server('s2', { 'cluster-cidr': '10.42.7.1/16, fd00:0:0::/56', ...dns('10.43.0.10, FD00:43:0::A') }),
      ]),
    ).toEqual([]);
    const services = { 'service-cidr': '10.96.0.0/16' };
    expect(
      disagreements([server('s1', { ...services, 'cluster-dns': '10.96.0.10' }), server('s2', services)]),
    ).toEqual([]);
  });

  it('is not: the same networks in another order', () => {
    const servers = ['10.42.0.0/16,fd00::/56', 'fd00::/56,10.42.0.0/16'].map((text, index) =>
      server(`s${index}`, { 'cluster-cidr': text }),
    );
    expect(disagreements(servers)).toMatchObject([{ setting: 'cluster-cidr', isFatal: true }]);
  });

  it.each([
    ['cluster-cidr', { 'cluster-cidr': '10.44.0.0/16' }, '10.44.0.0/16'],
    ['flannel-backend', { 'flannel-backend': 'none' }, 'none'],
    ['secrets-encryption', { 'secrets-encryption': true }, 'true'],
    ['embedded-registry', { 'embedded-registry': true }, 'true'],
    ['supervisor-metrics', { 'supervisor-metrics': true }, 'true'],
    ['cluster-dns', { 'cluster-dns': '10.43.0.53' }, '10.43.0.53'],
    ['disable: servicelb', { disable: ['traefik', 'servicelb'] }, 'off'],
    ['disable-kube-proxy', { 'disable-kube-proxy': true }, 'true'],
  ])('is not: %s', (setting, config, value) => {
    const [found, ...more] = disagreements([server('s1', config), server('s2', {})]);
    expect(found?.setting).toBe(setting);
    expect(found?.values.get('s1')).toBe(value);
    expect(found?.isFatal).toBe(!['disable: servicelb', 'disable-kube-proxy'].includes(setting));
    expect(more).toEqual([]);
  });
});

it.each([
  ['supervisor-port', 'v1.31.3+k3s1', 'v1.31.4+k3s1'],
  ['supervisor-metrics', 'v1.30.1+k3s1', 'v1.30.2+k3s1'],
])('servers know %s not in %s, but in %s', (setting, before, first) => {
  expect(found('server', before, { [setting]: '1' })).toMatchObject([{ dependsOnRelease: true }]);
  expect(found('server', first, { [setting]: '1' })).toEqual([]);
});
