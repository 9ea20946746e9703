import { describe, expect, test } from 'vitest';
import { stringify } from 'yaml';
import { asFleetErrors } from '../../../src/core/errors.ts';
import { type ValidationResult, validateFleet } from '../../../src/k3s/inventory/validate.ts';
import { load, loadIni, loadYaml } from '../../ansible/inventory/files-in-memory.ts';

const version = { k3s_version: 'v1.33.9+k3s1' };
const shown = (problems: ValidationResult['errors']): readonly string[] =>
  problems.map(({ code, message, fix }) => `${code} ${message} | ${fix}`);

function cluster(children: Readonly<Record<string, object>>, vars: object = {}): string {
  const groups = Object.entries(children).map(([name, hosts]) => [name, { hosts }]);
  return stringify({ k3s_cluster: { children: Object.fromEntries(groups), vars } });
}

async function checked(vars: object, own: object = {}, asksHosts = false): Promise<ValidationResult> {
  const fleet = await loadYaml(cluster({ server: { s1: own }, agent: { a1: {} } }, { ...version, ...vars }));
  return validateFleet(fleet, { asksHosts });
}

describe('addresses, node names and switches', () => {
  test.each<[object, RegExp]>([
    [{ ansible_host: '192.168.1.300' }, /^ADDRESS_INVALID .*not a valid IPv4/],
    [{ ansible_host: '192.168.1' }, /^ADDRESS_INVALID .*not a valid IPv4/],
    [{ ansible_host: 'fd00:::1' }, /^ADDRESS_INVALID .*not a valid IPv6/],
    [{ ansible_host: '192.168.1.3:2222' }, /^ADDRESS_INVALID .*ansible_port/],
    [{ ansible_host: '192.168.1.3/24' }, /^ADDRESS_INVALID /],
    [{ node_ip: '192.168.1.3/24' }, /^ADDRESS_INVALID "node_ip"/],
    [{ opt_tls_san: ['https://k3s.example.org'] }, /^ADDRESS_INVALID "opt_tls_san"/],
    [{ firewall_api_clients: ['10.0.0.0/33'] }, /^ADDRESS_INVALID "firewall_api_clients"/],
    [{ api_endpoint: 'https://s1' }, /^ADDRESS_INVALID .*Add :6443/],
    [{ hostname: 'My Pi' }, /^NODE_NAME .*a space.*hostname: my-pi/],
    [{ extra_server_args: '--node-name pi_one' }, /^NODE_NAME "extra_server_args".*Use pi-one/],
    [{ server_config_yaml: 'node-name: pi.' }, /^NODE_NAME "server_config_yaml"/],
    [{ extra_service_envs: ['K3S_NODE_NAME=pi_one'] }, /^NODE_NAME "extra_service_envs"/],
    [{ extra_server_args: '--secret-encryption' }, /Did you mean `secrets-encryption`/],
    [{ extra_server_args: '--secret-encryption --disable traefik' }, /Did you mean `secrets-encryption`/],
    [{ extra_server_args: '--clusterinit --debug' }, /Did you mean `cluster-init`/],
  ])('%j is one error', async (own, message) => {
    expect(shown((await checked({}, own)).errors)).toEqual([expect.stringMatching(message)]);
  });

  test.each<object>([
    { ansible_host: 'me@[fd00::1]' },
    { ansible_host: 'jump+my_pi' },
    { ansible_host: 'fe80::1%eth0' },
    { hostname: 'Pi-1.example.org' },
    { extra_server_args: '--node-name %H' },
    { opt_tls_san: ['*.example.org', 'fd00::1'] },
  ])('%j is valid', async (own) => {
    expect(await checked({}, own)).toMatchObject({ errors: [], warnings: [] });
  });

  test('one name for all nodes is an error', async () => {
    expect((await checked({ hostname: 'pi' })).errors).toMatchObject([{ code: 'NODE_NAME_TWICE' }]);
  });

  test('a run only warns of an odd address, which may work', async () => {
    expect(await checked({}, { ansible_host: '10.1' }, true)).toMatchObject({
      errors: [],
      warnings: [{ code: 'ADDRESS_INVALID' }],
    });
  });
});

test('hosts of a cluster that have no role are named', async () => {
  const fleet = await loadYaml(cluster({ server: { s1: {} }, agents: { a1: {}, a2: {} } }, version));
  expect(shown(validateFleet(fleet).warnings)).toEqual([
    expect.stringMatching(/^HOST_SKIPPED a1, a2 are skipped/),
  ]);
});

describe('variables of a group without a node', () => {
  const warningsWith = async (group: string, below: object, vars: object = {}) => {
    const children = { server: { hosts: { s1: {} } }, [group]: below };
    return validateFleet(
      await loadYaml(stringify({ k3s_cluster: { children, vars: { ...version, ...vars } } })),
    ).warnings;
  };
  const token = 'c2VjcmV0LXRva2VuLW9mLWEtdGVzdA';

  test.each([
    ['agent', {}],
    ['balancers', { lb1: {} }],
  ])('are named if they have slipped below %s', async (group, hosts) => {
    expect(
      await warningsWith(group, { hosts, vars: { ...version, token, cluster_context: 'lab' } }),
    ).toContainEqual(
      expect.objectContaining({
        code: 'GROUP_VARS_UNUSED',
        message: `the group "${group}" has no node, so no node gets its token and cluster_context`,
        where: expect.objectContaining({ line: expect.any(Number) }),
      }),
    );
  });

  test('may wait for its first host', async () => {
    const vars = { extra_agent_args: '--debug', node_labels: { gpu: 'yes' }, token };
    expect(await warningsWith('agent', { hosts: {}, vars }, { token })).toEqual([]);
  });
});

describe('a directory of inventories', () => {
  const at = (role: string, name: string, address: number, vars: object): string =>
    cluster({ [role]: { [name]: { ansible_host: `192.0.2.${address}` } } }, vars);
  const codesOf = async (...files: readonly string[]): Promise<readonly string[]> => {
    const contents = Object.fromEntries(files.map((text, index) => [`/inv/${index}.yml`, text]));
    return validateFleet(await load(contents, { sources: ['/inv'] })).errors.map(({ code }) => code);
  };
  const whole = (vars: object): object => ({ ...version, ...vars });

  test.each<[string, readonly string[]]>([
    ['tokens', [at('server', 's1', 1, whole({ token: 'a' })), at('server', 's2', 2, { token: 'b' })]],
    [
      'contexts, and the same host names',
      [1, 2].map((n) => at('server', 's1', n, whole({ token: 'a', cluster_context: `c${n}` }))),
    ],
    ['endpoints', [1, 2].map((n) => at('server', `s${n}`, n, whole({ api_endpoint: `lb${n}` })))],
    [
      'servers that make their own tokens',
      [1, 2].map((n) => at('server', `s${n}`, n, whole({ api_vip: '192.0.2.50' }))),
    ],
    [
      'agents of other servers',
      [
        at('server', 's1', 1, whole({ token: 'a', api_endpoint: 'a' })),
        at('agent', 'a1', 2, whole({ token: 'b', api_endpoint: 'b' })),
      ],
    ],
  ])('with different %s is not merged', async (_name, files) => {
    expect(await codesOf(...files)).toEqual(['CLUSTERS_MERGED']);
  });

  test.each<[string, readonly string[]]>([
    [
      'roles',
      [at('server', 's1', 1, whole({ token: 'a' })), at('agent', 'a1', 2, whole({ token: 'for-agents' }))],
    ],
    ['racks', [at('server', 's1', 1, whole({ token: 'a' })), at('server', 's2', 2, {})]],
    ['racks with the same token', [1, 2].map((n) => at('server', `s${n}`, n, whole({ token: 'a' })))],
    [
      'overrides',
      [
        at('server', 's1', 1, whole({ token: 'a' })),
        cluster({ server: { s1: {} } }, whole({ token: 'b' })),
        cluster({}, { token: 'c' }),
      ],
    ],
  ])('of one cluster may be split by %s', async (_name, files) => {
    expect(await codesOf(...files)).toEqual([]);
  });
});

describe('limits hold for the whole inventory', () => {
  const times = (count: number, line: (index: number) => string): string =>
    Array.from({ length: count }, (_, index) => `${line(index)}\n`).join('');

  test.each([
    ['a product of ranges', 'a[1:9999]b[1:9999]\n', 'hosts'],
    ['many ranges', times(300, (n) => `r${n}-[1:9999]`), 'hosts'],
    ['a range in many groups', times(3000, (n) => `[g${n}]\nn[1:99999]`), 'group memberships'],
    [
      'a range below many groups',
      `[big]\nn[1:99999]\n${times(3000, (n) => `[g${n}:children]\nbig`)}`,
      'group memberships',
    ],
    [
      'a range with many variables',
      `n[1:99999] ${times(3000, (n) => `v${n}=1`).replaceAll('\n', ' ')}\n`,
      'host variables',
    ],
    ['groups nested downwards', `${times(20_000, (n) => `[g${n}:children]\ng${n + 1}`)}[g20000]\n`, 'levels'],
    ['groups nested upwards', `[g0]\n${times(5000, (n) => `[g${n + 1}:children]\ng${n}`)}`, 'levels'],
    ['many groups', times(60_000, (n) => `[g${n}]`), 'groups'],
  ])('%s', async (_name, text, noun) => {
    const errors = await loadIni(text).then(() => [], asFleetErrors);
    expect(errors).toMatchObject([
      {
        code: 'INVENTORY_TOO_LARGE',
        message: expect.stringMatching(`more than [\\d,]+ ${noun}`),
        where: { line: expect.any(Number) },
      },
    ]);
  });

  test('and for the nodes of a cluster, before each is checked', async () => {
    const { errors } = validateFleet(await loadIni('[server]\ns1\n[agent]\nn[1:20000]\n'));
    expect(errors).toMatchObject([{ code: 'INVENTORY_TOO_LARGE' }]);
  });

  test('over all of its files', async () => {
    const files = { '/inv/a': 'a[1:60000]\n', '/inv/b': 'b[1:60000]\n' };
    await expect(load(files, { sources: ['/inv'] })).rejects.toThrow('more than 100,000 hosts');
  });
});
