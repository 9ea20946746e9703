import { isSet } from '../rules/effective-setting.ts';
import { runsKubelet } from '../rules/kubelet-kernel.ts';
import { nodeNameProblem } from '../rules/node-name.ts';
import { type Check, error, type Found, isFresh, mended, type PreflightHost } from './finding.ts';

/** What two machines must not have in common. */
export function identityFindings(hosts: readonly PreflightHost[]): readonly Found[] {
  return [
    ...nodeNames(hosts),
    ...twice(
      hosts,
      'machine-id',
      'error',
      ({ facts }) => facts.machineId,
      'They are clones: run rm /etc/machine-id && systemd-machine-id-setup on all but one, then reboot.',
    ),
    ...twice(
      hosts,
      'product-uuid',
      'warning',
      ({ facts }) => (facts.container === '' ? facts.productUuid : ''),
      'They are clones: let the hypervisor give each virtual machine its own UUID.',
    ),
    ...twice(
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

/** Names that are equal once the hosts are prepared are errors. Those that are equal only until then are mended. */
function nodeNames(hosts: readonly PreflightHost[]): readonly Found[] {
  const laterName = ({ nodeName, preparedName = nodeName }: PreflightHost): string => preparedName;
  const later = bearersOf(hosts, laterName);
  const now = bearersOf(hosts, ({ nodeName }) => nodeName);
  return hosts.flatMap((host): readonly Found[] => {
    const name = laterName(host);
    const rivals = others(later, name, host);
    if (rivals.length > 0)
      return [
        error(
          'node-name',
          host.host,
          evidenceOf('node-name', name, rivals),
          nodeNameFix(host, [host, ...rivals]),
        ),
      ];
    const rivalsNow = others(now, host.nodeName, host);
    if (rivalsNow.length === 0 || name === host.nodeName) return [];
    return [
      mended(
        'node-name',
        host.host,
        evidenceOf('node-name', host.nodeName, rivalsNow),
        `it changes the host name to ${name} (hostname)`,
      ),
    ];
  });
}

function nodeNameFix({ nameFrom }: PreflightHost, hosts: readonly PreflightHost[]): string {
  if (nameFrom === 'node-name')
    return 'Its configuration sets node-name: write another one for each host, or remove it, so that each node has the name of its host.';
  if (nameFrom === 'hostname')
    return 'The inventory sets hostname: write another one for each host, for example hostname: "{{ inventory_hostname }}".';
  // A host that is a node already cannot be renamed.
  return hosts.some(isFresh)
    ? 'Set hostname: "{{ inventory_hostname }}" in the inventory, so that fleet up gives each host its own name. Or run hostnamectl set-hostname, or set node-name in its config.'
    : 'Give each host its own name: hostnamectl set-hostname, or node-name in its config.';
}

function twice(
  hosts: readonly PreflightHost[],
  check: Check,
  severity: Found['severity'],
  identityOf: (host: PreflightHost) => string,
  fix: string,
): readonly Found[] {
  const bearers = bearersOf(hosts, identityOf);
  return hosts.flatMap((host) => {
    const value = identityOf(host);
    const rivals = others(bearers, value, host);
    if (value === '' || rivals.length === 0) return [];
    return [{ severity, check, host: host.host, evidence: evidenceOf(check, value, rivals), fix }];
  });
}

type Bearers = ReadonlyMap<string, readonly PreflightHost[]>;

function bearersOf(hosts: readonly PreflightHost[], identityOf: (host: PreflightHost) => string): Bearers {
  const bearers = new Map<string, PreflightHost[]>();
  for (const host of hosts) {
    const value = identityOf(host);
    bearers.set(value, [...(bearers.get(value) ?? []), host]);
  }
  return bearers;
}

function others(bearers: Bearers, value: string, host: PreflightHost): readonly PreflightHost[] {
  return (bearers.get(value) ?? []).filter((other) => other !== host);
}

function evidenceOf(check: Check, value: string, rivals: readonly PreflightHost[]): string {
  return `${check} ${value} is also that of ${rivals.map(({ host }) => host).join(', ')}`;
}

/** The address of the network card that the node uses. */
function macOf({ facts }: PreflightHost): string {
  const mac = facts.macs.get(facts.defaultIpv4?.interface ?? facts.defaultIpv6?.interface ?? '') ?? '';
  return mac === '00:00:00:00:00:00' ? '' : mac;
}
