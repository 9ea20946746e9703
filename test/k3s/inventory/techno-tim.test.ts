import { describe, expect, it } from 'vitest';
import type { LoadedFleet } from '../../../src/ansible/inventory/loaded-fleet.ts';
import { clusterOf } from '../../../src/k3s/inventory/cluster.ts';
import { normalizeValue } from '../../../src/k3s/inventory/normalize-value.ts';
import { settingsOf } from '../../../src/k3s/inventory/settings.ts';
import { chartsOfTechnoTim } from '../../../src/k3s/inventory/techno-tim/charts.ts';
import { impliedByTechnoTim } from '../../../src/k3s/inventory/techno-tim/implied.ts';
import { validateFleet } from '../../../src/k3s/inventory/validate.ts';
import { load } from '../../ansible/inventory/files-in-memory.ts';

const hosts = `[master]
10.9.0.11
10.9.0.12
10.9.0.13

[node]
10.9.0.21

[k3s_cluster:children]
master
node
`;

const usual = `k3s_version: v1.33.4+k3s1
apiserver_endpoint: 10.9.0.5
k3s_token: aVeryPrivateWord
system_timezone: Your/Timezone
cluster_cidr: 10.52.0.0/16
metal_lb_ip_range: 10.9.0.80-10.9.0.90
metal_lb_controller_tag_version: v0.14.8
`;

/** An inventory in the layout of the playbook. @param more lines of its all.yml besides the usual ones */
function inventory(more = '', { all = usual, ini = hosts } = {}): Promise<LoadedFleet> {
  return load(
    { '/inv/hosts.ini': ini, '/inv/group_vars/all.yml': `${all}${more}` },
    { sources: ['/inv/hosts.ini'], normalizeValue, implied: impliedByTechnoTim },
  );
}

async function first(...written: Parameters<typeof inventory>) {
  const [server] = clusterOf(await inventory(...written)).servers;
  if (server === undefined) throw new Error('the inventory has no server');
  return { server, settings: settingsOf(server), charts: chartsOfTechnoTim(server.vars) };
}

const codesOf = async (...written: Parameters<typeof inventory>) => {
  const { errors, warnings } = validateFleet(await inventory(...written));
  return {
    errors: errors.map(({ code, message }) => `${code} ${message}`),
    warnings: warnings.map(({ code, message }) => `${code} ${message}`),
  };
};

describe('an inventory of techno-tim’s playbook', () => {
  it('says in its own words what fleet calls otherwise', async () => {
    const { server, settings } = await first(
      'custom_registries: true\ncustom_registries_yaml: "mirrors: {docker.io: {endpoint: [https://r.example]}}"\nproxy_env: {HTTP_PROXY: "http://p:3128", NO_PROXY: "10.0.0.0/8,.lan"}\n',
    );
    expect(settings.apiVip).toEqual(['10.9.0.5']);
    expect(settings.token?.reveal()).toBe('aVeryPrivateWord');
    expect(settings.registriesConfigYaml).toContain('https://r.example');
    expect(settings.extraServiceEnvs).toEqual(['HTTP_PROXY=http://p:3128', 'NO_PROXY=10.0.0.0/8,.lan']);
    expect(server.vars.get('timezone')).toBeUndefined();
    expect(String(server.vars.where('token')?.line)).toBe('3');
  });

  it('is complete: nothing is missing, and nothing is warned of', async () => {
    expect(await codesOf()).toEqual({ errors: [], warnings: [] });
  });

  it('has faults under its own names', async () => {
    const { errors } = await codesOf('custom_registries: true\ncustom_registries_yaml: 5\n');
    expect(errors[0]).toMatch(/^VARIABLE_TYPE "custom_registries_yaml" \(registries_config_yaml\) must be/);
  });

  it('keeps its variables for Ansible as they are', async () => {
    const { server } = await first();
    expect(server.vars.names()).not.toContain('token');
  });

  it('uses registries only where they are switched on', async () => {
    const { settings } = await first('custom_registries: false\ncustom_registries_yaml: "mirrors: {}"\n');
    expect(settings.registriesConfigYaml).toBeUndefined();
  });

  it('has the network of its pods in arguments alone', async () => {
    expect((await first()).settings.clusterCidr).toBeUndefined();
    const own = await first('', { all: 'k3s_version: v1.33.4+k3s1\ncluster_cidr: 10.52.0.0/16\n' });
    expect(own.settings.clusterCidr).toBe('10.52.0.0/16');
  });

  it.each([
    ['token: other\napi_vip: 10.9.0.6\n', 'other', ['10.9.0.6']],
    ['api_vip: ""\n', 'aVeryPrivateWord', []],
    ['api_endpoint: k3s.example.org\n', 'aVeryPrivateWord', []],
  ])('gives way to fleet’s own variables: %j', async (more, token, addresses) => {
    const { settings } = await first(more);
    expect([settings.token?.reveal(), settings.apiVip]).toEqual([token, addresses]);
  });

  it('is one without the group k3s_cluster too', async () => {
    const { servers, agents } = clusterOf(
      await inventory('', { ini: '[master]\nm1 ansible_host=10.9.0.11\n[node]\nn1\n' }),
    );
    expect([servers.length, agents.length]).toEqual([1, 1]);
  });

  it.each([
    ['its name', '[master]\n10.9.0.5\n[k3s_cluster:children]\nmaster\n'],
    ['ansible_host', '[master]\nm1 ansible_host=10.9.0.5\n[k3s_cluster:children]\nmaster\n'],
  ])('may name the address of its only server, by %s, which then needs no other', async (_, ini) => {
    expect((await first('', { ini })).settings.apiVip).toEqual([]);
  });

  it('lets several clusters in one inventory have their own tokens', async () => {
    const two = await load(
      {
        '/inv/hosts.yml': `all:
  vars: {k3s_version: v1.33.4+k3s1}
  children:
    one: {hosts: {a: }, vars: {apiserver_endpoint: 10.9.0.5, k3s_token: first, server_group: one}}
    two: {hosts: {b: }, vars: {apiserver_endpoint: 10.9.0.6, k3s_token: second, server_group: two}}
`,
      },
      { implied: impliedByTechnoTim },
    );
    const tokens = ['one', 'two'].map((name) =>
      clusterOf(two, name).servers.map((host) => settingsOf(host).token?.reveal()),
    );
    expect(tokens).toEqual([['first'], ['second']]);
  });
});

describe('the charts of an inventory of techno-tim’s playbook', () => {
  it.each([
    ['', { version: '0.14.8', addresses: ['10.9.0.80-10.9.0.90'], mode: 'layer2' }],
    ['kube_vip_lb_ip_range: 10.9.0.70-10.9.0.75\n', { addresses: ['10.9.0.70-10.9.0.75'] }],
    [
      'metal_lb_mode: bgp\nmetal_lb_bgp_my_asn: "64513"\nmetal_lb_bgp_peer_asn: "64512"\nmetal_lb_bgp_peer_address: 10.9.0.1\n',
      { mode: 'bgp', asn: '64513', peers: [{ address: '10.9.0.1', asn: '64512' }] },
    ],
  ])('have MetalLB with its addresses: %j', async (more, desired) => {
    const { charts } = await first(more);
    expect(charts).toEqual([expect.objectContaining({ name: 'metallb', ...desired })]);
  });

  it('have the defaults of its roles', async () => {
    const { charts } = await first('', { all: 'apiserver_endpoint: 10.9.0.5\nk3s_token: abc\n' });
    expect(charts).toEqual([
      { name: 'metallb', version: '0.14.3', addresses: ['192.168.30.80-192.168.30.90'], mode: 'layer2' },
    ]);
  });

  it('begin with the network of the pods', async () => {
    const calico = await first('calico_iface: eth1\ncalico_tag: v3.28.0\ncalico_ebpf: true\n');
    expect(calico.charts.map(({ name }) => name)).toEqual(['calico-endpoint', 'calico', 'metallb']);
    expect(calico.charts[1]).toMatchObject({
      version: 'v3.28.0',
      bootstrap: true,
      values: {
        installation: {
          calicoNetwork: {
            ipPools: [{ cidr: '10.52.0.0/16', encapsulation: 'VXLANCrossSubnet' }],
            nodeAddressAutodetectionV4: { interface: 'eth1' },
            linuxDataplane: 'BPF',
          },
        },
      },
    });
    const taint = 'extra_server_args: --node-taint node-role.kubernetes.io/master=true:NoSchedule\n';
    expect((await first(`calico_iface: eth1\n${taint}`)).settings.extraServerArgs).toContain(
      'node-role.kubernetes.io/control-plane=true:NoSchedule',
    );
    expect((await first(taint)).settings.extraServerArgs).toContain('/master=true');
    const cilium = await first('cilium_iface: eth1\ncilium_tag: v1.16.0\ncilium_bgp: true\n');
    expect(cilium.charts.map(({ name }) => name)).toEqual(['cilium', 'cilium-bgp']);
    expect(cilium.charts[0]).toMatchObject({
      version: '1.16.0',
      values: { devices: 'eth1', ipv4NativeRoutingCIDR: '10.52.0.0/16', bgpControlPlane: { enabled: true } },
    });
  });

  it('stay beside those of the inventory’s own list', async () => {
    const chart = '{name: podinfo, repository: "https://charts.example.org"}';
    const objects = '{name: metallb, objects: []}';
    const both = await first(`charts: [${objects}, ${chart}]\n`);
    expect(both.settings.charts.map(({ name }) => name)).toEqual(['metallb', 'podinfo']);
    expect(both.settings.charts[0]?.source.from).toBe('objects');
  });
});

describe('what fleet does otherwise than techno-tim’s playbook', () => {
  it('is an error if the cluster would not be what the inventory says', async () => {
    const { errors } = await codesOf('kube_vip_bgp: true\n');
    expect(errors).toEqual([
      expect.stringMatching(/^PLAYBOOK_SETTING "apiserver_endpoint" is an address .* BGP/),
    ]);
    expect((await codesOf('kube_vip_bgp: true\napi_endpoint: 10.9.0.5\n')).errors).toEqual([]);
  });

  it('is a warning if something else has to do it', async () => {
    const { errors, warnings } = await codesOf('proxmox_lxc_configure: true\n');
    expect(errors).toEqual([]);
    expect(warnings).toEqual([expect.stringMatching(/^PLAYBOOK_SETTING "proxmox_lxc_configure"/)]);
  });
});
