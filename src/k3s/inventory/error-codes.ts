import { inventoryTooLarge, sopsMetadataMissing } from '../../ansible/inventory/error-codes.ts';
import { declareError } from '../../core/declare-error.ts';
import type { PathKey } from '../../core/object-path.ts';
import { quote } from '../../core/shell.ts';
import { listed } from '../../core/words.ts';
import { variableType } from '../../engine/hosts/error-codes.ts';
import { exampleVersion } from '../rules/example-version.ts';
import type { MarkProblem } from '../rules/mark-problems.ts';
import type { SettingDetails } from '../rules/setting-problem.ts';
import type { VariableName } from './variable-problem.ts';

type Names = readonly string[];

function quoted({ name, origin }: VariableName): string {
  return origin === undefined ? `"${name}"` : `"${origin}" (${name})`;
}

export const inventoryEmpty = declareError('HOSTS_NONE', {
  explanation: 'The inventory was read, but none of its groups lists a host.',
  message: 'the inventory has no hosts',
  fix: 'Add hosts below "hosts:" of the group server, or let `fleet init` write an inventory.',
});

interface EmptyServerGroup {
  readonly group: string;
  /** Whether `server_group` names it. */
  readonly isConfigured: boolean;
  /** The groups that probably hold the servers, the agents and the whole cluster. */
  readonly likely?: { readonly server: string; readonly agent?: string; readonly above?: string };
  readonly hasOnlyAgents: boolean;
}

export const serverGroupEmpty = declareError('CLUSTER_NONE', {
  explanation: 'The inventory has hosts, but describes no cluster: none of them is a server.',
  message: ({ group, isConfigured }: EmptyServerGroup) =>
    `no host is in the group "${group}"${isConfigured ? ' (server_group)' : ''}, so there is no cluster`,
  fix: ({ group, likely, hasOnlyAgents }) => {
    const agents = likely?.agent === undefined ? '' : ` and "agent_group: ${likely.agent}"`;
    const settings =
      likely === undefined
        ? ''
        : ` Or set "server_group: ${likely.server}"${agents} in the vars of "${likely.above ?? 'all'}".`;
    const elsewhere = hasOnlyAgents
      ? ' For agents of a server that is managed elsewhere, set api_endpoint to its address, and token.'
      : '';
    return `Put at least one host into the group ${group}.${settings}${elsewhere}`;
  },
  example: {
    group: 'server',
    isConfigured: false,
    likely: { server: 'masters', agent: 'workers' },
    hasOnlyAgents: false,
  },
});

export const clusterUnknown = declareError('CLUSTER_UNKNOWN', {
  explanation: 'The name that selects a cluster matches none in the inventory.',
  message: ({ name }: { name: string; known: Names }) => `there is no cluster "${name}"`,
  fix: ({ known }) => `Known clusters: ${known.join(', ') || 'none'}.`,
  example: { name: 'stage', known: ['staging', 'production'] },
});

export const clusterAmbiguous = declareError('CLUSTER_AMBIGUOUS', {
  explanation: 'The operation works on one cluster, and none of several is selected.',
  message: ({ clusters }: { clusters: Names }) =>
    `the inventory has ${clusters.length} clusters: ${clusters.join(', ')}`,
  fix: ({ clusters }) => `Choose one: --cluster ${clusters[0]}`,
  library: {
    fix: ({ clusters }) => `Choose one with the option cluster of loadCluster, such as ${clusters[0]}.`,
  },
  example: { clusters: ['staging', 'production'] },
});

export const groupMixesClusters = declareError('CLUSTER_MIXED', {
  explanation:
    'Several clusters use the same server group. Group names are global in an inventory, so every node would get the variables of all of them.',
  message: ({ group, parents }: { group: string; parents: Names }) =>
    `the hosts of group "${group}" are listed below ${parents.map((owner) => `"${owner}"`).join(' and ')}: Ansible makes that one group, which would mix the clusters`,
  fix: ({ group, parents }) =>
    `Give each cluster separate groups, e.g. ${parents[0] ?? 'a'}_${group}, and set "server_group" and "agent_group" in its vars.`,
  example: { group: 'server', parents: ['staging', 'production'] },
});

/** The evidence that two inventory files describe different clusters. */
export type ClusterDifference =
  | { readonly kind: 'variables'; readonly names: Names }
  | { readonly kind: 'unread-group-vars' | 'self-contained' };

interface MergedFiles {
  readonly earlier: string;
  readonly later: string;
  readonly difference: ClusterDifference;
}

export const clustersMerged = declareError('CLUSTERS_MERGED', {
  explanation:
    'As in Ansible, the groups of all inventory files are merged, which would make one cluster out of several.',
  message: (files: MergedFiles) => mergedText(files, 'read only with --all'),
  fix: ({ later }) =>
    `Add --all to treat each file as a cluster, or name one: -i ${quote(later)}. If they are one cluster, set its variables in one file only.`,
  library: {
    message: (files) => mergedText(files, 'read only if the file is loaded by itself'),
    fix: ({ later }) =>
      `Call loadCluster for each file, such as ${later}. If they are one cluster, set its variables in one file only.`,
  },
  example: {
    earlier: 'inventory/production.yml',
    later: 'inventory/staging.yml',
    difference: { kind: 'variables', names: ['token'] },
  },
});

function mergedText({ earlier, later, difference }: MergedFiles, whenRead: string): string {
  const because =
    difference.kind === 'variables'
      ? `they have different nodes, and a different ${listed(difference.names)}`
      : difference.kind === 'unread-group-vars'
        ? `each has servers, and group_vars that are ${whenRead}`
        : 'each has its own servers and its own k3s_version';
  return `${earlier} and ${later} describe different clusters, but would be merged into one: ${because}`;
}

export const serverNeeded = declareError('NO_SERVER', {
  explanation: 'The operation needs a server, and the inventory has none that it can use.',
  message: ({ command, agentGroup }: { command: string; agentGroup: string }) =>
    `${command} needs a server, and the inventory has only agents (group "${agentGroup}") of a cluster that is managed elsewhere`,
  fix: 'Run it where the servers are managed. Only to uninstall k3s from an agent and delete its local volumes, run fleet reset --limit HOST, then on a server: sudo k3s kubectl delete node NAME.',
  library: {
    fix: 'Use the inventory of the servers. Only to uninstall k3s from an agent and delete its local volumes, call reset on a cluster that is loaded with the option limit, then run on a server: sudo k3s kubectl delete node NAME.',
  },
  example: { command: 'fleet kubeconfig', agentGroup: 'agent' },
});

export const tooManyNodes = inventoryTooLarge.variant({
  message: ({ maxNodes }: { maxNodes: number }) =>
    `the inventory has more than ${maxNodes.toLocaleString('en')} nodes`,
  fix: 'Correct the ranges, or split the inventory into one for each cluster.',
  example: { maxNodes: 20_000 },
});

export const hostsWithoutRole = declareError('HOST_SKIPPED', {
  explanation:
    "A host is in the cluster's group, but is neither a server nor an agent; or it is an agent that belongs to no servers. This is a warning.",
  message: ({
    hosts,
    group,
    serverGroup,
    agentGroup,
  }: {
    hosts: Names;
    group: string;
    serverGroup: string;
    agentGroup: string;
  }) => `${skipped(hosts)}: in the group "${group}", but in neither "${serverGroup}" nor "${agentGroup}"`,
  fix: ({ group }) => `Put nodes into one of these groups, and other hosts outside of "${group}".`,
  example: { hosts: ['node1'], group: 'k3s_cluster', serverGroup: 'server', agentGroup: 'agent' },
});

export const agentsWithoutServers = hostsWithoutRole.variant({
  message: ({ hosts, agentGroup }: { hosts: Names; agentGroup: string }) =>
    `${skipped(hosts)}: in the group "${agentGroup}", but without the token, cluster_context and api_endpoint of any servers`,
  fix: 'Give an agent the settings of its servers, or put it into a group with only them.',
  example: { hosts: ['node1'], agentGroup: 'agent' },
});

export const groupVarsUnused = declareError('GROUP_VARS_UNUSED', {
  explanation:
    'A group without a server or an agent has settings of the cluster, which no node has. Usually its `vars` are indented too far. This is a warning.',
  message: ({ group, names }: { group: string; names: Names; cluster: string }) =>
    `the group "${group}" has no node, so no node gets its ${listed(names)}`,
  fix: ({ cluster }) =>
    `If they are meant for the cluster, move them to the vars of "${cluster}": check the indentation.`,
  example: { group: 'agent', names: ['token', 'api_endpoint'], cluster: 'k3s_cluster' },
});

const maxListedHosts = 5;

function skipped(hosts: Names): string {
  const more = hosts.length > maxListedHosts ? ` and ${hosts.length - maxListedHosts} more` : '';
  return `${hosts.slice(0, maxListedHosts).join(', ')}${more} ${hosts.length === 1 ? 'is' : 'are'} skipped`;
}

export const hostInBothRoles = declareError('HOST_IN_BOTH', {
  explanation: 'A host is listed as a server and as an agent, but a node has only one role.',
  message: ({ host, serverGroup, agentGroup }: { host: string; serverGroup: string; agentGroup: string }) =>
    `${host} is in both "${serverGroup}" and "${agentGroup}"`,
  fix: 'Remove it from one of them. Servers run workloads too, unless they are tainted.',
  example: { host: 'server1', serverGroup: 'server', agentGroup: 'agent' },
});

const correctAddress = 'Correct ansible_host of one of them: one machine can be only one node.';

export const addressTwice = declareError('ADDRESS_TWICE', {
  explanation: 'Two hosts of the inventory have the same address.',
  message: ({
    host,
    other,
    address,
    port,
  }: {
    host: string;
    other: string;
    address: string;
    port: number | string;
  }) => `${host} and ${other} have the same address ${address}${port === 22 ? '' : ` and port ${port}`}`,
  fix: correctAddress,
  example: { host: 'node2', other: 'node1', address: '192.0.2.21', port: 22 },
});

export const localHostTwice = addressTwice.variant({
  message: ({ host, other }: { host: string; other: string }) =>
    `${host} and ${other} are both this machine (ansible_connection: local)`,
  fix: correctAddress,
  example: { host: 'node2', other: 'node1' },
});

export const serversEven = declareError('SERVERS_EVEN', {
  explanation:
    'etcd needs more than half of its members, so an even number of servers tolerates no more failures than one server less. This is a warning.',
  message: ({ cluster, count }: { cluster: string; count: number; agentGroup: string }) =>
    `cluster "${cluster}" has ${count} servers with embedded etcd: ${count === 2 ? 'if one fails, the other stops too' : `${count} survive no more failures than ${count - 1}`}`,
  fix: ({ count, agentGroup }) =>
    `Make it ${count - 1} or ${count + 1} servers: move one to "${agentGroup}", or add one.`,
  example: { cluster: 'production', count: 2, agentGroup: 'agent' },
});

/** The message does not say which rule applies, because that would help to guess the token. */
export const tokenWeak = declareError('TOKEN_WEAK', {
  explanation:
    'Whoever guesses the token and reaches a server gets administrator access to the cluster. This is a warning.',
  message: ({ minLength }: { minLength: number }) =>
    `the token is easy to guess: it is from an example, repetitive, or shorter than ${minLength} characters`,
  fix: 'For a new cluster, use the output of `openssl rand -hex 32`. For a running cluster, run `fleet rotate token`.',
  example: { minLength: 16 },
});

interface Disagreement {
  readonly cluster: string;
  readonly serverGroup: string;
  readonly setting: string;
  /** Without values if the setting is a secret. */
  readonly servers: readonly { readonly host: string; readonly value?: string }[];
  readonly isFatal: boolean;
}

export const serversDisagree = declareError('SERVERS_DISAGREE', {
  explanation:
    'The servers of a cluster have different values for a k3s setting that applies to the whole cluster. It is an error if k3s would refuse the join of a server, and otherwise a warning.',
  message: ({ cluster, setting, servers, isFatal }: Disagreement) =>
    `the servers of "${cluster}" disagree on ${setting}, which ${isFatal ? 'must' : 'should'} be the same on all: ${servers.map(({ host, value }) => (value === undefined ? host : `${value} on ${host}`)).join(', ')}`,
  fix: ({ serverGroup }) => `Set it once, in the variables of the group ${serverGroup}.`,
  example: {
    cluster: 'production',
    serverGroup: 'server',
    setting: 'flannel-backend',
    servers: [
      { host: 'server1', value: 'vxlan' },
      { host: 'server2', value: 'host-gw' },
    ],
    isFatal: true,
  },
});

interface MissingVersion {
  readonly cluster: string;
  /** `undefined` if no node of the cluster has a version. */
  readonly hosts?: Names;
  /** The group to set it in; `undefined` if the variable exists, but is empty. */
  readonly group?: string;
}

const versionExamples = `e.g. "k3s_version: ${exampleVersion}" or "k3s_version: stable"`;

export const versionMissing = declareError('K3S_VERSION_MISSING', {
  explanation: 'Every node needs k3s_version, which has no default.',
  message: ({ cluster, hosts }: MissingVersion) =>
    `k3s_version is not set for ${hosts === undefined ? `cluster "${cluster}"` : `${hosts.slice(0, maxListedHosts).join(', ')}${hosts.length > maxListedHosts ? ' …' : ''}`}`,
  fix: ({ group }) =>
    group === undefined
      ? `Give it a value there, ${versionExamples}.`
      : `Set it in the vars of "${group}", ${versionExamples}.`,
  example: { cluster: 'production', group: 'k3s_cluster' },
});

export const versionMissingOnHost = versionMissing.variant({
  message: 'k3s_version is not set',
  fix: `Set it in the vars of the cluster, ${versionExamples}.`,
});

const exampleSetting: SettingDetails = {
  setting: 'tls-sans',
  written: 'tls-sans',
  reason: `is not a setting of a k3s server ${exampleVersion}`,
  correction: 'Did you mean `tls-san`?',
};

export const settingInVariableInvalid = declareError('K3S_SETTING', {
  explanation:
    'A k3s flag or config key has a name or a value that k3s does not accept, or has no effect. The error shows its position, and the values that k3s accepts.',
  message: ({ variable, written, reason }: SettingDetails & { variable: VariableName }) =>
    `${quoted(variable)}: ${written} ${reason}`,
  fix: ({ correction }) => correction,
  example: { ...exampleSetting, variable: { name: 'server_config_yaml' } },
});

export const settingInvalid = settingInVariableInvalid.variant({
  message: ({ written, reason }: SettingDetails) => `${written} ${reason}`,
  fix: ({ correction }) => correction,
  about: ({ setting, written, argument = '' }) => ({ settings: [setting, written, argument] }),
  example: exampleSetting,
});

export const embeddedRegistryUnsupported = settingInVariableInvalid.variant({
  message: ({ reason }: { setting: 'embedded-registry'; reason: string; correction: string }) =>
    `"embedded_registry" ${reason}`,
  fix: ({ correction }) => correction,
  example: {
    setting: 'embedded-registry',
    reason: 'needs a list of registries, because v1.29.2+k3s1 does not support the wildcard "*"',
    correction: 'List the registries under mirrors in registries_config_yaml, or use v1.29.3+k3s1 or newer.',
  },
});

export const installVariableIgnored = settingInVariableInvalid.variant({
  message: ({ setting }: { setting: string; replacement: string; hasReplacement: boolean }) =>
    `"extra_install_envs": ${setting} has no effect`,
  fix: ({ replacement, hasReplacement }) =>
    hasReplacement ? `Remove it: ${replacement} takes precedence.` : `Move its value to ${replacement}.`,
  example: { setting: 'INSTALL_K3S_VERSION', replacement: 'k3s_version', hasReplacement: true },
});

export const networkInvalid = declareError('K3S_NETWORK', {
  explanation: 'The pod, service or node addresses of the cluster do not fit together.',
  message: ({ setting, reason }: { setting: string; reason: string; correction: string }) =>
    `${setting} ${reason}`,
  fix: ({ correction }) => correction,
  example: {
    setting: 'cluster-cidr',
    reason: 'is 192.0.2.0/24, which contains the address 192.0.2.11 of server1',
    correction: 'Set "cluster_cidr: 10.42.0.0/16".',
  },
});

export const nodeIpLacksFamily = networkInvalid.variant({
  message: ({ nodeIp, family }: { nodeIp: string; family: string }) =>
    `the node's address is ${nodeIp}, but pods get ${family} addresses too`,
  fix: ({ family }) => `Add its ${family} address to node_ip, after a comma.`,
  example: { nodeIp: '192.0.2.21', family: 'IPv6' },
});

export const hostAddressInvalid = declareError('ADDRESS_INVALID', {
  explanation: 'A variable that holds an IP address, a DNS name or a network has a value of another form.',
  message: ({ variable, value, reason }: { variable: string; value: string; reason: string; host: string }) =>
    `"${variable}": ${JSON.stringify(value)} ${reason}`,
  fix: ({ host }) =>
    `Set ansible_host of ${host} to its IP address or DNS name alone. A port belongs in ansible_port.`,
  example: {
    variable: 'ansible_host',
    value: '192.0.2.256',
    reason: 'is not a valid IPv4 address',
    host: 'node1',
  },
});

export const nodeIpInvalid = hostAddressInvalid.variant({
  message: ({ value }: { value: string }) => `"node_ip": ${JSON.stringify(value)} is not an IP address`,
  fix: ({ value }) =>
    `Write one of the host addresses${value.includes('/') ? ', without a prefix length' : ', for example'}: 192.168.1.10.`,
  example: { value: '192.0.2.21/24' },
});

export const tlsSanInvalid = hostAddressInvalid.variant({
  message: ({ value, reason }: { value: string; reason: string }) =>
    `"opt_tls_san": ${JSON.stringify(value)} ${reason}`,
  fix: ({ value }) =>
    value.includes(':')
      ? 'Write a DNS name or an IP address, without scheme and port.'
      : 'Write a valid DNS name or IP address, for example k3s.example.org or 192.0.2.10.',
  example: { value: 'k3s.example.com:6443', reason: 'contains ":", which is not valid in a host name' },
});

export const apiClientInvalid = hostAddressInvalid.variant({
  message: ({ value }: { value: string }) =>
    `"firewall_api_clients": ${JSON.stringify(value)} is neither an IP address nor a network`,
  fix: 'Write for example 10.0.0.0/8, or any.',
  example: { value: 'office.example.com' },
});

export const endpointWithoutPort = hostAddressInvalid.variant({
  message: '"api_endpoint" is the URL of a server without a port, which means 443, but k3s listens on 6443',
  fix: 'Add :6443 to it, or :443 to have the servers listen there.',
});

interface InvalidName {
  readonly name: string;
  readonly reason: string;
  readonly suggestion: string;
}

const exampleName: InvalidName = {
  name: 'node_1',
  reason: 'contains "_", but Kubernetes accepts only letters, digits, "-" and "." in a node name',
  suggestion: 'node-1',
};

export const hostnameInvalid = declareError('NODE_NAME', {
  explanation:
    'Kubernetes would not register a node with this name. It must be a DNS subdomain name of at most 63 characters.',
  message: ({ name, reason }: InvalidName) => `"hostname": ${JSON.stringify(name)} ${reason}`,
  fix: ({ suggestion }) => `Set hostname: ${suggestion} for this host.`,
  example: exampleName,
});

export const nodeNameInvalid = hostnameInvalid.variant({
  message: ({ variable, name, reason }: InvalidName & { variable: VariableName }) =>
    `${quoted(variable)}: the node name ${JSON.stringify(name)} ${reason}`,
  fix: ({ suggestion }) => `Use ${suggestion} instead.`,
  example: { ...exampleName, variable: { name: 'extra_agent_args' } },
});

export const nodeNameTwice = declareError('NODE_NAME_TWICE', {
  explanation: 'Two hosts would register with the same node name, which must be unique in a cluster.',
  message: ({
    variable,
    host,
    other,
    node,
  }: {
    variable: VariableName;
    host: string;
    other: string;
    node: string;
  }) => `${quoted(variable)}: ${other} and ${host} would both be the node ${node}`,
  fix: 'Give each host its own name, for example "{{ inventory_hostname }}".',
  example: { variable: { name: 'hostname' }, host: 'node2', other: 'node1', node: 'worker' },
});

export const vaultTagMissing = declareError('VAULT_TAG', {
  explanation: 'A variable holds the output of ansible-vault as a plain string, which is not decrypted.',
  message: ({ variable }: { variable: VariableName }) =>
    `${quoted(variable)} is encrypted but has no !vault tag, so the ciphertext would be used as its value`,
  fix: ({ variable }) =>
    `Write "${variable.name}: !vault |" above the text, in a YAML file: INI files have no tags.`,
  example: { variable: { name: 'token' } },
});

export const sopsCiphertextInSetting = sopsMetadataMissing.variant({
  message: ({ variable }: { variable: VariableName }) =>
    `${quoted(variable)} contains ciphertext of sops, which would be used as it is`,
  fix: 'Set the variable in a file of variables, and encrypt that whole file with sops. Lookups do not decrypt such files.',
  example: { variable: { name: 'server_config_yaml' } },
});

/** The value may contain a token, so the message does not quote it. */
export const argsQuoteUnclosed = declareError('ARGS_QUOTES', {
  explanation:
    'extra_server_args or extra_agent_args cannot be split into arguments, because a quote is not closed.',
  message: ({ variable }: { variable: string }) => `"${variable}" has an unclosed quote`,
  fix: 'Close it.',
  example: { variable: 'extra_server_args' },
});

export const configYamlInvalid = declareError('CONFIG_YAML', {
  explanation: 'A variable that holds a k3s config file is not a valid one.',
  message: ({ variable, syntaxError }: { variable: VariableName; syntaxError?: string }) =>
    `${quoted(variable)} ${syntaxError === undefined ? 'must hold "name: value" lines' : `is not YAML: ${syntaxError}`}`,
  fix: 'Write the text of a k3s config file: "name: value" lines with equal indentation.',
  example: { variable: { name: 'server_config_yaml' } },
});

export interface Typo {
  readonly name: string;
  readonly meant: string;
  /** `of-other-tool`: that tool still needs its own name. */
  readonly kind: 'misspelt' | 'also-set' | 'of-other-tool';
}

export const variableTypo = declareError('VARIABLE_TYPO', {
  explanation:
    'Nothing uses a variable whose name is close to one that fleet reads. If you meant the suggested variable, correct the name. This is a warning.',
  message: ({ name, meant }: Typo) => `fleet does not know the variable "${name}"; it knows "${meant}"`,
  fix: ({ name, meant, kind }) =>
    ({
      misspelt: `Rename it to "${meant}" if that is what it means.`,
      'also-set': `Remove it if nothing else uses it: "${meant}" is set too.`,
      'of-other-tool': `If it means the same, write ${meant}: "{{ ${name} }}" beside it.`,
    })[kind],
  example: { name: 'api_endpiont', meant: 'api_endpoint', kind: 'misspelt' },
});

export const inputIgnored = declareError('INPUT_IGNORED', {
  explanation:
    "A variable has the name of an input that fleet's commands hand to their playbooks. Only the command decides its value. This is a warning.",
  message: ({ name, source }: { name: string; source: string; flag?: string | undefined }) =>
    `fleet's commands set "${name}" themselves, and do not take it from ${source}`,
  fix: ({ flag }) =>
    flag === undefined
      ? 'Remove the variable, or rename it if it is one of your own.'
      : `Remove the variable, and use \`${flag}\`.`,
  library: { fix: 'Remove or rename the variable, and use the options of the operation.' },
  example: { name: 'prune_nodes', source: 'the inventory', flag: 'fleet up --prune' },
});

export const uploadRateInvalid = declareError('UPLOAD_RATE', {
  explanation: 'upload_rate must be at least one byte per second, as a number with an optional k, M or G.',
  message: ({ value }: { value: string }) =>
    `upload_rate is ${JSON.stringify(value)}, which is not a number of bytes per second`,
  fix: 'Write for example 500k, 10M or 1G.',
  example: { value: '10Mbit' },
});

export const sshDestinationInvalid = declareError('MACHINE_UNREADABLE', {
  explanation: 'A machine for a new inventory is not written as [USER@]HOST[:PORT].',
  message: ({ value }: { value: string }) => `${JSON.stringify(value)} is not a valid SSH destination`,
  fix: 'Write user@host or user@host:port, an IPv6 address with a port in brackets: user@[fd00::1]:22.',
  example: { value: 'debian@192.0.2.21:ssh' },
});

interface WrongType {
  readonly variable: VariableName;
  /** From the schema of the variable. */
  readonly reason: string;
  /** As JSON; `undefined` for a secret. */
  readonly value: string | undefined;
  /** A line of YAML. */
  readonly validLine: string | undefined;
}

function shortened(value = 'this secret'): string {
  return value.length > 60 ? `${value.slice(0, 57)}...` : value;
}

export const variableMistyped = variableType.variant({
  message: ({ variable, reason, value }: WrongType) =>
    `${quoted(variable)} ${reason}, not ${shortened(value)}`,
  fix: ({ variable, validLine }) =>
    `${validLine === undefined ? 'Correct it' : `Write for example "${validLine}"`}; \`fleet explain ${variable.name}\` shows the accepted values.`,
  example: {
    variable: { name: 'api_port' },
    reason: 'must be a whole number from 1 to 65535',
    value: '"https"',
    validLine: 'api_port: 6443',
  },
});

export const apiEndpointMalformed = variableType.variant({
  message: ({ value, reason }: { value: string; reason: string }) =>
    `"api_endpoint": ${JSON.stringify(value)} ${reason}`,
  fix: 'Write HOST, HOST:PORT or https://HOST:PORT, for example k3s.example.org:6443 or "[2001:db8::10]:6443".',
  example: { value: 'https://k3s.example.com/api', reason: 'has a path or a prefix length after the host' },
});

export const apiPortsDiffer = variableType.variant({
  message: ({ value, port, apiPort }: { value: string; port: number; apiPort: number }) =>
    `"api_endpoint": ${JSON.stringify(value)} has the port ${port}, but api_port is ${apiPort}`,
  fix: 'Remove api_port: both name the port of the endpoint. The port on which the servers listen is https-listen-port in server_config_yaml.',
  example: { value: 'k3s.example.com:443', port: 443, apiPort: 6443 },
});

export const labelMalformed = variableType.variant({
  message: ({ value, reason }: MarkProblem & { value: string }) =>
    `"node_labels": ${JSON.stringify(value)} is not a label: ${reason}`,
  fix: ({ fix }) => fix,
  example: { value: 'disk ssd', reason: 'it has no "=" between key and value', fix: 'Write disk=ssd.' },
});

export const taintMalformed = variableType.variant({
  message: ({ value, reason }: MarkProblem & { value: string }) =>
    `"node_taints": ${JSON.stringify(value)} is not a taint: ${reason}`,
  fix: ({ fix }) => fix,
  example: { value: 'gpu=true', reason: 'it has no effect', fix: 'Write for example gpu=true:NoSchedule.' },
});

/** The item may hold a password, so the message does not quote it. */
export const assignmentMalformed = variableType.variant({
  message: ({ variable, index, hasEquals }: { variable: VariableName; index: number; hasEquals: boolean }) =>
    `${quoted(variable)}: item ${index + 1} is not NAME=value${hasEquals ? ': the name before its "=" is not valid' : ''}`,
  fix: ({ hasEquals }) =>
    hasEquals
      ? 'Use only letters, digits and "_" in the name, and do not begin it with a digit.'
      : 'Write for example ["HTTPS_PROXY=http://proxy.example.org:3128"].',
  example: { variable: { name: 'extra_service_envs' }, index: 0, hasEquals: false },
});

export const entryMistyped = variableType.variant({
  message: ({ variable, reason, key, value }: Omit<WrongType, 'validLine'> & { key: PathKey }) =>
    `${quoted(variable)} ${reason}, but ${typeof key === 'number' ? `item ${key + 1}` : `the value of ${JSON.stringify(key)}`} is ${shortened(value)}`,
  fix: ({ variable }) =>
    `Correct or remove this entry; \`fleet explain ${variable.name}\` shows the accepted values.`,
  example: {
    variable: { name: 'opt_tls_san' },
    reason: 'must be a list of strings or text',
    key: 1,
    value: 'null',
  },
});

export const maintenanceWindowMalformed = variableType.variant({
  message: ({ value, unknownZone }: { value: string; unknownZone?: string }) =>
    `"maintenance_window": ${JSON.stringify(value)} is not a valid maintenance window${unknownZone === undefined ? '' : `: the time zone ${unknownZone} is unknown`}`,
  fix: ({ unknownZone }) =>
    unknownZone === undefined
      ? 'Write for example Sat 02:00-05:00 Europe/Berlin, Mon-Fri 22:00-06:00 UTC or 02:00-04:00, or a list of these.'
      : 'Write the IANA name of the time zone, for example Europe/Berlin or UTC.',
  example: { value: 'weekends' },
});

export const namespacedNameMalformed = variableType.variant({
  message: ({ variable, value }: { variable: string; value: string }) =>
    `"${variable}": ${JSON.stringify(value)} is not NAMESPACE/NAME`,
  fix: ({ value }) =>
    /^[^/]+\/[^/]+$/.test(value)
      ? 'Use only lower-case letters, digits, "-" and "*" in both parts. The name may also contain ".".'
      : 'Write for example ["shop/reports", "staging/*"].',
  example: { variable: 'workload_exempt', value: 'reports' },
});

export const pauseMalformed = variableType.variant({
  message: ({ value, isKey }: { value: string; isKey: boolean }) =>
    `"pause_after": ${JSON.stringify(value)} is not a valid ${isKey ? 'pause point' : 'pause'}`,
  fix: ({ isKey }) =>
    isKey
      ? 'Use the keys canary and servers.'
      : 'Write a time with its unit (30s, 10m, 2h), ask, or both: ask 10m.',
  example: { value: 'agents', isKey: true },
});

export const pauseWithoutCanary = variableType.variant({
  message: '"pause_after": a pause after the canary hosts is set, but there are no canary hosts',
  fix: 'Set them: canary: ["agent1"].',
});

export const kubeconfigServerMalformed = variableType.variant({
  message: ({ value }: { value: string }) =>
    `"kubeconfig_server": ${JSON.stringify(value)} is not https://HOST:PORT`,
  fix: 'Write for example https://127.0.0.1:16443.',
  example: { value: 'k3s.example.com' },
});
