import type { DeclaredProblem } from '../../core/declare-error.ts';
import { ifReadable } from '../../core/or-else.ts';
import { effectiveSetting } from '../rules/effective-setting.ts';
import { nodeNameProblem } from '../rules/node-name.ts';
import { withHostName } from '../systemd/command-line.ts';
import { hostnameInvalid, nodeNameInvalid, nodeNameTwice } from './error-codes.ts';
import type { SharedFindings } from './shared-findings.ts';
import { variableName, variableProblem } from './variable-problem.ts';
import { settingOf } from './variables.ts';
import { sourcesOf, type WrittenNode } from './written-node.ts';

/** The kernel's limit for a host name. */
const maxHostNameLength = 64;

/** Checks the node names that the inventory sets. Those that come from the hosts are left to `fleet check`. */
export function checkNodeNames(nodes: readonly WrittenNode[], findings: SharedFindings): void {
  const owners = new Map<string, string>();
  for (const node of nodes) {
    const { host } = node;
    const report = (variable: string, problem: DeclaredProblem): void =>
      findings.report('error', variableProblem(host, variable, problem), problem.code);
    const hostname = ifReadable(() => settingOf(host, 'hostname')) || undefined;
    const configured = configuredName(node, hostname);
    const hostnameProblem = hostname === undefined ? undefined : nodeNameProblem(hostname);
    // With node-name, the host name only has to be valid for the kernel.
    const isOnlyLong = hostname?.length === maxHostNameLength && /^[a-z\d.-]+$/i.test(hostname);
    if (
      hostname !== undefined &&
      hostnameProblem !== undefined &&
      !(isOnlyLong && configured !== undefined)
    ) {
      const { because: reason, suggestion } = hostnameProblem;
      report('hostname', hostnameInvalid({ name: hostname, reason, suggestion }));
    }
    if (effectiveSetting('disable-agent', sourcesOf(node)) === 'true') continue;
    const { name, variable } = configured ?? { name: hostname, variable: 'hostname' };
    if (name === undefined) continue;
    const problem = configured === undefined ? undefined : nodeNameProblem(name);
    if (problem !== undefined) {
      const { because: reason, suggestion } = problem;
      report(variable, nodeNameInvalid({ variable: variableName(host, variable), name, reason, suggestion }));
    }
    const owner = owners.get(name.toLowerCase()) ?? host.name;
    owners.set(name.toLowerCase(), owner);
    if (owner !== host.name) {
      const clash = { host: host.name, other: owner, node: name.toLowerCase() };
      report(variable, nodeNameTwice({ ...clash, variable: variableName(host, variable) }));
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
