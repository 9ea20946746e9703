import { groupBy } from '../../core/grouping.ts';
import { oncePer } from '../../core/once-per.ts';
import { type NodeIdentity, nodeIdentity } from '../facts/node-identity.ts';
import { preparedHostName } from '../host/preparation.ts';
import { nameToPin, newNodeAdvice } from '../node/registered-name.ts';
import { nodeNameOf, observedNodeName } from '../node-view/node.ts';
import { isSet } from '../rules/effective-setting.ts';
import { runsKubelet } from '../rules/kubelet-kernel.ts';
import { nodeNameProblem } from '../rules/node-name.ts';
import { perNode } from './check-query.ts';
import { type CheckedHost, configQueries, isFresh, podInterfaceOf } from './checked-host.ts';
import { defineCheck } from './define-check.ts';
import { autoFixed, error, type Problem, warning } from './finding.ts';

const queries = {
  ...configQueries,
  identity: perNode(({ settings }) => nodeIdentity(settings.k3sServerLocation)),
};

type NamedHost = CheckedHost<typeof queries>;

/** Duplicate names after host preparation are errors. Duplicates that preparation removes are warnings. */
const nodeNameCheck = defineCheck({
  name: 'node-name',
  seen: 'Two hosts would have the same node name: from their host names, from `hostname` in the inventory, or from `node-name` in their k3s configuration. Or Kubernetes does not accept a name: it allows only letters, digits, `-` and `.`. Or a host that has joined would register under another name.',
  why: 'k3s refuses the second one ("Node password rejected, duplicate hostname"), or it replaces the first one. A node with an invalid name never registers. A second Node leaves pods and local volumes on the first.',
  fix: 'Set `hostname: "{{ inventory_hostname }}"`, and `fleet up` renames hosts that have not joined yet. Or use `hostnamectl set-hostname`, or set `node-name`. fleet keeps the Node name of a renamed host, unless `node-name` has another one.',
  onRunningNode: 'warning',
  queries,
  judgeAll(hosts) {
    const later = hostsByIdentity(hosts, (host) => namesOf(host).preparedName);
    const now = hostsByIdentity(hosts, (host) => namesOf(host).nodeName);
    return hosts.flatMap((host): readonly Problem[] => {
      const { nodeName, preparedName: name, nameFrom } = namesOf(host);
      const duplicates = others(later, name, host);
      if (duplicates.length > 0)
        return [
          error(
            host.host,
            evidenceOf('node-name', name, duplicates),
            nodeNameFix(nameFrom, [host, ...duplicates]),
          ),
        ];
      const duplicatesNow = others(now, nodeName, host);
      if (duplicatesNow.length === 0 || name === nodeName) return [];
      return [
        autoFixed(
          host.host,
          evidenceOf('node-name', nodeName, duplicatesNow),
          `it changes the host name to ${name} (hostname)`,
        ),
      ];
    });
  },
});

const machineIdCheck = defineCheck({
  name: 'machine-id',
  seen: 'Two hosts have the same /etc/machine-id. A warning: k3s does not use it.',
  why: 'They are clones. DHCP servers may give them the same address, and logs, storage and monitoring confuse them.',
  fix: 'On all but one run `rm /etc/machine-id && systemd-machine-id-setup`, then reboot.',
  onRunningNode: 'warning',
  judgeAll: (hosts) =>
    duplicateFindings(
      hosts,
      'machine-id',
      ({ facts }) => facts.machineId,
      'They are clones: run rm /etc/machine-id && systemd-machine-id-setup on all but one, then reboot.',
    ),
});

const productUuidCheck = defineCheck({
  name: 'product-uuid',
  seen: 'Two machines have the same firmware UUID. A warning; containers are not compared.',
  why: 'Storage and cloud drivers identify machines by it.',
  fix: 'Let the hypervisor give each virtual machine its own UUID.',
  onRunningNode: 'warning',
  judgeAll: (hosts) =>
    duplicateFindings(
      hosts,
      'product-uuid',
      ({ facts }) => (facts.container === '' ? facts.productUuid : ''),
      'They are clones: let the hypervisor give each virtual machine its own UUID.',
    ),
});

const macCheck = defineCheck({
  name: 'mac',
  seen: 'The network cards of two hosts, for pod traffic or for the default route, have the same MAC address. A warning: it is harmless on separate networks, such as the NAT cards of Vagrant machines.',
  why: 'Switches send packets to whichever host they heard last, so connections stall at random.',
  fix: 'Give each virtual machine a network card with its own address.',
  onRunningNode: 'warning',
  judgeAll(hosts) {
    const fix =
      'They are clones: give each virtual machine a network card with its own address. On one network, machines with the same address lose packets.';
    const ofPods = duplicateFindings(hosts, 'mac', (host) => macOf(host, podInterfaceOf(host, hosts)), fix);
    if (ofPods.length > 0) return ofPods;
    const ofDefault = (host: CheckedHost): string =>
      macOf(host, (host.facts.defaultIpv4 ?? host.facts.defaultIpv6)?.interface);
    return duplicateFindings(hosts, 'mac', ofDefault, fix);
  },
});

export const duplicateChecks = [nodeNameCheck, machineIdCheck, productUuidCheck, macCheck];

export const registrationCheck = nodeNameCheck.situation({
  onRunningNode: 'error',
  queries,
  judge: (host, hosts) => [...invalidNodeName(host), ...renamedNode(host, hosts)],
});

interface NodeNames {
  /** The Kubernetes node name before host preparation. */
  readonly nodeName: string;
  readonly preparedName: string;
  /**
   * The source of `preparedName`: the host itself, `hostname` in the inventory, or `node-name` for k3s. `registration` if the host is
   * registered under a name that neither its host name nor the inventory gives it.
   */
  readonly nameFrom: 'host' | 'hostname' | 'node-name' | 'registration';
  readonly identity: NodeIdentity;
  /** The host name after host preparation. */
  readonly hostName: string;
}

const namesOf = oncePer((host: NamedHost): NodeNames => {
  const { node, facts, identity = { inUse: facts.hostname, onDisk: '', hasHostnamectl: false } } = host;
  const hostName = preparedHostName(host.inventoryHost, node, identity, host.service);
  const nodeName = observedNodeName(node, identity);
  const preparedName = nodeNameOf(node, hostName);
  if (identity.registered !== undefined && nodeName !== preparedName)
    return { nodeName, preparedName: nodeName, nameFrom: 'registration', identity, hostName };
  const isConfigured = nodeNameOf(node, 'one') === nodeNameOf(node, 'other');
  const nameFrom = isConfigured ? 'node-name' : hostName === host.preparation.hostname ? 'hostname' : 'host';
  return { nodeName, preparedName, nameFrom, identity, hostName };
});

/** An error also while k3s runs, because it runs without ever registering such a node. */
function invalidNodeName(observed: NamedHost): readonly Problem[] {
  const { host, setup } = observed;
  const { preparedName, nameFrom } = namesOf(observed);
  const isUnused = !runsKubelet(setup.desired);
  // A config file on the host may name the node, too.
  const isNamedOnHost = nameFrom !== 'node-name' && isSet('node-name', setup.desired);
  const problem = isUnused || isNamedOnHost ? undefined : nodeNameProblem(preparedName);
  if (problem === undefined) return [];
  const evidence = `the node name ${JSON.stringify(preparedName)} ${problem.because}`;
  const fix =
    nameFrom === 'node-name'
      ? `Set node-name: ${problem.suggestion}.`
      : `Set hostname: ${problem.suggestion} for this host in the inventory, and fleet up renames it. Or keep the host name, and set node-name: ${problem.suggestion} in its k3s configuration.`;
  return [error(host, evidence, fix)];
}

/** Reports a host that would register as a second Node, and a renamed clone, which must not keep the name of its original. */
function renamedNode(observed: NamedHost, hosts: readonly NamedHost[]): readonly Problem[] {
  const { host, node, config, parts, written, installation: there } = observed;
  const { nodeName, nameFrom, identity, hostName } = namesOf(observed);
  const name = { ...identity, inUse: hostName };
  const pin =
    config && parts && written && there && nameToPin(node, { config, parts, written, name, there }, 'up');
  if (typeof pin === 'object') return [error(host, pin.because, pin.fix)];
  if (
    nameFrom === 'registration' &&
    hosts.some((other) => other !== observed && namesOf(other).nodeName === nodeName)
  )
    return [
      error(
        host,
        `it is registered as ${nodeName}, the node name of another host`,
        newNodeAdvice(node, identity),
      ),
    ];
  if (pin === undefined) return [];
  const evidence = `it is the node ${pin}, and k3s could register a second node at its next start`;
  return [autoFixed(host, evidence, `it sets node-name: ${pin}`)];
}

function nodeNameFix(nameFrom: NodeNames['nameFrom'], hosts: readonly CheckedHost[]): string {
  if (nameFrom === 'node-name')
    return 'Its configuration sets node-name: use a different value for each host, or remove it, so that each node has the name of its host.';
  if (nameFrom === 'hostname')
    return 'The inventory sets hostname: use a different value for each host, for example hostname: "{{ inventory_hostname }}".';
  // A host that is a node already cannot be renamed.
  return hosts.some(isFresh)
    ? 'Set hostname: "{{ inventory_hostname }}" in the inventory, so that fleet up gives each host its own name. Or run hostnamectl set-hostname, or set node-name in its config.'
    : 'Give each host its own name: hostnamectl set-hostname, or node-name in its config.';
}

function duplicateFindings(
  hosts: readonly CheckedHost[],
  what: string,
  identityOf: (host: CheckedHost) => string,
  fix: string,
): readonly Problem[] {
  const byIdentity = hostsByIdentity(hosts, identityOf);
  return hosts.flatMap((host) => {
    const value = identityOf(host);
    const duplicates = others(byIdentity, value, host);
    if (value === '' || duplicates.length === 0) return [];
    return [warning(host.host, evidenceOf(what, value, duplicates), fix)];
  });
}

type HostsByIdentity = ReadonlyMap<string, readonly CheckedHost[]>;

function hostsByIdentity<Host extends CheckedHost>(
  hosts: readonly Host[],
  identityOf: (host: Host) => string,
): HostsByIdentity {
  return new Map(groupBy(hosts, identityOf).map((group) => [identityOf(group[0]), group]));
}

function others(byIdentity: HostsByIdentity, value: string, host: CheckedHost): readonly CheckedHost[] {
  return (byIdentity.get(value) ?? []).filter((other) => other !== host);
}

function evidenceOf(what: string, value: string, duplicates: readonly CheckedHost[]): string {
  return `${what} ${value} is also used by ${duplicates.map(({ host }) => host).join(', ')}`;
}

function macOf({ facts }: CheckedHost, card = ''): string {
  const mac = facts.macs.get(card) ?? '';
  return mac === '00:00:00:00:00:00' ? '' : mac;
}
