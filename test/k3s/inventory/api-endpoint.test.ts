import { describe, expect, it } from 'vitest';
import { validateFleet } from '../../../src/k3s/inventory/validate.ts';
import { nodeIn, writtenNetwork } from '../../../src/k3s/network/addresses.ts';
import { clientUrl, listenPortOf } from '../../../src/k3s/network/api-address.ts';
import { certificateNames } from '../../../src/k3s/network/certificate-names.ts';
import { agentJoinUrl } from '../../../src/k3s/network/join-url.ts';
import { k3sNode } from '../../../src/k3s/node-view/node.ts';
import { nodesOf } from '../rules/inventory-of.ts';

describe('api_endpoint', () => {
  it.each([
    ['10.0.0.1:6443', {}, 'https://10.0.0.1:6443', '10.0.0.1', 6443],
    ['https://10.0.0.1:7443', {}, 'https://10.0.0.1:7443', '10.0.0.1', 7443],
    ['lb.example.org:8443', {}, 'https://lb.example.org:8443', 'lb.example.org', 6443],
    ['lb.example.org:8443', { api_port: 8443 }, 'https://lb.example.org:8443', 'lb.example.org', 6443],
    ['HTTPS://lb.example.org:6443/', {}, 'https://lb.example.org:6443', 'lb.example.org', 6443],
    ['https://lb.example.org', {}, 'https://lb.example.org:443', 'lb.example.org', 6443],
    ['https://lb.example.org', { api_port: 8443 }, 'https://lb.example.org:8443', 'lb.example.org', 6443],
    ['[fd00::9]:8443', {}, 'https://[fd00::9]:8443', 'fd00::9', 6443],
    ['https://[fd00::9]:8443', {}, 'https://[fd00::9]:8443', 'fd00::9', 6443],
    ['fd00::9:443', {}, 'https://[fd00::9:443]:6443', 'fd00::9:443', 6443],
    ['admin@my_lb', {}, 'https://my_lb:6443', 'my_lb', 6443],
    [
      '10.0.0.1:8443',
      { server_config_yaml: 'https-listen-port: 6444' },
      'https://10.0.0.1:8443',
      '10.0.0.1',
      6444,
    ],
  ])('%s with %j is %s', async (api_endpoint, vars, url, certificateName, listenPort) => {
    const host = await nodesOf({ agents: ['a1'], vars: { api_endpoint, ...vars } });
    const server = k3sNode(host('s1'));
    const network = writtenNetwork(server.cluster, host('s1').fleet);
    expect(validateFleet(host('s1').fleet).errors).toEqual([]);
    expect(agentJoinUrl(k3sNode(host('a1')), host('a1'), network, undefined, 's1')).toBe(url);
    expect(clientUrl(server)).toBe(url);
    expect(listenPortOf(server)).toBe(listenPort);
    expect(
      certificateNames(server, host('s1'), {
        isInstalled: false,
        addresses: nodeIn(network, 's1'),
        onDisk: {},
      }),
    ).toEqual([...new Set([certificateName, '10.0.0.1'])]);
  });

  it.each([
    ['http://lb:6443', {}, 'serves only https'],
    ['https://lb:6443/k8s', {}, 'has a path'],
    ['192.0.2.50/24', {}, 'prefix length'],
    ['lb:0', {}, 'from 1 to 65535'],
    ['lb:70000', {}, 'from 1 to 65535'],
    ['lb:', {}, 'from 1 to 65535'],
    [':6443', {}, 'has no host'],
    ['lb:6443:6443', {}, 'contains ":"'],
    ['192.0.2.300:6443', {}, 'not a valid IPv4 address'],
    ['fd00:::1', {}, 'not a valid IPv6 address'],
    ['https://fd00::1', {}, 'without brackets'],
    ['lb one', {}, 'contains a space'],
    ['lb1,lb2', {}, 'contains ","'],
    ['https://me:hunter2@lb:6443', {}, '"https://…@lb:6443" has a user name'],
    ['lb:8443', { api_port: 6443 }, 'has the port 8443, but api_port is 6443'],
    ['lb:8443', { api_port: 'x' }, '"api_port" must be'],
  ])('%s with %j is refused', async (api_endpoint, vars, message) => {
    const host = await nodesOf({ agents: ['a1'], vars: { api_endpoint, ...vars } });
    expect(validateFleet(host('s1').fleet).errors).toMatchObject([
      { message: expect.stringContaining(message), where: { line: expect.any(Number) } },
    ]);
  });
});
