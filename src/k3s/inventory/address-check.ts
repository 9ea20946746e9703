import { isIP } from 'node:net';
import { whyNotAnAddress } from '../../core/host-address.ts';
import { ifReadable } from '../../core/or-else.ts';
import { connectionSettingsOf } from '../../engine/hosts/connection-settings.ts';
import { parseApiEndpoint } from '../rules/api-endpoint.ts';
import { readCidr } from '../rules/cidr.ts';
import { effectiveSetting } from '../rules/effective-setting.ts';
import type { SharedFindings } from './shared-findings.ts';
import { variableProblem } from './variable-problem.ts';
import { sourcesOf, type WrittenNode } from './written-node.ts';

export function checkAddressForms(
  node: WrittenNode,
  severity: 'error' | 'warning',
  findings: SharedFindings,
): void {
  const { host, role, values } = node;
  const report = (name: string, text: string, because: string | undefined, fix: string): void => {
    if (because === undefined) return;
    const message = `"${name}": ${JSON.stringify(text)} ${because}`;
    const where = host.vars.where(name) ?? host.where;
    // k3s does not start with a wrong node_ip.
    findings.report(
      name === 'node_ip' ? 'error' : severity,
      variableProblem(host, name, { code: 'ADDRESS_INVALID', message, fix, where }),
    );
  };
  const list = (name: string): readonly string[] => ifReadable(() => values.list(name)) ?? [];
  const connection = ifReadable(() => connectionSettingsOf(host));
  if (connection !== undefined && connection.ansible_connection !== 'local') {
    const address = connection.ansible_host ?? host.name;
    const fix = `Set ansible_host of ${host.name} to its IP address or DNS name alone. A port belongs in ansible_port.`;
    report(
      host.vars.has('ansible_ssh_host') ? 'ansible_ssh_host' : 'ansible_host',
      address,
      whyNotReachable(address),
      fix,
    );
  }
  for (const address of list('node_ip')) {
    const because = isIP(address.trim()) === 0 ? 'is not an IP address' : undefined;
    report(
      'node_ip',
      address,
      because,
      'Write one of the host addresses, without a prefix length: 192.168.1.10.',
    );
  }
  if (role !== 'server') return;
  for (const name of list('opt_tls_san')
    .flatMap((text) => text.split(','))
    .map((text) => text.trim())) {
    const because = name === '' ? undefined : whyNotAnAddress(name.replace(/^\*\./, ''));
    report('opt_tls_san', name, because, 'Write a DNS name or an IP address, without scheme and port.');
  }
  for (const client of list('firewall_api_clients')) {
    const isValid = client === 'any' || isIP(client) !== 0 || readCidr(client) !== undefined;
    const because = isValid ? undefined : 'is neither an IP address nor a network';
    report('firewall_api_clients', client, because, 'Write for example 10.0.0.0/8, or any.');
  }
}

/** An alias in ssh_config may have any characters, so only the usual mistakes count. */
function whyNotReachable(address: string): string | undefined {
  const isMistake = /^[\d.]*\.[\d.]*$|^[\da-f.]*:[\da-f:.]*$|[\s,]|:\d*$|:\/\/|\/\d+$|\.\./i.test(address);
  return isMistake ? whyNotAnAddress(address) : undefined;
}

/** `https://SERVER` means port 443, where the server would have to listen instead of its ingress controller. */
export function checkEndpointPort(servers: readonly WrittenNode[], findings: SharedFindings): void {
  const addressOf = ({ host }: WrittenNode): string | undefined =>
    ifReadable(() => connectionSettingsOf(host).ansible_host);
  for (const node of servers) {
    const { host, values } = node;
    const endpoint = parseApiEndpoint(ifReadable(() => values.text('api_endpoint'))?.trim() ?? '');
    if ('because' in endpoint || !endpoint.isUrl || endpoint.port !== undefined) continue;
    if (host.vars.has('api_port') || effectiveSetting('https-listen-port', sourcesOf(node)) !== undefined)
      continue;
    const serverAddresses = [
      ...servers.flatMap((one) => [one.host.name, addressOf(one)]),
      ...(ifReadable(() => values.list('api_vip')) ?? []),
    ];
    if (!serverAddresses.includes(endpoint.host)) continue;
    const problem = {
      code: 'ADDRESS_INVALID',
      message:
        '"api_endpoint" is the URL of a server without a port, which means 443, but k3s listens on 6443',
      fix: 'Add :6443 to it, or :443 to have the servers listen there.',
    };
    findings.report('error', variableProblem(host, 'api_endpoint', problem));
  }
}
