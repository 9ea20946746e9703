import { isIPv4 } from 'node:net';
import type { HostFacts } from '../../ansible/facts/host.ts';
import { listed } from '../../core/words.ts';
import { hasVirtualAddress } from '../api-vip/keepalived-files.ts';
import { isInnerInterface } from '../facts/firewall.ts';
import { normalAddresses } from '../rules/cidr.ts';
import { effectiveSetting } from '../rules/effective-setting.ts';
import { newerVersionWarning } from '../rules/supported-releases.ts';
import { requirementKey } from './facts/requirements.ts';
import type { Found, PreflightHost } from './finding.ts';
import { type Requirement, runtimePrograms } from './rules/host-requirements.ts';

type Problem = Pick<Found, 'check' | 'evidence' | 'fix'> & {
  /** k3s may start nevertheless. */
  readonly isUncertain?: boolean;
};

/** Resources that a node's settings refer to, but its host lacks. */
export function requirementFindings(host: PreflightHost): readonly Found[] {
  return (host.setup?.requirements ?? []).flatMap((requirement): readonly Found[] => {
    const problem = problemOf(requirement, host);
    if (problem === undefined) return [];
    const { isUncertain = false, ...found } = problem;
    const isError = requirement.isFatal && !isUncertain && !worksWithout(requirement, host);
    return [{ ...found, host: host.host, severity: isError ? 'error' : 'warning' }];
  });
}

/** Whether k3s already runs with this setting. A new setting would stop it, so that is an error also on a running node. */
function worksWithout(requirement: Requirement, { setup, service }: PreflightHost): boolean {
  // k3s can start with an address that the host lacks, so a node that was stopped cleanly has run with it.
  const hasRun =
    service?.state === 'active' || (service?.state === 'inactive' && requirement.kind === 'address');
  const key = requirementKey(requirement);
  return hasRun && setup?.installedRequirements.some((other) => requirementKey(other) === key) === true;
}

function problemOf(requirement: Requirement, host: PreflightHost): Problem | undefined {
  const { kind, name, setting } = requirement;
  if (kind === 'interface') return interfaceProblem(name, host);
  if (kind === 'address') return addressProblem(requirement, host);
  if (kind === 'runtime') return unknownRuntime(name, host);
  const found = host.unmet?.get(requirementKey(requirement));
  if (found === undefined) return undefined;
  switch (kind) {
    case 'file':
    case 'directory':
    case 'socket':
    case 'group':
      return {
        check: 'file',
        evidence: `it has no ${kind} ${name}${found === 'missing' ? '' : ` (that is ${found})`}, which ${setting} needs`,
        fix:
          kind === 'socket'
            ? `Install and start the container runtime first, or remove ${setting}.`
            : `Create the ${kind} on the host first, for example with a playbook for fleet play. Or correct ${setting}.`,
      };
    case 'program':
      return {
        check: 'program',
        evidence: `it has no program ${name}, which ${setting} needs`,
        fix: `Install ${name}${name.startsWith('nvidia') ? ' (package nvidia-container-toolkit)' : ''} first, or set ${setting} only for the hosts that have it.`,
      };
    case 'module':
      // A container cannot see which modules its host would load.
      if (host.facts.container !== '') return undefined;
      return {
        check: 'kernel',
        evidence: `its kernel ${host.facts.kernel} has no module ${name}, which ${setting} needs`,
        fix: `Install the extra modules of the kernel or a newer one, or change ${setting}.`,
      };
    case 'executable':
    case 'writable':
      return mountProblem(requirement, found, host.facts.selinux === 'enforcing');
  }
}

function mountProblem(
  { kind, name, setting, isFixed }: Requirement,
  mountPoint: string,
  isEnforcing: boolean,
): Problem {
  const [option, remountOption, use] =
    kind === 'executable' ? ['noexec', 'exec', 'runs programs from'] : ['read-only', 'rw', 'writes to'];
  const variable = setting === 'data-dir' ? 'k3s_server_location' : setting;
  // k3s' SELinux policy labels only the default directories.
  const canMove = isFixed !== true && !isEnforcing;
  return {
    check: 'mount',
    evidence: `${mountPoint} is mounted ${option}, and k3s ${use} ${name}`,
    fix: `Remount it (mount -o remount,${remountOption} ${mountPoint}) and change its options in /etc/fstab.${canMove ? ` Or set ${variable} to a directory on another file system.` : ''}`,
  };
}

function unknownRuntime(name: string, { release }: PreflightHost): Problem {
  return {
    check: 'program',
    evidence: `default-runtime is ${name}, which is none of the runtimes that k3s detects`,
    fix: `Remove default-runtime to use runc, or set it to ${listed([...runtimePrograms.keys()], 'or')}.`,
    isUncertain: release !== undefined && newerVersionWarning(release) !== undefined,
  };
}

function interfaceProblem(
  name: string,
  { facts, setup, apiVip = [], vip }: PreflightHost,
): Problem | undefined {
  // Without the program `ip` the addresses are unknown.
  if (facts.addresses.length === 0) return undefined;
  const onInterface = globalAddresses(facts).filter((one) => one.interface === name);
  if (onInterface.length === 0) {
    const exists = facts.mtus.has(name);
    return {
      check: 'interface',
      evidence: `${exists ? `its interface ${name} has no address` : `it has no interface ${name}`}; it has ${interfacesText(facts)}`,
      fix: 'Set flannel_iface (flannel-iface) to one of these for this host, or remove it: fleet then chooses the interface that reaches the other nodes.',
    };
  }
  // After a change of api_vip a server holds the old address until `fleet up`.
  const isVirtual = (one: string): boolean =>
    apiVip.includes(one) || hasVirtualAddress(vip?.service.config, one);
  const ipv4 = onInterface.map(({ address }) => address).filter((one) => isIPv4(one) && !isVirtual(one));
  if (ipv4.length < 2 || (setup && effectiveSetting('node-ip', setup.desired)) !== undefined)
    return undefined;
  return {
    check: 'interface',
    evidence: `its interface ${name} (flannel-iface) has several addresses, ${listed(ipv4)}, and k3s does not choose one`,
    fix: 'Set node_ip to one of them.',
    // fleet sets `node-ip` itself if the other nodes are not reached by the default route.
    isUncertain: facts.defaultIpv4?.interface !== name,
  };
}

function addressProblem({ name, setting }: Requirement, host: PreflightHost): Problem | undefined {
  const { facts, apiVip = [], endpoints } = host;
  if (facts.addresses.length === 0) return undefined;
  const known = [
    ...facts.addresses.map(({ address }) => address),
    // These are checked separately.
    ...(setting === 'node-ip' ? [] : apiVip),
    ...(setting === 'advertise-address' ? endpoints : []),
  ];
  if (known.some((address) => normalAddresses(address) === name)) return undefined;
  return {
    check: 'address',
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
