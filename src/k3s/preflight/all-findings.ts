import { familyOf } from '../../ansible/facts/ansible-facts.ts';
import { duplicatesRules } from '../../ansible/facts/iptables.ts';
import { manualInstallHint } from '../../ansible/facts/read-only-system.ts';
import { quote } from '../../core/shell.ts';
import { installerOf } from '../host/selinux-obstacles.ts';
import { archOf } from '../rules/version.ts';
import { addressFindings } from './address-findings.ts';
import { apiVipFindings } from './api-vip-findings.ts';
import { cgroupFindings } from './cgroup-findings.ts';
import { chartFindings } from './chart-findings.ts';
import { clockFindings } from './clock-findings.ts';
import { dnsFindings } from './dns-findings.ts';
import type { SourceReached } from './facts/sources.ts';
import { fapolicydFindings } from './fapolicyd-findings.ts';
import {
  type Check,
  error,
  explained,
  type Finding,
  type Found,
  isFresh,
  type PreflightHost,
  runs,
  warning,
} from './finding.ts';
import { identityFindings, invalidNodeName, renamedNode } from './identity-findings.ts';
import { ipv6Findings } from './ipv6-findings.ts';
import { kernelFindings } from './kernel-findings.ts';
import { kubeletFindings } from './kubelet-findings.ts';
import { movedFindings } from './moved-findings.ts';
import { networkFindings } from './network-findings.ts';
import { portFindings } from './port-findings.ts';
import { programFindings } from './program-findings.ts';
import { releaseFindings } from './release-findings.ts';
import { requirementFindings } from './requirement-findings.ts';
import { selinuxFindings } from './selinux-findings.ts';
import { serviceFindings } from './service-findings.ts';
import { serviceRouteFindings } from './service-route-findings.ts';

const GIB = 1024 * 1024;

/** The OS families whose packages and settings fleet knows. */
const preparedFamilies: ReadonlySet<string> = new Set(['Debian', 'RedHat', 'Suse', 'Archlinux', 'Alpine']);

/**
 * Checks all nodes of a cluster together.
 * @param sources the download URLs, and whether this machine reaches them
 */
export function preflight(
  hosts: readonly PreflightHost[],
  sources: readonly SourceReached[] = [],
): readonly Finding[] {
  const servers = hosts.filter(({ role }) => role === 'server');
  const [firstServer] = servers;
  const clusterCas = new Set(servers.flatMap(({ caChecksum }) => caChecksum ?? []));
  const found: readonly Found[] = [
    ...identityFindings(hosts),
    ...clockFindings(hosts),
    ...hosts.flatMap((host) => [
      ...osFindings(host),
      ...cgroupFindings(host),
      ...kernelFindings(host),
      ...resourceFindings(host),
      ...selinuxFindings(host),
      ...fapolicydFindings(host),
      ...portFindings(host, firstServer),
      ...otherDistributions(host),
      ...otherCluster(host, clusterCas),
      ...dnsFindings(host),
      ...ipv6Findings(host),
    ]),
    ...addressFindings(hosts),
    ...networkFindings(hosts, sources),
    ...serviceRouteFindings(hosts),
  ];
  return [
    ...found.map((finding) => {
      // A node that runs k3s proves that it can, so a finding there must not stop the run for all.
      const isRunning = runs(hosts.find((one) => one.host === finding.host));
      return isRunning ? { ...finding, severity: 'warning' as const } : finding;
    }),
    ...hosts.flatMap((host) => [
      ...invalidNodeName(host),
      ...renamedNode(host, hosts),
      ...programFindings(host),
      ...serviceFindings(host),
      ...requirementFindings(host),
      ...kubeletFindings(host),
    ]),
    ...chartFindings(hosts),
    ...releaseFindings(hosts),
    ...movedFindings(hosts),
    ...apiVipFindings(hosts),
  ].map(explained);
}

/** Checks that the OS can run k3s, and that its iptables is safe to use. */
function osFindings(observed: PreflightHost): readonly Found[] {
  const { host, facts, iptables, prefersBundled } = observed;
  const found: Found[] = [];
  const add = (severity: Found['severity'], check: Check, evidence: string, fix: string) =>
    found.push({ severity, check, host, evidence, fix });
  if (archOf(facts.architecture) === undefined)
    add(
      'error',
      'architecture',
      `its processor architecture is ${facts.architecture}, which k3s does not support`,
      'Use an x86_64, aarch64 or armv7 system. A 64-bit machine may be running a 32-bit system.',
    );
  if (facts.init === 'other')
    add(
      'error',
      'init',
      'it runs neither systemd nor OpenRC',
      'k3s needs one of them to start it. In WSL: write [boot] and systemd=true to /etc/wsl.conf and restart WSL.',
    );
  if (isFresh(observed) && !preparedFamilies.has(familyOf(facts) ?? '')) {
    const name = facts.os.prettyName || `${facts.os.name} ${facts.os.version}`.trim();
    add(
      'warning',
      'system',
      `${name} is not in a known OS family: fleet uses the tools that it detected (${facts.packageManager ?? 'no package manager'}, ${facts.init})`,
      'Check with fleet plan what fleet would do. Install anything else that k3s needs yourself.',
    );
  }
  if (isFresh(observed) && observed.isReadOnly === true)
    add(
      'warning',
      'read-only-system',
      installerOf(observed.policy, facts) !== 'rpm-ostree'
        ? 'its /usr is read-only: new packages need a reboot, and fleet installs only k3s-selinux, from airgap_dir'
        : 'its /usr is read-only: fleet cannot install packages there',
      `If fleet plan names missing packages, ${manualInstallHint(installerOf(observed.policy, facts), ['PACKAGE'])}.`,
    );
  // If fleet has written prefer-bundled-bin, k3s does not use the host's iptables.
  if (
    iptables !== undefined &&
    duplicatesRules(iptables) &&
    (isFresh(observed) || prefersBundled === false) &&
    prefersBundled !== true
  )
    add(
      'warning',
      'iptables',
      `its iptables ${iptables.version} (${iptables.flavour}) adds the same rules again and again, until the node becomes unusable`,
      prefersBundled === false
        ? 'Remove prefer-bundled-bin: false from its configuration, or install iptables 1.8.5 or newer.'
        : 'Nothing to do: fleet makes k3s use its own iptables (prefer-bundled-bin). iptables 1.8.5 or newer can be used.',
    );
  return found;
}

function resourceFindings(observed: PreflightHost): readonly Found[] {
  const { host, role, facts, freeKiB, preparation } = observed;
  const found: Found[] = [];
  const add = (severity: Found['severity'], check: Check, evidence: string, fix: string) =>
    found.push({ severity, check, host, evidence, fix });
  // A machine with 2 GiB reports less, because the kernel and the graphics reserve a part.
  const memoryGiB = facts.memoryTotalKiB / GIB;
  if (memoryGiB < 0.4)
    add('error', 'memory', `it has ${memoryGiB.toFixed(1)} GiB of memory`, 'k3s needs at least 512 MiB.');
  else if (role === 'server' && memoryGiB < 1.7)
    add('warning', 'memory', `it has ${memoryGiB.toFixed(1)} GiB of memory`, 'A server should have 2 GiB.');
  if (freeKiB !== undefined && freeKiB < 2 * GIB)
    add(
      'error',
      'disk',
      `${(freeKiB / GIB).toFixed(1)} GiB are free for k3s' data`,
      `Free up space, or ${facts.selinux === 'enforcing' ? 'mount another disk at the data directory' : 'set k3s_server_location to a directory on another disk'}: k3s needs at least 2 GiB, and 10 GiB is recommended.`,
    );
  else if (freeKiB !== undefined && freeKiB < 10 * GIB)
    add(
      'warning',
      'disk',
      `${(freeKiB / GIB).toFixed(1)} GiB are free for k3s' data`,
      'The kubelet evicts pods when less than a tenth is free: 10 GiB is recommended.',
    );
  if (facts.rebootPending)
    add(
      'warning',
      'reboot',
      'a reboot is pending',
      preparation?.allowReboot === true && isFresh(observed)
        ? 'Nothing to do: fleet up reboots it if modules of the running kernel are missing (allow_reboot).'
        : 'Reboot it before k3s is installed, or set allow_reboot: true. Modules of the running kernel may be missing.',
    );
  return found;
}

function otherDistributions({ host, others }: PreflightHost): readonly Found[] {
  return (others?.found ?? []).map((name) =>
    error(
      'other-kubernetes',
      host,
      `another Kubernetes distribution is installed: ${name}`,
      `Uninstall it first: both would use the same ports, networks and containers. Or take ${host} out of the inventory.`,
    ),
  );
}

/**
 * An agent whose server address is not in the inventory. The CA decides whether it belongs to another cluster, because the address may be
 * that of a removed server or a former `api_endpoint`.
 * @param clusterCas the CA checksums of the servers that were queried
 */
function otherCluster(agent: PreflightHost, clusterCas: ReadonlySet<string>): readonly Found[] {
  const { host, service, others, endpoints, caChecksum } = agent;
  const serverUrl = /^https:\/\/(?:\[([^\]]+)\]|([^:/]+))/.exec(others?.follows ?? '');
  const endpoint = serverUrl?.[1] ?? serverUrl?.[2];
  if (endpoint === undefined || service?.state === 'absent' || endpoints.includes(endpoint)) return [];
  if (caChecksum !== undefined && clusterCas.has(caChecksum)) return [];
  const isForeign = caChecksum !== undefined && clusterCas.size > 0;
  const removalAdvice = `take ${host} out of this inventory, or drain it and remove it from that cluster first (fleet remove ${quote(host)}, with the inventory of that cluster)`;
  return [
    warning(
      'other-cluster',
      host,
      `its k3s agent connects to ${others?.follows}, which is not an address of this cluster${isForeign ? ', and trusts another CA' : ''}`,
      isForeign
        ? `It belongs to another cluster: ${removalAdvice}.`
        : `Nothing to do if that is a removed server or a former api_endpoint: fleet up gives the agent a current address. If it is another cluster, ${removalAdvice}.`,
    ),
  ];
}
