import { isIP } from 'node:net';
import type { DeclaredProblem } from '../../core/declare-error.ts';
import { whyNotAnAddress } from '../../core/host-address.ts';
import { ifReadable } from '../../core/or-else.ts';
import { connectionSettingsOf } from '../../engine/hosts/connection-settings.ts';
import { parseApiEndpoint } from '../rules/api-endpoint.ts';
import { readCidr } from '../rules/cidr.ts';
import { effectiveSetting } from '../rules/effective-setting.ts';
import {
  apiClientInvalid,
  endpointWithoutPort,
  hostAddressInvalid,
  nodeIpInvalid,
  tlsSanInvalid,
} from './error-codes.ts';
import type { SharedFindings } from './shared-findings.ts';
import { variableProblem } from './variable-problem.ts';
import { sourcesOf, type WrittenNode } from './written-node.ts';

export function checkAddressForms(
  node: WrittenNode,
  severity: 'error' | 'warning',
  findings: SharedFindings,
): void {
  const { host, role, values } = node;
  const report = (name: string, problem: DeclaredProblem): void => {
    const where = host.vars.where(name) ?? host.where;
    // k3s does not start with a wrong node_ip.
    findings.report(
      name === 'node_ip' ? 'error' : severity,
      variableProblem(host, name, { ...problem, where }),
    );
  };
  const list = (name: string): readonly string[] => ifReadable(() => values.list(name)) ?? [];
  const connection = ifReadable(() => connectionSettingsOf(host));
  if (connection !== undefined && connection.ansible_connection !== 'local') {
    const value = connection.ansible_host ?? host.name;
    const variable = host.vars.has('ansible_ssh_host') ? 'ansible_ssh_host' : 'ansible_host';
    const reason = whyNotReachable(value);
    if (reason !== undefined)
      report(variable, hostAddressInvalid({ variable, value, reason, host: host.name }));
  }
  for (const value of list('node_ip'))
    if (isIP(value.trim()) === 0) report('node_ip', nodeIpInvalid({ value }));
  if (role !== 'server') return;
  for (const name of list('opt_tls_san')
    .flatMap((text) => text.split(','))
    .map((text) => text.trim())) {
    const reason = name === '' ? undefined : whyNotAnAddress(name.replace(/^\*\./, ''));
    if (reason !== undefined) report('opt_tls_san', tlsSanInvalid({ value: name, reason }));
  }
  for (const client of list('firewall_api_clients')) {
    const isValid = client === 'any' || isIP(client) !== 0 || readCidr(client) !== undefined;
    if (!isValid) report('firewall_api_clients', apiClientInvalid({ value: client }));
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
    findings.report('error', variableProblem(host, 'api_endpoint', endpointWithoutPort()));
  }
}
