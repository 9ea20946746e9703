import { describe, expect, it } from 'vitest';
import type { HostView } from '../../../src/engine/step.ts';
import { writtenNetwork } from '../../../src/k3s/network/addresses.ts';
import { endpointUrl, listenPortOf, mayHaveKeptPort } from '../../../src/k3s/network/api-address.ts';
import { serverJoinUrl } from '../../../src/k3s/network/join-url.ts';
import { k3sInstallStep } from '../../../src/k3s/node/install.ts';
import { k3sNode } from '../../../src/k3s/node-view/node.ts';
import { k3sSetting } from '../../../src/k3s/node-view/written-settings.ts';
import { nodesOf } from '../rules/inventory-of.ts';

const disk = '/mnt/ssd/k3s';

const view = async (vars: Readonly<Record<string, unknown>>, on = 's1'): Promise<HostView> =>
  (await nodesOf({ servers: ['s1', 's2'], agents: ['a1'], vars }))(on);

describe('the data folder of a server', () => {
  it.each<[string, Readonly<Record<string, unknown>>]>([
    ['in the variable', { k3s_server_location: `${disk}/` }],
    ['as a flag', { extra_server_args: `--data-dir ${disk}` }],
    ['as a short flag', { extra_server_args: ['--debug', `-d=${disk}`] }],
    ['in config.yaml', { server_config_yaml: `data-dir: ${disk}\n` }],
    ['as a mapping', { server_config_yaml: { 'data-dir': disk } }],
    ['in the environment', { extra_service_envs: [`K3S_DATA_DIR=${disk}`] }],
    ['for the install script', { extra_install_envs: { K3S_DATA_DIR: disk } }],
    [
      'in several places, of which k3s uses the flag',
      { k3s_server_location: '/a', server_config_yaml: 'data-dir: /b\n', extra_server_args: `-d ${disk}` },
    ],
  ])('is known to all steps and to agents, wherever it is written: %s', async (_where, vars) => {
    expect(k3sNode(await view(vars)).settings.k3sServerLocation).toBe(disk);
    const { servers } = k3sInstallStep.look({}, await view(vars, 'a1')) as unknown as {
      servers: { factFor: (host: string) => { key: string } };
    };
    expect(servers.factFor('s2').key).toContain(disk);
  });

  it('is not that of an agent, nor after a word at which k3s stops reading', async () => {
    const vars = { extra_server_args: `--data-dir ${disk}` };
    expect(k3sNode(await view(vars, 'a1')).settings.k3sServerLocation).toBe('/var/lib/rancher/k3s');
    const loose = { extra_server_args: `traefik --data-dir ${disk}` };
    expect(k3sNode(await view(loose)).settings.k3sServerLocation).toBe('/var/lib/rancher/k3s');
  });
});

it('fleet’s variables are settings of k3s too, unless the user says something else', async () => {
  const node = k3sNode(
    await view({
      cluster_cidr: '10.50.0.0/16',
      service_cidr: '10.51.0.0/16',
      node_ip: '10.0.0.1',
      extra_server_args: '--service-cidr=10.52.0.0/16',
    }),
  );
  expect(['cluster-cidr', 'service-cidr', 'node-ip'].map((name) => k3sSetting(node, name))).toEqual([
    '10.50.0.0/16',
    '10.52.0.0/16',
    '10.0.0.1',
  ]);
});

describe('the port of api_endpoint, and that of the servers', () => {
  it.each<[string, Readonly<Record<string, unknown>>, string, number]>([
    ['nothing is said', {}, 'https://10.0.0.1:6443', 6443],
    ['only the port', { api_port: 7443 }, 'https://10.0.0.1:7443', 7443],
    ['a server’s own address', { api_endpoint: '10.0.0.2', api_port: 7443 }, 'https://10.0.0.2:7443', 7443],
    ['a server’s name', { api_endpoint: 'S1', api_port: 7443 }, 'https://S1:7443', 7443],
    ['a load balancer', { api_endpoint: '10.0.9.9', api_port: 8443 }, 'https://10.0.9.9:8443', 6443],
    [
      'a load balancer before servers at another port',
      { api_endpoint: 'lb.example.org', extra_server_args: '--https-listen-port=7443' },
      'https://lb.example.org:6443',
      7443,
    ],
    [
      'a proxy on a server',
      { api_endpoint: '10.0.0.1', api_port: 6443, server_config_yaml: 'https-listen-port: 7443\n' },
      'https://10.0.0.1:6443',
      7443,
    ],
    [
      'only k3s’ own setting',
      { server_config_yaml: 'https-listen-port: 7443\n' },
      'https://10.0.0.1:7443',
      7443,
    ],
  ])('%s', async (_what, vars, endpoint, port) => {
    for (const on of ['s1', 'a1']) {
      const host = await view(vars, on);
      const node = k3sNode(host);
      expect(endpointUrl(node)).toBe(endpoint);
      const url = `https://10.0.0.2:${port}`;
      const direct = { ...node, settings: { ...node.settings, apiEndpoint: undefined } };
      expect(serverJoinUrl(direct, host, writtenNetwork(node.cluster, host.fleet), 's2')).toBe(url);
      expect(listenPortOf(node.peer('s2'))).toBe(port);
    }
  });

  it('servers can have kept another one only behind a foreign address', async () => {
    const may = async (vars: Readonly<Record<string, unknown>>) => mayHaveKeptPort(k3sNode(await view(vars)));
    expect(await may({ api_endpoint: 'lb.example.org', api_port: 8443 })).toBe(true);
    expect(await may({ api_endpoint: '10.0.0.1', api_port: 8443 })).toBe(false);
    expect(await may({ api_port: 8443 })).toBe(false);
    expect(await may({ api_endpoint: 'lb', extra_server_args: '--https-listen-port 6443' })).toBe(false);
  });
});
