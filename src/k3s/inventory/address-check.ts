import { isIP } from 'node:net';
import type { DeclaredProblem } from '../../core/declare-error.ts';
import { whyNotAnAddress } from '../../core/host-address.ts';
import { ifReadable } from '../../core/or-else.ts';
import { commaParts } from '../../core/words.ts';
import { connectionSettingsOf } from '../../engine/hosts/connection-settings.ts';
import { parseApiEndpoint } from '../network/rules/api-endpoint.ts';
import { readCidr } from '../network/rules/cidr.ts';
import { effectiveSetting } from '../rules/effective-setting.ts';
import { listErrors } from './entry-problems.ts';
import {
  apiClientInvalid,
  endpointWithoutPort,
  hostAddressInvalid,
  nodeIpInvalid,
  tlsSanInvalid,
} from './error-codes.ts';
import type { SharedFindings } from './shared-findings.ts';
import { variableProblem } from './variable-problem.ts';
import { settingOf } from './variables.ts';
import { sourcesOf, type WrittenNode } from './written-node.ts';

export function checkAddressForms(
  node: WrittenNode,
  severity: 'error' | 'warning',
  findings: SharedFindings,
): void {
  const { host, role } = node;
  const connection = ifReadable(() => connectionSettingsOf(host));
  if (connection !== undefined && connection.ansible_connection !== 'local') {
    const value = connection.ansible_host ?? host.name;
    const variable = host.vars.has('ansible_ssh_host') ? 'ansible_ssh_host' : 'ansible_host';
    const reason = whyNotReachable(value);
    if (reason !== undefined) {
      const problem = hostAddressInvalid({ variable, value, reason, host: host.name });
      const where = host.vars.where(variable) ?? host.where;
      findings.report(severity, variableProblem(host, variable, { ...problem, where }));
    }
  }
  // k3s does not start with a wrong node_ip.
  findings.reportAll('error', listErrors(host, 'node_ip', nodeIpProblem));
  if (role !== 'server') return;
  findings.reportAll(severity, listErrors(host, 'opt_tls_san', tlsSanProblem));
  findings.reportAll(severity, listErrors(host, 'firewall_api_clients', apiClientProblem));
}

function nodeIpProblem(value: string): DeclaredProblem | undefined {
  return isIP(value.trim()) === 0 ? nodeIpInvalid({ value }) : undefined;
}

/** An entry from a vault may have several names. */
function tlsSanProblem(text: string): DeclaredProblem | undefined {
  for (const value of commaParts(text)) {
    const reason = whyNotAnAddress(value.replace(/^\*\./, ''));
    if (reason !== undefined) return tlsSanInvalid({ value, reason });
  }
  return undefined;
}

function apiClientProblem(value: string): DeclaredProblem | undefined {
  const isValid = value === 'any' || isIP(value) !== 0 || readCidr(value) !== undefined;
  return isValid ? undefined : apiClientInvalid({ value });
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
    const { host } = node;
    const endpoint = parseApiEndpoint(ifReadable(() => settingOf(host, 'api_endpoint')) ?? '');
    if ('because' in endpoint || !endpoint.isUrl || endpoint.port !== undefined) continue;
    if (host.vars.has('api_port') || effectiveSetting('https-listen-port', sourcesOf(node)) !== undefined)
      continue;
    const serverAddresses = [
      ...servers.flatMap((one) => [one.host.name, addressOf(one)]),
      ...(ifReadable(() => settingOf(host, 'api_vip')) ?? []),
    ];
    if (!serverAddresses.includes(endpoint.host)) continue;
    findings.report('error', variableProblem(host, 'api_endpoint', endpointWithoutPort()));
  }
}
