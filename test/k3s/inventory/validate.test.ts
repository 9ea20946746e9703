import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { Ajv } from 'ajv';
import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { loadFleet } from '../../../src/ansible/inventory/load-fleet.ts';
import { asFleetErrors, formatPlace } from '../../../src/core/errors.ts';
import { connectionSettingsOf } from '../../../src/engine/hosts/connection-settings.ts';
import { clusterContaining, clusterOf, clustersOf } from '../../../src/k3s/inventory/cluster.ts';
import { inventorySchema } from '../../../src/k3s/inventory/inventory-schema.ts';
import { settingsOf } from '../../../src/k3s/inventory/settings.ts';
import { validateFleet } from '../../../src/k3s/inventory/validate.ts';
import { allVariables } from '../../../src/k3s/inventory/variables.ts';
import { taintText } from '../../../src/k3s/rules/node-marks.ts';
import { loadYaml } from '../../ansible/inventory/files-in-memory.ts';

const GOOD = `k3s_cluster:
  children:
    server: {hosts: {s1: }}
    agent: {hosts: {a1: , a2: }}
  vars:
    k3s_version: v1.33.4+k3s1
`;

async function codes(text: string, what: 'errors' | 'warnings' = 'errors'): Promise<readonly string[]> {
  return validateFleet(await loadYaml(text))[what].map(
    (problem) =>
      `${problem.code}${problem.where === undefined ? '' : ` ${formatPlace(problem.where).replace('/inv/hosts.yml:', '')}`}`,
  );
}

describe('a cluster that is wrong', () => {
  test.each([
    ['nothing', GOOD, []],
    ['no version', GOOD.replace(/ {4}k3s_version.*\n/, '    x: 1\n'), ['K3S_VERSION_MISSING 3:22']],
    ['an invalid version', GOOD.replace('v1.33.4+k3s1', 'v1.33.4'), ['K3S_VERSION_FORM 6:5']],
    ['a version that YAML made a number', GOOD.replace('v1.33.4+k3s1', '1.30'), ['K3S_VERSION_FORM 6:5']],
    ['a channel', GOOD.replace('v1.33.4+k3s1', 'stable'), []],
    ['a minor', GOOD.replace('v1.33.4+k3s1', 'v1.33'), []],
    ['a host in both groups', GOOD.replace('a1: ,', 's1: ,'), ['HOST_IN_BOTH 3:22']],
    [
      'a setting that k3s does not have',
      `${GOOD}    server_config_yaml: "tls-sans: [a]"\n    extra_agent_args: --node-labels=a=b\n`,
      ['K3S_SETTING 7:26', 'K3S_SETTING 8:23'],
    ],
    [
      'an embedded registry for a release without one',
      `${GOOD.replace('v1.33.4+k3s1', 'v1.28.5+k3s1')}    embedded_registry: yes\n`,
      ['K3S_SETTING 7:5'],
    ],
    ['a virtual address', `${GOOD}    api_vip: 10.0.0.10,fd00::10\n`, []],
    ['a virtual address with a typing error', `${GOOD}    api_vip: 10.0.0.1O\n`, ['API_VIP 7:5']],
    ['two virtual addresses of one family', `${GOOD}    api_vip: [10.0.0.10, 10.0.0.11]\n`, ['API_VIP 7:26']],
    ['a virtual address that pods can get', `${GOOD}    api_vip: 10.42.0.10\n`, ['API_VIP 7:5']],
    [
      'a virtual address that a node has',
      `${GOOD.replace('s1: ', 's1: {ansible_host: 10.0.0.5}')}    api_vip: 10.0.0.5\n`,
      ['API_VIP 7:5'],
    ],
    [
      'a manifest with the name of an add-on of k3s',
      `${GOOD}    extra_manifests: [manifests/app.yaml, manifests/traefik.yml]\n`,
      ['MANIFEST_NAME 7:43'],
    ],
    [
      'a manifest that replaces a disabled add-on, under another name',
      `${GOOD}    extra_manifests: [traefik.own.yml]\n    extra_server_args: --disable traefik --disable=ccm\n`,
      [],
    ],
    ['an unclosed quote', `${GOOD}    extra_server_args: --node-label 'a=b\n`, ['ARGS_QUOTES 7:5']],
    [
      'an unknown connection type for a node',
      `${GOOD}    ansible_connection: winrm\n`,
      ['VARIABLE_TYPE 7:5'],
    ],
    [
      'an unknown connection type for a machine outside the cluster',
      `${GOOD}windows: {hosts: {w1: {ansible_connection: winrm}}}\n`,
      [],
    ],
    ['an embedded registry', `${GOOD}    embedded_registry: true\n`, []],
    [
      'servers that disagree',
      GOOD.replace('s1: }', 's1: , s2: , s3: {extra_server_args: --flannel-backend=none}}'),
      ['SERVERS_DISAGREE'],
    ],
    ['an invalid label', `${GOOD}    node_labels: [disk=ssd, disk]\n`, ['VARIABLE_TYPE 7:29']],
    [
      'an invalid taint of a group, on a host with its own taints',
      `${GOOD.replace('a2: ', 'a2: {node_taints: []}')}    node_taints: [a=b:Never]\n`,
      ['VARIABLE_TYPE 7:19'],
    ],
    [
      'two servers and a database',
      `${GOOD.replace('s1: }', 's1: , s2: }')}    use_external_database: yes\n`,
      [],
    ],
    [
      'two servers and a database in flags',
      `${GOOD.replace('s1: }', 's1: , s2: }')}    extra_server_args: --datastore-endpoint=x\n`,
      [],
    ],
    [
      'two servers and a database in the config',
      `${GOOD.replace('s1: }', 's1: , s2: }')}    server_config_yaml: |\n      datastore-endpoint: x\n`,
      [],
    ],
    [
      'two servers and a database in the environment',
      `${GOOD.replace('s1: }', 's1: , s2: }')}    extra_service_envs: [K3S_DATASTORE_ENDPOINT=x]\n`,
      [],
    ],
    [
      'the same address twice',
      GOOD.replace('a1: , a2: ', 'a1: {ansible_host: 10.0.0.1}, a2: {ansible_host: 10.0.0.1}'),
      ['ADDRESS_TWICE 4:56'],
    ],
    [
      'the same address on two ports',
      GOOD.replace(
        'a1: , a2: ',
        'a1: {ansible_host: h, ansible_port: 1}, a2: {ansible_host: h, ansible_port: 2}',
      ),
      [],
    ],
    [
      'a wrong type',
      `${GOOD}    api_port: many\n    ansible_become: perhaps\n`,
      ['VARIABLE_TYPE 7:5', 'VARIABLE_TYPE 8:5'],
    ],
    [
      'types that Ansible forgives',
      `${GOOD}    api_port: "6443"\n    ansible_become: "yes"\n    user_kubectl: "false"\n    token: 12345\n`,
      [],
    ],
    [
      'a config that is no YAML',
      `${GOOD}    server_config_yaml: |\n      # fine\n      a: [1\n      b: 2\n`,
      ['CONFIG_YAML 10:7'],
    ],
    ['a config that is a list', `${GOOD}    agent_config_yaml: |\n      - a\n`, ['CONFIG_YAML 8:7']],
    ['a template that cannot be', `${GOOD}    api_endpoint: "{{ nope }}"\n`, ['TEMPLATE_UNDEFINED 7:5']],
    ['a broken value nobody reads', `${GOOD}    mine: "{{ nope }}"\n`, []],
    [
      'flags of servers that agents could not template',
      `${GOOD.replace('s1: ', 's1: {level: 2}')}    extra_server_args: "--v={{ level }}"\n`,
      [],
    ],
    ['no server', 'agent: {hosts: {a: }}\n', ['CLUSTER_NONE']],
    ['other names of groups', 'master: {hosts: {a: }}\nnode: {hosts: {b: }}\n', ['CLUSTER_NONE']],
    [
      'hosts of no cluster are not its concern',
      `${GOOD}switches: {hosts: {sw: {ansible_become_method: enable, ansible_user: "{{ gone }}", api_prt: 1}}}\n`,
      [],
    ],
    ['no host', 'server: {hosts: {}}\n', ['HOSTS_NONE']],
  ])('%s', async (_what, text, expected) => {
    expect(await codes(text)).toEqual(expected);
  });

  test('everything at once', async () => {
    const text = `${GOOD.replace('s1: }', 's1: , s2: , a1: , s3: }').replace('v1.33.4+k3s1', 'x')}    api_port: 0\n`;
    expect((await codes(text)).map((code) => code.split(' ')[0])).toEqual([
      'K3S_VERSION_FORM',
      'VARIABLE_TYPE',
      'HOST_IN_BOTH',
    ]);
  });

  test.each([
    ['1.30', 'Write it in quotes ("v1.30"): YAML reads 1.30 as the number 1.3.'],
    ['v1.33.4', 'k3s versions end in +k3sN: perhaps v1.33.4+k3s1.'],
    ['newest', expect.stringContaining('or a channel: stable')],
  ])('the fault of k3s_version: %s says how to write it', async (version, fix) => {
    const { errors } = validateFleet(await loadYaml(GOOD.replace('v1.33.4+k3s1', version)));
    expect(errors.map((error) => error.fix)).toEqual([fix]);
  });

  test('a wrong word is refused with all valid ones', async () => {
    const { errors } = validateFleet(await loadYaml(`${GOOD}    host_key_checking: strict\n`));
    expect(errors[0]?.message).toContain('must be yes, no or accept-new, not "strict"');
  });

  test.each([
    ['k3s_verison', 'k3s_version'],
    ['extra_server_arg', 'extra_server_args'],
    ['k3s_token', 'token'],
    ['ansible_prot', 'ansible_port'],
    ['API_ENDPOINT', 'api_endpoint'],
  ])('%s is probably %s', async (name, meant) => {
    const { warnings } = validateFleet(await loadYaml(`${GOOD}    ${name}: "1"\n`));
    expect(warnings.map((warning) => warning.message)).toEqual([expect.stringContaining(`"${meant}"`)]);
  });

  test.each([
    ['a release of a cluster that may run it', 'v1.24.17+k3s1', '', []],
    ['a newer one than fleet knows', 'v1.99.0+k3s1', '', ['K3S_VERSION_NEW 6:5']],
    [
      'its settings, by the last known list',
      'v1.99.0+k3s1',
      '    server_config_yaml: "brand-new: [a]"\n    extra_agent_args: --brand-new=a\n',
      ['K3S_VERSION_NEW 6:5', 'K3S_SETTING 7:26', 'K3S_SETTING 8:23'],
    ],
  ])('%s is no error', async (_what, release, more, doubts) => {
    const text = GOOD.replace('v1.33.4+k3s1', release) + more;
    expect([await codes(text), await codes(text, 'warnings')]).toEqual([[], doubts]);
  });

  test('servers that differ in servicelb cause only a warning', async () => {
    const text = GOOD.replace('s1: }', 's1: , s2: , s3: {extra_server_args: --disable=servicelb}}');
    expect([await codes(text), await codes(text, 'warnings')]).toEqual([[], ['SERVERS_DISAGREE']]);
  });

  test('variables of the install script that fleet sets itself have no effect', async () => {
    const { warnings } = validateFleet(
      await loadYaml(
        `${GOOD}    extra_install_envs: {INSTALL_K3S_EXEC: --debug, INSTALL_K3S_SYMLINK: skip}\n`,
      ),
    );
    expect(warnings.map(({ message, fix }) => `${message}. ${fix}`)).toEqual([
      '"extra_install_envs": INSTALL_K3S_EXEC has no effect. Move its value to extra_server_args or extra_agent_args.',
    ]);
  });

  test('other variable names cause no warning', async () => {
    const own = [
      'api_endpoint_list',
      'node_ip',
      'calico_tag',
      'hostname',
      'my_token',
      'ansible_python_interpreter',
      'server',
    ];
    expect(await codes(GOOD + own.map((name) => `    ${name}: x\n`).join(''), 'warnings')).toEqual([]);
  });
});

describe('several clusters', () => {
  const named = `
east:
  children:
    east_server: {hosts: {e1: }}
    east_agent: {hosts: {e2: }}
  vars: {server_group: east_server, agent_group: east_agent, k3s_version: stable, cluster_context: sunrise}
west:
  children:
    west_server: {hosts: {w1: }}
    west_agent: {hosts: {w2: , w3: }}
  vars: {server_group: west_server, agent_group: west_agent, k3s_version: stable}
`;
  const crossed = `
server: {hosts: {e1: , w1: }}
agent: {hosts: {e2: , w2: , w3: }}
east: {hosts: {e1: , e2: }, vars: {token: a}}
west: {hosts: {w1: , w2: , w3: }, vars: {token: b}}
all: {vars: {k3s_version: stable}}
`;
  test.each([
    ['by names of groups', named],
    ['by groups that cross', crossed],
  ])('%s', async (_how, text) => {
    const fleet = await loadYaml(text);
    expect(
      clustersOf(fleet).map((cluster) => [cluster.name, cluster.nodes.map((host) => host.name).join(' ')]),
    ).toEqual([
      ['east', 'e1 e2'],
      ['west', 'w1 w2 w3'],
    ]);
    expect(clusterOf(fleet, 'west').servers.map((host) => host.name)).toEqual(['w1']);
    expect(clusterContaining(fleet, 'w3')?.name).toBe('west');
    expect(clusterContaining(fleet, 'nobody')).toBeUndefined();
    expect(validateFleet(fleet).errors).toEqual([]);
    for (const [name, code] of [
      [undefined, 'CLUSTER_AMBIGUOUS'],
      ['north', 'CLUSTER_UNKNOWN'],
    ] as const) {
      try {
        clusterOf(fleet, name);
        expect.unreachable();
      } catch (error) {
        expect(asFleetErrors(error)[0].code).toBe(code);
      }
    }
  });
  test('of k3s-ansible as it was at first: master and node of k3s_cluster, and of nothing else', async () => {
    const hosts = 'master: {hosts: {m1: }}\nnode: {hosts: {n1: }}\n';
    const old = clusterOf(await loadYaml(`${hosts}k3s_cluster: {children: {master: , node: }}\n`));
    expect([old.serverGroup, old.agentGroup, old.nodes.map(({ name }) => name)]).toEqual([
      'master',
      'node',
      ['m1', 'n1'],
    ]);
    expect(await codes(`${hosts}kube: {children: {master: , node: }}\n`)).toEqual(['CLUSTER_NONE']);
  });
  test('by the name of its context', async () => {
    expect(clusterOf(await loadYaml(named), 'sunrise').name).toBe('east');
  });
  test('a group within one cluster selects a part of it', async () => {
    const fleet = await loadYaml(`${GOOD}small: {hosts: {s1: , a1: }}\n`);
    expect(clusterOf(fleet).name).toBe('k3s_cluster');
    expect(clusterOf(fleet, 'small').nodes.map((host) => host.name)).toEqual(['s1', 'a1']);
  });
  test('a group that is listed below two clusters is refused', async () => {
    const text = `
east: {children: {server: {hosts: {e1: }}}, vars: {token: a}}
west: {children: {server: {hosts: {w1: }}}, vars: {token: b}}
`;
    expect(await codes(text)).toEqual(['CLUSTER_MIXED 2:19']);
  });
});

describe('settings', () => {
  test('are typed, have defaults and are frozen', async () => {
    const fleet = await loadYaml(
      `${GOOD}    token: 5\n    api_port: "6444"\n    user_kubectl: "no"\n    extra_server_args: [--disable traefik, --v=2]\n    extra_service_envs: [A=1]\n    extra_install_envs: {B: true}\n    server_config_yaml: {a: [1]}\n    api_endpoint: "[fd00::1]"\n`,
    );
    const host = fleet.hosts.get('s1');
    if (host === undefined) throw new Error('no host');
    const settings = settingsOf(host);
    expect(settings).toMatchObject({
      k3sVersion: 'v1.33.4+k3s1',
      apiPort: 6444,
      extraServerArgs: '--disable traefik --v=2',
      userKubectl: false,
      extraServiceEnvs: ['A=1'],
      extraInstallEnvs: { B: 'true' },
      serverConfigYaml: 'a:\n  - 1\n',
      apiEndpoint: 'fd00::1',
      binarySource: 'auto',
      k3sServerLocation: '/var/lib/rancher/k3s',
      nodeReadyTimeoutS: 300,
    });
    expect(String(settings.token)).toBe('[secret]');
    expect(settings.token?.reveal()).toBe('5');
    expect(Object.isFrozen(settings)).toBe(true);
    expect(settingsOf(host)).toBe(settings);
  });

  test('labels and taints of all levels are combined; for the same key the level closest to the host counts', async () => {
    const fleet = await loadYaml(`k3s_cluster:
  children:
    server: {hosts: {s1: }, vars: {node_labels: 'role=server, tier=gold'}}
    agent:
      hosts: {a1: {node_labels: [disk=nvme, 'host/{{ inventory_hostname }}='], node_taints: 'gpu:NoExecute'}}
      vars: {node_labels: [disk=ssd], node_taints: [gpu=yes:NoSchedule]}
  vars: {node_labels: [site=home, disk=hdd], k3s_version: v1.33.4+k3s1}
`);
    const marks = (name: string): unknown => {
      const host = fleet.hosts.get(name);
      return host === undefined ? undefined : settingsOf(host).nodeMarks;
    };
    expect(marks('a1')).toEqual({
      labels: { site: 'home', disk: 'nvme', 'host/a1': '' },
      taints: [
        { key: 'gpu', value: 'yes', effect: 'NoSchedule' },
        { key: 'gpu', value: '', effect: 'NoExecute' },
      ],
    });
    expect(marks('s1')).toEqual({
      labels: { site: 'home', disk: 'hdd', role: 'server', tier: 'gold' },
      taints: [],
    });
  });

  test.each<[string, string, readonly string[]]>([
    [
      'a dict',
      '{disk: ssd, size: 2, fast: true, node-role.kubernetes.io/worker: }',
      ['disk=ssd', 'size=2', 'fast=true', 'node-role.kubernetes.io/worker='],
    ],
    ['one text', 'disk=ssd, size=2', ['disk=ssd', 'size=2']],
    ['texts with several', '["disk=ssd,size=2", a=b]', ['disk=ssd', 'size=2', 'a=b']],
    ['dicts in a list', '[{disk: ssd}, {key: size, value: 2}]', ['disk=ssd', 'size=2']],
    ['a template', '{zone: "{{ inventory_hostname }}"}', ['zone=s1']],
  ])('labels can be %s', async (_form, written, expected) => {
    const fleet = await loadYaml(`${GOOD}    node_labels: ${written}\n`);
    expect(validateFleet(fleet).errors).toEqual([]);
    const { labels } = settingsOf(clusterOf(fleet).servers[0] ?? expect.unreachable()).nodeMarks;
    expect(Object.entries(labels).map(([key, value]) => `${key}=${value}`)).toEqual(expected);
  });
  test.each<[string, string, readonly string[]]>([
    [
      'as they stand in a Node',
      '[{key: arch, value: arm64, effect: NoSchedule}, {key: gpu, effect: NoExecute}]',
      ['arch=arm64:NoSchedule', 'gpu:NoExecute'],
    ],
    [
      'with numbers and booleans',
      '[{key: a, value: 1, effect: NoSchedule}, {key: b, value: true, effect: NoSchedule}]',
      ['a=1:NoSchedule', 'b=true:NoSchedule'],
    ],
    ['one alone', '{key: arch, value: arm64, effect: NoSchedule}', ['arch=arm64:NoSchedule']],
    ['as texts', 'arch=arm64:NoSchedule,gpu:NoExecute', ['arch=arm64:NoSchedule', 'gpu:NoExecute']],
    [
      'by key',
      '{arch: "arm64:NoSchedule", gpu: NoExecute, disk: {value: ssd, effect: NoSchedule}}',
      ['arch=arm64:NoSchedule', 'gpu:NoExecute', 'disk=ssd:NoSchedule'],
    ],
    [
      'with an empty value',
      '["arch=:NoSchedule", {key: gpu, value: "", effect: NoSchedule}]',
      ['arch:NoSchedule', 'gpu:NoSchedule'],
    ],
  ])('taints can be written %s', async (_form, written, expected) => {
    const fleet = await loadYaml(`${GOOD}    node_taints: ${written}\n`);
    expect(validateFleet(fleet).errors).toEqual([]);
    const { taints } = settingsOf(clusterOf(fleet).servers[0] ?? expect.unreachable()).nodeMarks;
    expect(taints.map(taintText)).toEqual(expected);
  });
  test.each([
    ['node_labels', '{disk: "two words"}', 'disk=two words'],
    ['node_labels', '{disk: [a, b]}', 'disk=["a","b"]'],
    ['node_labels', '{disk: {kind: ssd}}', 'disk={"kind":"ssd"}'],
    ['node_taints', '[{key: arch, value: arm64}]', 'arch:arm64'],
    ['node_taints', '[{key: arch, effect: Never}]', 'arch:Never'],
    ['node_taints', '{arch: arm64}', 'arch:arm64'],
  ])('%s: %s is refused', async (name, written, named) => {
    const { errors } = validateFleet(await loadYaml(`${GOOD}    ${name}: ${written}\n`));
    expect(errors.map(({ message }) => message)).toEqual([expect.stringContaining(JSON.stringify(named))]);
  });
  test('of the connection', async () => {
    const fleet = await loadYaml(
      'all: {hosts: {h: {ansible_ssh_host: "[fd00::1]", ansible_port: "2222", ansible_user: me, ansible_become: "yes", ansible_password: 123, host_key_checking: accept-new}, bare: }}',
    );
    const settings = (name: string): unknown => {
      const host = fleet.hosts.get(name);
      return host === undefined ? undefined : connectionSettingsOf(host);
    };
    expect(settings('bare')).toEqual({ name: 'bare' });
    expect(JSON.parse(JSON.stringify(settings('h')))).toEqual({
      name: 'h',
      ansible_host: 'fd00::1',
      ansible_port: 2222,
      ansible_user: 'me',
      ansible_become: true,
      ansible_password: '[secret]',
      ansible_ssh_host_key_checking: 'accept-new',
    });
  });

  test('of the connection, where a setting stands under several names: as Ansible, the one with ssh', async () => {
    const fleet = await loadYaml(`
all:
  hosts:
    both: {ansible_ssh_host: 192.0.2.1, ansible_host: 10.0.0.1, ansible_ssh_port: 2222, ansible_ssh_user: me, ansible_ssh_private_key_file: ssh}
    me@node1: {ansible_ssh_user: ""}
    node2: {ansible_host: 'me@[fd00::2]', ansible_user: root}
  vars: {ansible_port: 22, ansible_private_key_file: plain}
`);
    expect([...fleet.hosts.values()].map((host) => connectionSettingsOf(host))).toEqual([
      {
        name: 'both',
        ansible_host: '192.0.2.1',
        ansible_port: 2222,
        ansible_user: 'me',
        ansible_ssh_private_key_file: 'ssh',
      },
      {
        name: 'me@node1',
        ansible_host: 'node1',
        ansible_port: 22,
        ansible_user: 'me',
        ansible_ssh_private_key_file: 'plain',
      },
      {
        name: 'node2',
        ansible_host: 'fd00::2',
        ansible_port: 22,
        ansible_user: 'root',
        ansible_ssh_private_key_file: 'plain',
      },
    ]);
  });
});

describe('inventory-sample.yml', () => {
  const path = fileURLToPath(new URL('../../../inventory-sample.yml', import.meta.url));
  const text = readFileSync(path, 'utf8');
  const isValid = new Ajv({ strict: false }).compile(inventorySchema());

  test('is a valid inventory, also with every setting that it shows', async () => {
    for (const uncommented of [text, text.replace(/^( {4,10})# (?=[a-z_0-9]+:| {2})/gm, '$1')]) {
      const fleet = await loadYaml(uncommented);
      const { errors, warnings } = validateFleet(fleet);
      expect([...errors, ...warnings].map((problem) => problem.message)).toEqual([]);
      isValid(parse(uncommented));
      expect(isValid.errors ?? []).toEqual([]);
    }
    expect((await loadFleet({ sources: [path] })).hosts.size).toBe(3);
  });

  test('names the schema for editors, and knows only variables that fleet knows', () => {
    expect(text.split('\n')[0]).toBe('# yaml-language-server: $schema=./schemas/inventory.schema.json');
    const known = new Set(allVariables().map((info) => info.name));
    const named = [...text.matchAll(/^ {4}(?:# )?([a-z0-9_]+): \S/gm)].map((match) => match[1] ?? '');
    expect(
      named.filter((name) => !known.has(name) && !['children', 'server', 'agent'].includes(name)),
    ).toEqual([]);
  });

  test('the schema tells wrong from right', () => {
    expect(isValid({ all: { vars: { api_port: 'x' } } })).toBe(false);
    expect(isValid({ all: { vars: { api_port: '{{ x }}', other: [1] }, hosts: null } })).toBe(true);
    expect(isValid({ all: { oops: {} } })).toBe(false);
    expect(isValid({ plugin: 'x' })).toBe(false);
  });
});

test('every variable is described in one sentence', () => {
  for (const info of allVariables()) {
    expect(info.description, info.name).toMatch(/^\S.*[.]$/);
    expect(info.name).toMatch(/^[a-z0-9_]+$/);
  }
});

describe('the token', () => {
  test.each([
    ['token: changeme!', ['TOKEN_WEAK 7:5']],
    ['token: some-SUPER-DEDEUPER-secret-password', ['TOKEN_WEAK 7:5']],
    ['token: q7Vd2mXw9LbT4hR', ['TOKEN_WEAK 7:5']],
    ['token: abcabcabcabcabcabc', ['TOKEN_WEAK 7:5']],
    [`token: K10${'a1'.repeat(32)}::server:abc`, ['TOKEN_WEAK 7:5']],
    ['extra_server_args: --token abc', ['TOKEN_WEAK 3:22']],
    ['token: q7Vd2mXw9LbT4hRz', []],
    [`token: K10${'a1'.repeat(32)}::k3x9ab.0123456789abcdef`, []],
    ['token: ""', []],
  ])('%s draws the warnings %j', async (line, warnings) => {
    expect(await codes(`${GOOD}    ${line}\n`, 'warnings')).toEqual(warnings);
  });
});
