import type { HostFacts } from '../../ansible/facts/host.ts';
import type { Iptables } from '../../ansible/facts/iptables.ts';
import type { KernelModuleState } from '../../ansible/facts/kernel-module.ts';
import type { PortState } from '../../ansible/facts/port.ts';
import type { TimeService } from '../../ansible/facts/time-service.ts';
import type { Refuse } from '../../engine/step.ts';
import type { VipNetwork } from '../api-vip/facts/vip-network.ts';
import type { InUse } from '../facts/in-use.ts';
import type { VipService } from '../facts/keepalived.ts';
import type { DifferingParameter, KubeletInContainer } from '../facts/kubelet-host.ts';
import type { FreeSpaceKiB, HostProxy, Listener, OtherKubernetes } from '../facts/preflight.ts';
import type { WrongDomain } from '../facts/selinux-domain.ts';
import type { WrongLabel } from '../facts/selinux-labels.ts';
import type { CgroupBoot } from '../host/facts/cgroup-boot.ts';
import type { InstalledKernels } from '../host/facts/installed-kernels.ts';
import type { Ipv6Switches } from '../host/facts/ipv6-switches.ts';
import type { SelinuxPolicy } from '../host/facts/selinux-policy.ts';
import type { ServiceRoutes } from '../host/facts/service-routes.ts';
import type { ResolvedOpening } from '../host/firewall-needs.ts';
import type { Preparation } from '../host/preparation.ts';
import type { Chart } from '../inventory/charts/chart.ts';
import type { Override } from '../node/overrides.ts';
import type { ClockReading } from '../rules/agreed-time.ts';
import type { MergedUnit } from '../rules/merged-unit.ts';
import type { NetworkSettings } from '../rules/network-settings.ts';
import type { Taint } from '../rules/node-marks.ts';
import type { Role } from '../rules/paths.ts';
import type { K3sVersion } from '../rules/version.ts';
import { explanations } from './explanations.ts';
import type { MovedMember } from './facts/member-address.ts';
import type { Reached } from './facts/reach.ts';
import type { UnmetRequirements } from './facts/requirements.ts';
import type { RouteInto } from './facts/routes-into.ts';
import type { SecurityRules } from './facts/security-rules.ts';
import type { HostSetup } from './host-setup.ts';
import type { NeededName } from './needed-names.ts';

export type Check = keyof typeof explanations;

/** The names of all checks, as used in findings. */
export const checks = Object.keys(explanations) as readonly Check[];

/** The name of a check in the form of an error code: `PATH_MTU` for `path-mtu`. It is not a declared code. */
export type CheckCode = Uppercase<Underscored<Check>>;

type Underscored<Name extends string> = Name extends `${infer First}-${infer Rest}`
  ? `${First}_${Underscored<Rest>}`
  : Name;

export function checkCode(check: Check): CheckCode {
  return check.toUpperCase().replaceAll('-', '_') as CheckCode;
}

/** A reason why k3s would not start, would hang or would fail later. */
export interface Finding {
  /** An `error` stops `fleet up`, a `warning` does not. */
  readonly severity: 'error' | 'warning';
  readonly check: Check;
  readonly host: string;
  readonly evidence: string;
  readonly fix: string;
  /** `fleet up` removes the cause itself when it prepares the host. Always a warning. */
  readonly isMended?: true;
  /** The section of the reference page: `docs/reference/preflight.md#mtu`. */
  readonly docs: string;
}

/** A finding without its documentation link. */
export type Found = Omit<Finding, 'docs'>;

export function error(check: Check, host: string, evidence: string, fix: string): Found {
  return { severity: 'error', check, host, evidence, fix };
}

export function warning(check: Check, host: string, evidence: string, fix: string): Found {
  return { severity: 'warning', check, host, evidence, fix };
}

/**
 * A problem that `fleet up` fixes when it prepares the host, because the inventory allows it.
 * @param how a clause: `it starts chronyd (time_sync)`
 */
export function autoFixed(check: Check, host: string, evidence: string, how: string): Found {
  return {
    ...warning(check, host, evidence, `Nothing to do: fleet up will fix this: ${how}.`),
    isMended: true,
  };
}

/** Adds the `fleet explain` hint to the fix, and the documentation link. */
export function explained(found: Found): Finding {
  return {
    ...found,
    fix: `${found.fix} More: fleet explain ${found.check}.`,
    docs: `docs/reference/preflight.md#${found.check}`,
  };
}

export type FindingTexts = Pick<Finding, 'evidence' | 'fix'>;

export function evidenceOf(findings: readonly FindingTexts[]): string {
  return findings.map(({ evidence }) => evidence).join('; ');
}

export function fixesOf(findings: readonly FindingTexts[]): string {
  return [...new Set(findings.map(({ fix }) => fix))].join(' ');
}

/** The facts of one host, and its settings from the inventory. */
export interface PreflightHost {
  readonly host: string;
  readonly role: Role;
  /** The Kubernetes node name before host preparation. */
  readonly nodeName: string;
  /** The node name after host preparation; missing if it stays the same. */
  readonly preparedName?: string | undefined;
  /** The source of `preparedName`: the host itself, `hostname` in the inventory, or `node-name` for k3s. */
  readonly nameFrom?: 'host' | 'hostname' | 'node-name';
  /** Set if the host is registered under a name that neither its host name nor the inventory gives it. */
  readonly newNodeAdvice?: string;
  /** See `nameToPin`. */
  readonly pin?: string | Refuse | undefined;
  /** The program that the installed service starts. */
  readonly command?: Pick<MergedUnit, 'program' | 'commandPath'> | undefined;
  readonly overrides?: readonly Override[] | undefined;
  /** The host preparation that the inventory allows before k3s is installed. */
  readonly preparation?: Preparation;
  /** Missing cgroup controllers, and how they can be enabled. */
  readonly boot?: CgroupBoot | undefined;
  readonly clock?: ClockReading | undefined;
  /** Set if the host no longer has the address of its etcd member. */
  readonly moved?: MovedMember | undefined;
  /** How many servers the inventory has. */
  readonly serverCount?: number;
  /** The desired version; `undefined` if the channel could not be resolved. */
  readonly release?: K3sVersion | undefined;
  readonly installed?: K3sVersion | undefined;
  /** Whether the inventory or the host lets the kubelet start on cgroup v1. */
  readonly allowsCgroupV1?: boolean | undefined;
  /** Whether kube-proxy writes nftables rules. */
  readonly usesNftables?: boolean;
  readonly facts: HostFacts;
  readonly service: InUse | undefined;
  readonly freeKiB: FreeSpaceKiB;
  readonly listeners: readonly Listener[];
  readonly openings: readonly ResolvedOpening[];
  /** The address of the API, and whether it answers. Only for agents. */
  readonly api:
    | {
        readonly url: string;
        readonly state: PortState;
        /** The server of this cluster that has the address. */
        readonly server?: string | undefined;
      }
    | undefined;
  /** How long connecting and querying took. The clock was read at some time in between. */
  readonly askedMs: number;
  readonly others: OtherKubernetes | undefined;
  readonly time: TimeService | undefined;
  readonly iptables: Iptables;
  /** The user's setting of `prefer-bundled-bin`. */
  readonly prefersBundled: boolean | undefined;
  readonly proxy: HostProxy | undefined;
  readonly isReadOnly: boolean | undefined;
  readonly policy?: SelinuxPolicy | undefined;
  readonly labels?: readonly WrongLabel[] | undefined;
  readonly domain?: WrongDomain | undefined;
  readonly security?: SecurityRules | undefined;
  /** The results of the connectivity tests. */
  readonly reached: Reached | undefined;
  /** The targets in `reached`, by `tcp 10.0.0.1 6443` or `path 10.0.0.1`. */
  readonly ways: Pick<ReadonlyMap<string, ProbeTarget>, 'get'>;
  /** The names that k3s on this node must resolve. If missing, every tested name is required. */
  readonly names?: ReadonlyMap<string, NeededName>;
  /** The addresses of the nodes and the networks of pods and services, which must not go through a proxy. */
  readonly unproxied: readonly (string | readonly string[])[];
  /** The cluster networks. For a server, config.yaml on the host counts too. */
  readonly networks?: NetworkSettings;
  /** The node IPs, if the inventory sets them. */
  readonly nodeIps?: readonly string[];
  /** Routes to the networks of pods and services. */
  readonly routes?: readonly RouteInto[] | undefined;
  /** The service networks that host preparation routes if necessary. */
  readonly serviceNetworks?: readonly string[];
  readonly serviceRoutes?: ServiceRoutes | undefined;
  /** Where IPv6 is off; only if the cluster has IPv6 networks. */
  readonly ipv6?: Ipv6Switches | undefined;
  /** The desired charts of the cluster. */
  readonly charts?: readonly Chart[];
  /** The taints that the inventory sets on the node. */
  readonly taints?: readonly Taint[];
  /** The module br_netfilter. */
  readonly bridge?: KernelModuleState | undefined;
  readonly vxlan?: KernelModuleState | undefined;
  readonly kernels?: InstalledKernels | undefined;
  /** Whether the kernel supports iSCSI; only if Longhorn is among the charts. */
  readonly iscsi?: KernelModuleState | undefined;
  /** Variables of the k3s service in the inventory, as `NAME=value`. */
  readonly environment: readonly string[];
  /** The names and addresses at which this cluster's API is reached. */
  readonly endpoints: readonly string[];
  /** The virtual IPs of the API server, as written. Agents get the value of their servers. */
  readonly apiVip?: readonly string[];
  readonly vip?: VipFacts | undefined;
  /** The address in the inventory. */
  readonly address?: string;
  /** `bind-address`: the only address at which this server serves the API. */
  readonly bindAddress?: string | undefined;
  /** Whether `airgap_dir` is set. */
  readonly isOffline?: boolean;
  /** Whether fleet will open the ports itself. */
  readonly opensPorts: boolean;
  /** The k3s settings, from the inventory and from the config files on the host. */
  readonly setup?: HostSetup;
  readonly missingPrograms?: readonly string[] | undefined;
  /** Whether the node itself must download k3s. */
  readonly downloadsBinary?: boolean;
  readonly unmet?: UnmetRequirements | undefined;
  readonly kernelParameters?: readonly DifferingParameter[] | undefined;
  readonly inContainer?: KubeletInContainer | undefined;
  /** Identifies the cluster that the node has joined. */
  readonly caChecksum?: string | undefined;
  /** The DNS servers of systemd-resolved. */
  readonly resolvedUpstreams?: readonly string[] | undefined;
}

/** The target of a connection test. */
export interface ProbeTarget {
  readonly what: string;
  /** The inventory name of the target; `undefined` if it is not in the inventory. */
  readonly host: string | undefined;
}

/** Whether the k3s service is active. */
export function runs(host: PreflightHost | undefined): boolean {
  return host?.service?.state === 'active';
}

/** Whether k3s is not installed on the host. */
export function isFresh({ service }: PreflightHost): boolean {
  return service === undefined || service.state === 'absent';
}

/** Facts about the virtual IPs of the API server; queried only if there are any. */
export interface VipFacts {
  readonly service: VipService;
  readonly network: VipNetwork;
  /** See `vipResponders`. */
  readonly answering: ReadonlyMap<string, string>;
}
