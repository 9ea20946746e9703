import { groupBy } from '../../core/grouping.ts';
import { isSet } from '../rules/effective-setting.ts';
import { runsKubelet } from '../rules/kubelet-kernel.ts';
import { nodeNameProblem } from '../rules/node-name.ts';
import { autoFixed, type Check, error, type Found, isFresh, type PreflightHost } from './finding.ts';

/** Reports duplicate node names, machine IDs, product UUIDs and MAC addresses. */
export function identityFindings(hosts: readonly PreflightHost[]): readonly Found[] {
  return [
    ...nodeNames(hosts),
    ...duplicateFindings(
      hosts,
      'machine-id',
      'error',
      ({ facts }) => facts.machineId,
      'They are clones: run rm /etc/machine-id && systemd-machine-id-setup on all but one, then reboot.',
    ),
    ...duplicateFindings(
      hosts,
      'product-uuid',
      'warning',
      ({ facts }) => (facts.container === '' ? facts.productUuid : ''),
      'They are clones: let the hypervisor give each virtual machine its own UUID.',
    ),
    ...duplicateFindings(
      hosts,
      'mac',
      'error',
      macOf,
      'They are clones: give each virtual machine a network card with its own address. Machines with the same address lose packets.',
    ),
  ];
}

/** An error also while k3s runs, because it runs without ever registering such a node. */
export function invalidNodeName({
  host,
  nodeName,
  preparedName = nodeName,
  nameFrom,
  setup,
}: PreflightHost): readonly Found[] {
  const isUnused = setup !== undefined && !runsKubelet(setup.desired);
  // A config file on the host may name the node, too.
  const isNamedOnHost = nameFrom !== 'node-name' && setup !== undefined && isSet('node-name', setup.desired);
  const problem = isUnused || isNamedOnHost ? undefined : nodeNameProblem(preparedName);
  if (problem === undefined) return [];
  return [
    error(
      'node-name',
      host,
      `the node name ${JSON.stringify(preparedName)} ${problem.because}`,
      nameFrom === 'node-name'
        ? `Set node-name: ${problem.suggestion}.`
        : `Set hostname: ${problem.suggestion} for this host in the inventory, and fleet up renames it. Or keep the host name, and set node-name: ${problem.suggestion} in its k3s configuration.`,
    ),
  ];
}

/** Reports a host that would register as a second Node, and a renamed clone, which must not keep the name of its original. */
export function renamedNode(observed: PreflightHost, hosts: readonly PreflightHost[]): readonly Found[] {
  const { host, nodeName, pin, newNodeAdvice } = observed;
  if (typeof pin === 'object') return [error('node-name', host, pin.because, pin.fix)];
  if (newNodeAdvice !== undefined && hosts.some((other) => other !== observed && other.nodeName === nodeName))
    return [
      error(
        'node-name',
        host,
        `it is registered as ${nodeName}, the node name of another host`,
        newNodeAdvice,
      ),
    ];
  if (pin === undefined) return [];
  const evidence = `it is the node ${pin}, and k3s could register a second node at its next start`;
  return [autoFixed('node-name', host, evidence, `it sets node-name: ${pin}`)];
}

/** Duplicate names after host preparation are errors. Duplicates that preparation removes are warnings. */
function nodeNames(hosts: readonly PreflightHost[]): readonly Found[] {
  const laterName = ({ nodeName, preparedName = nodeName }: PreflightHost): string => preparedName;
  const later = hostsByIdentity(hosts, laterName);
  const now = hostsByIdentity(hosts, ({ nodeName }) => nodeName);
  return hosts.flatMap((host): readonly Found[] => {
    const name = laterName(host);
    const duplicates = others(later, name, host);
    if (duplicates.length > 0)
      return [
        error(
          'node-name',
          host.host,
          evidenceOf('node-name', name, duplicates),
          nodeNameFix(host, [host, ...duplicates]),
        ),
      ];
    const duplicatesNow = others(now, host.nodeName, host);
    if (duplicatesNow.length === 0 || name === host.nodeName) return [];
    return [
      autoFixed(
        'node-name',
        host.host,
        evidenceOf('node-name', host.nodeName, duplicatesNow),
        `it changes the host name to ${name} (hostname)`,
      ),
    ];
  });
}

function nodeNameFix({ nameFrom }: PreflightHost, hosts: readonly PreflightHost[]): string {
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
  hosts: readonly PreflightHost[],
  check: Check,
  severity: Found['severity'],
  identityOf: (host: PreflightHost) => string,
  fix: string,
): readonly Found[] {
  const byIdentity = hostsByIdentity(hosts, identityOf);
  return hosts.flatMap((host) => {
    const value = identityOf(host);
    const duplicates = others(byIdentity, value, host);
    if (value === '' || duplicates.length === 0) return [];
    return [{ severity, check, host: host.host, evidence: evidenceOf(check, value, duplicates), fix }];
  });
}

type HostsByIdentity = ReadonlyMap<string, readonly PreflightHost[]>;

function hostsByIdentity(
  hosts: readonly PreflightHost[],
  identityOf: (host: PreflightHost) => string,
): HostsByIdentity {
  return new Map(groupBy(hosts, identityOf).map((group) => [identityOf(group[0]), group]));
}

function others(byIdentity: HostsByIdentity, value: string, host: PreflightHost): readonly PreflightHost[] {
  return (byIdentity.get(value) ?? []).filter((other) => other !== host);
}

function evidenceOf(check: Check, value: string, duplicates: readonly PreflightHost[]): string {
  return `${check} ${value} is also used by ${duplicates.map(({ host }) => host).join(', ')}`;
}

/** The address of the network card that the node uses. */
function macOf({ facts }: PreflightHost): string {
  const mac = facts.macs.get(facts.defaultIpv4?.interface ?? facts.defaultIpv6?.interface ?? '') ?? '';
  return mac === '00:00:00:00:00:00' ? '' : mac;
}
