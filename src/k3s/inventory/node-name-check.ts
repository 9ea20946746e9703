import { ifReadable } from '../../core/or-else.ts';
import { withHostName } from '../rules/command-line.ts';
import { effectiveSetting } from '../rules/effective-setting.ts';
import { nodeNameProblem } from '../rules/node-name.ts';
import type { SharedFindings } from './shared-findings.ts';
import { variableProblem } from './variable-problem.ts';
import { sourcesOf, type WrittenNode } from './written-node.ts';

/** The kernel's limit for a host name. */
const maxHostNameLength = 64;

/** Checks the node names that the inventory sets. Those that come from the hosts are left to `fleet check`. */
export function checkNodeNames(nodes: readonly WrittenNode[], findings: SharedFindings): void {
  const owners = new Map<string, string>();
  for (const node of nodes) {
    const { host, values } = node;
    const report = (variable: string, code: string, message: string, fix: string): void =>
      findings.report('error', variableProblem(host, variable, { code, message, fix }), code);
    const hostname = ifReadable(() => values.text('hostname'))?.trim() || undefined;
    const configured = configuredName(node, hostname);
    const hostnameProblem = hostname === undefined ? undefined : nodeNameProblem(hostname);
    // With node-name, the host name only has to be valid for the kernel.
    const isOnlyLong = hostname?.length === maxHostNameLength && /^[a-z\d.-]+$/i.test(hostname);
    if (hostnameProblem !== undefined && !(isOnlyLong && configured !== undefined)) {
      const message = `"hostname": ${JSON.stringify(hostname)} ${hostnameProblem.because}`;
      report('hostname', 'NODE_NAME', message, `Set hostname: ${hostnameProblem.suggestion} for this host.`);
    }
    if (effectiveSetting('disable-agent', sourcesOf(node)) === 'true') continue;
    const { name, variable } = configured ?? { name: hostname, variable: 'hostname' };
    if (name === undefined) continue;
    const problem = configured === undefined ? undefined : nodeNameProblem(name);
    if (problem !== undefined) {
      const message = `"${variable}": the node name ${JSON.stringify(name)} ${problem.because}`;
      report(variable, 'NODE_NAME', message, `Use ${problem.suggestion} instead.`);
    }
    const owner = owners.get(name.toLowerCase()) ?? host.name;
    owners.set(name.toLowerCase(), owner);
    if (owner !== host.name) {
      const message = `"${variable}": ${owner} and ${host.name} would both be the node ${name.toLowerCase()}`;
      report(
        variable,
        'NODE_NAME_TWICE',
        message,
        'Give each host its own name, for example "{{ inventory_hostname }}".',
      );
    }
  }
}

/** `node-name` and the variable that sets it. The name is `undefined` if it depends on the host. */
function configuredName(
  node: WrittenNode,
  hostname: string | undefined,
): { readonly name: string | undefined; readonly variable: string } | undefined {
  const sources = sourcesOf(node);
  const written = effectiveSetting('node-name', sources);
  if (written === undefined) return undefined;
  const inArgs =
    effectiveSetting('node-name', { args: sources.args, env: new Map(), configs: [] }) !== undefined;
  if (!inArgs) {
    const inConfig = effectiveSetting('node-name', { ...sources, env: new Map() }) !== undefined;
    const envVariable = JSON.stringify(node.host.vars.raw('extra_service_envs') ?? '').includes(
      'K3S_NODE_NAME',
    )
      ? 'extra_service_envs'
      : 'extra_install_envs';
    return { name: written, variable: inConfig ? `${node.role}_config_yaml` : envVariable };
  }
  // systemd fills in specifiers and environment variables.
  const name = hostname === undefined ? written : withHostName(written, hostname);
  return { name: /[%$]/.test(name) ? undefined : name, variable: `extra_${node.role}_args` };
}
