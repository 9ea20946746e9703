import { isIPv4 } from 'node:net';
import type { HostFacts } from '../../ansible/facts/host.ts';
import { nearest } from '../../core/nearest.ts';
import { listed } from '../../core/words.ts';
import { hasVirtualAddress } from '../api-vip/keepalived-files.ts';
import { isInnerInterface } from '../facts/firewall.ts';
import { virtualAddresses } from '../inventory/server-addresses.ts';
import { normalAddresses } from '../network/rules/cidr.ts';
import { effectiveSetting } from '../rules/effective-setting.ts';
import { isNewerThanKnown, maxTypoEdits } from '../rules/supported-releases.ts';
import { vipOf, vipQueries } from './api-vip-findings.ts';
import { perNode } from './check-query.ts';
import { addressesOf, type CheckedHost, networkOf } from './checked-host.ts';
import { byRank, defineCheck } from './define-check.ts';
import { requirementKey, unmetRequirements } from './facts/requirements.ts';
import type { FindingTexts, Problem } from './finding.ts';
import { hostSetup } from './host-setup.ts';
import { endpointsOf } from './reach-targets.ts';
import { kernelCheck } from './release-findings.ts';
import { type Requirement, type RequirementKind, runtimePrograms } from './rules/host-requirements.ts';

type Lack = FindingTexts & {
  /** k3s may start nevertheless. */
  readonly isUncertain?: boolean;
};

const queries = {
  unmet: perNode((node) => {
    const { requirements, desired } = hostSetup(node);
    return unmetRequirements(requirements, desired.env.get('PATH'));
  }),
};

const interfaceCheck = defineCheck({
  name: 'interface',
  seen: '`flannel-iface` names a network interface that the host does not have, or that has no address. Or the interface has several IPv4 addresses, and `node-ip` is not set.',
  why: 'k3s takes the address of the node from that interface, and exits if it cannot.',
  fix: 'Name one of the interfaces that the finding lists, in `host_vars` if the hosts differ. Without the setting, fleet chooses the interface that reaches the other nodes.',
  onRunningNode: 'error',
  queries: vipQueries,
  judge: (host, hosts) => lacking(host, ['interface'], ({ name }) => interfaceProblem(name, host, hosts)),
});

const addressCheck = defineCheck({
  name: 'address',
  seen: '`node-ip`, `bind-address` or an argument of a component names an IP address that is on no interface of the host.',
  why: 'k3s cannot listen on it, and the node cannot reach its own API.',
  fix: 'Use one of the addresses that the finding lists. A public address that a router or cloud translates (NAT) belongs in `node-external-ip`.',
  onRunningNode: 'error',
  judge: (host, hosts) =>
    lacking(host, ['address'], (requirement) => addressProblem(requirement, host, hosts)),
});

const fileCheck = defineCheck({
  name: 'file',
  seen: 'A setting names a file, directory, socket or group that the host does not have: an audit policy, a kubelet configuration, a token file, a certificate, the socket of a container runtime. Files that k3s or fleet create are not reported. A warning if k3s starts without it.',
  why: 'k3s exits or waits when it cannot read the file. Other settings have no effect without it.',
  fix: 'Create it before `fleet up`, for example with a `copy` task in a playbook for `fleet play`. Or correct the setting.',
  onRunningNode: 'error',
  queries,
  judge: (host) =>
    unmet(host, ['file', 'directory', 'socket', 'group'], ({ kind, name, setting }, found) => ({
      evidence: `it has no ${kind} ${name}${found === 'missing' ? '' : ` (that is ${found})`}, which ${setting} needs`,
      fix:
        kind === 'socket'
          ? `Install and start the container runtime first, or remove ${setting}.`
          : `Create the ${kind} on the host first, for example with a playbook for fleet play. Or correct ${setting}.`,
    })),
});

const programCheck = defineCheck({
  name: 'program',
  seen: 'A setting needs a program that is not in the PATH of the k3s service: the runtime of `default-runtime`, `tailscale` for `vpn-auth`, the helper of a `snapshotter`.',
  why: 'k3s exits when it starts.',
  fix: 'Install the program, or set the option only for the hosts that have it.',
  onRunningNode: 'error',
  queries,
  judge: (host) => [
    ...lacking(host, ['runtime'], ({ name }) => unknownRuntime(name, host)),
    ...unmet(host, ['program'], ({ name, setting }) => ({
      evidence: `it has no program ${name}, which ${setting} needs`,
      fix: `Install ${name}${name.startsWith('nvidia') ? ' (package nvidia-container-toolkit)' : ''} first, or set ${setting} only for the hosts that have it.`,
    })),
  ],
});

const moduleCheck = kernelCheck.situation({
  onRunningNode: 'error',
  queries,
  judge(host) {
    // A container cannot see which modules its host would load.
    if (host.facts.container !== '') return [];
    return unmet(host, ['module'], ({ name, setting }) => ({
      evidence: `its kernel ${host.facts.kernel} has no module ${name}, which ${setting} needs`,
      fix: `Install the extra modules of the kernel or a newer one, or change ${setting}.`,
    }));
  },
});

const mountCheck = defineCheck({
  name: 'mount',
  seen: 'The data directory of k3s or /usr/local/bin is on a file system that is mounted `noexec`, or a directory that k3s writes to is on a read-only one.',
  why: 'k3s unpacks its programs to its data directory and runs them from there. Hardening guides mount /var with `noexec`.',
  fix: 'Remount the file system without the option and change /etc/fstab, or set `k3s_server_location` to a directory on another one (with SELinux, see `selinux`).',
  onRunningNode: 'error',
  queries,
  judge: (host) =>
    unmet(host, ['executable', 'writable'], (requirement, found) =>
      mountProblem(requirement, found, host.facts.selinux === 'enforcing'),
    ),
});

/** Resources that a node's settings refer to, but its host lacks. */
export const requirementChecks = byRank(
  interfaceCheck,
  addressCheck,
  fileCheck,
  programCheck,
  moduleCheck,
  mountCheck,
);

/** Judges the host's requirements of some kinds. */
function lacking(
  host: CheckedHost,
  kinds: readonly RequirementKind[],
  lackOf: (requirement: Requirement) => Lack | undefined,
): readonly Problem[] {
  return host.setup.requirements.flatMap((requirement, rank): readonly Problem[] => {
    const lack = kinds.includes(requirement.kind) ? lackOf(requirement) : undefined;
    if (lack === undefined) return [];
    const { isUncertain = false, ...texts } = lack;
    const isError = requirement.isFatal && !isUncertain && !worksWithout(requirement, host);
    return [{ severity: isError ? 'error' : 'warning', host: host.host, ...texts, rank }];
  });
}

/** The same for the requirements that the query reports. `found` is the observed state. */
function unmet(
  host: CheckedHost<typeof queries>,
  kinds: readonly RequirementKind[],
  lackOf: (requirement: Requirement, found: string) => Lack,
): readonly Problem[] {
  return lacking(host, kinds, (requirement) => {
    const found = host.unmet?.get(requirementKey(requirement));
    return found === undefined ? undefined : lackOf(requirement, found);
  });
}

/** Whether k3s already runs with this setting. A new setting would stop it, so that is an error also on a running node. */
function worksWithout(requirement: Requirement, { setup, service }: CheckedHost): boolean {
  // k3s can start with an address that the host lacks, so a node that was stopped cleanly has run with it.
  const hasRun =
    service?.state === 'active' || (service?.state === 'inactive' && requirement.kind === 'address');
  const key = requirementKey(requirement);
  return hasRun && setup.installedRequirements.some((other) => requirementKey(other) === key);
}

function mountProblem(
  { kind, name, setting, isFixed }: Requirement,
  mountPoint: string,
  isEnforcing: boolean,
): Lack {
  const [option, remountOption, use] =
    kind === 'executable' ? ['noexec', 'exec', 'runs programs from'] : ['read-only', 'rw', 'writes to'];
  const variable = setting === 'data-dir' ? 'k3s_server_location' : setting;
  // k3s' SELinux policy labels only the default directories.
  const canMove = isFixed !== true && !isEnforcing;
  return {
    evidence: `${mountPoint} is mounted ${option}, and k3s ${use} ${name}`,
    fix: `Remount it (mount -o remount,${remountOption} ${mountPoint}) and change its options in /etc/fstab.${canMove ? ` Or set ${variable} to a directory on another file system.` : ''}`,
  };
}

function unknownRuntime(name: string, { release }: CheckedHost): Lack {
  return {
    evidence: `default-runtime is ${name}, which is none of the runtimes that k3s detects`,
    fix: `Remove default-runtime to use runc, or set it to ${listed([...runtimePrograms.keys()], 'or')}.`,
    isUncertain:
      release !== undefined &&
      isNewerThanKnown(release) &&
      nearest(name, runtimePrograms.keys(), maxTypoEdits) === undefined,
  };
}

function interfaceProblem(
  name: string,
  host: CheckedHost<typeof vipQueries>,
  hosts: readonly CheckedHost[],
): Lack | undefined {
  const { node, facts, setup } = host;
  // Without the program `ip` the addresses are unknown.
  if (facts.addresses.length === 0) return undefined;
  const onInterface = globalAddresses(facts).filter((one) => one.interface === name);
  if (onInterface.length === 0) {
    const exists = facts.mtus.has(name);
    return {
      evidence: `${exists ? `its interface ${name} has no address` : `it has no interface ${name}`}; it has ${interfacesText(facts)}`,
      fix: 'Set flannel_iface (flannel-iface) to one of these for this host, or remove it: fleet then chooses the interface that reaches the other nodes.',
    };
  }
  // After a change of api_vip a server holds the old address until `fleet up`.
  const isVirtual = (one: string): boolean =>
    virtualAddresses(node.cluster).includes(one) || hasVirtualAddress(vipOf(host)?.service.config, one);
  const ipv4 = onInterface.map(({ address }) => address).filter((one) => isIPv4(one) && !isVirtual(one));
  if (ipv4.length < 2 || effectiveSetting('node-ip', setup.desired) !== undefined) return undefined;
  return {
    evidence: `its interface ${name} (flannel-iface) has several addresses, ${listed(ipv4)}, and k3s does not choose one`,
    fix: 'Set node_ip to one of them.',
    isUncertain: addressesOf(host, hosts).config['node-ip'] !== undefined,
  };
}

function addressProblem(
  { name, setting }: Requirement,
  { node, facts }: CheckedHost,
  hosts: readonly CheckedHost[],
): Lack | undefined {
  if (facts.addresses.length === 0) return undefined;
  const known = [
    ...facts.addresses.map(({ address }) => address),
    // These are checked separately.
    ...(setting === 'node-ip' ? [] : virtualAddresses(node.cluster)),
    ...(setting === 'advertise-address' ? endpointsOf(node, networkOf(hosts)) : []),
  ];
  if (known.some((address) => normalAddresses(address) === name)) return undefined;
  return {
    evidence: `it has no address ${name}; it has ${interfacesText(facts)}`,
    fix: `Set ${setting === 'node-ip' ? 'node_ip (node-ip)' : setting} to one of these. An address behind NAT belongs in node-external-ip.`,
  };
}

function globalAddresses({ addresses }: HostFacts): HostFacts['addresses'] {
  return addresses.filter(({ scope }) => scope === 'global' || scope === 'site');
}

/** `eth0 (10.0.0.5, fd00::5) and wg0 (10.8.0.2)`, without the interfaces of containers and pods. */
function interfacesText(facts: HostFacts): string {
  const outer = globalAddresses(facts).filter((one) => !isInnerInterface(one.interface));
  const texts = [...new Set(outer.map((one) => one.interface))].map((name) => {
    const addresses = outer.filter((one) => one.interface === name).map(({ address }) => address);
    return `${name} (${addresses.join(', ')})`;
  });
  return texts.length === 0 ? 'no interface with an address' : listed(texts);
}
