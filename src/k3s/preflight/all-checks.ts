import { accessCheck } from './access-findings.ts';
import { networksCheck } from './address-findings.ts';
import { agentTokenCheck } from './agent-token-findings.ts';
import { apiVipCheck } from './api-vip-findings.ts';
import { cgroupChecks } from './cgroup-findings.ts';
import { chartCheck } from './chart-findings.ts';
import { clockChecks } from './clock-findings.ts';
import { byHost, type CheckList, checksIn, type Explanation } from './define-check.ts';
import { lookupChecks, loopbackChecks } from './dns-findings.ts';
import { etcdDataCheck, etcdSpaceCheck, movedServerCheck } from './etcd-findings.ts';
import { fapolicydCheck } from './fapolicyd-findings.ts';
import { apiAccessCheck, firewallCheck } from './firewall-findings.ts';
import { duplicateChecks, registrationCheck } from './identity-findings.ts';
import { ipv6Check } from './ipv6-findings.ts';
import { kernelModulesCheck } from './kernel-findings.ts';
import { kubeletChecks } from './kubelet-findings.ts';
import { connectivityChecks, routingChecks } from './network-findings.ts';
import { nodeAddressChecks } from './node-address-findings.ts';
import { osChecks } from './os-findings.ts';
import { otherClusterChecks } from './other-cluster-findings.ts';
import { podNetworkCheck } from './pod-network-findings.ts';
import { portChecks } from './port-findings.ts';
import { basicProgramsCheck } from './program-findings.ts';
import { releaseChecks } from './release-findings.ts';
import { requirementChecks } from './requirement-findings.ts';
import { resourceChecks } from './resource-findings.ts';
import { otherRoleCheck } from './role-findings.ts';
import { selinuxCheck } from './selinux-findings.ts';
import { serverTokenCheck } from './server-token-findings.ts';
import { serviceChecks } from './service-findings.ts';
import { serviceRouteCheck } from './service-route-findings.ts';

/** Every preflight check. The position decides only the order of the findings. */
export const allChecks: CheckList = [
  accessCheck,
  duplicateChecks,
  clockChecks,
  byHost(
    osChecks,
    cgroupChecks,
    kernelModulesCheck,
    resourceChecks,
    selinuxCheck,
    fapolicydCheck,
    portChecks,
    otherClusterChecks,
    loopbackChecks,
    ipv6Check,
  ),
  nodeAddressChecks,
  networksCheck,
  byHost(routingChecks, lookupChecks),
  firewallCheck,
  connectivityChecks,
  podNetworkCheck,
  apiAccessCheck,
  serviceRouteCheck,
  byHost(
    registrationCheck,
    basicProgramsCheck,
    otherRoleCheck,
    serviceChecks,
    requirementChecks,
    kubeletChecks,
  ),
  chartCheck,
  byHost(releaseChecks),
  movedServerCheck,
  etcdDataCheck,
  etcdSpaceCheck,
  agentTokenCheck,
  apiVipCheck,
  serverTokenCheck,
];

/** By the name of the check. */
export const explanations: ReadonlyMap<string, Explanation> = new Map(
  checksIn(allChecks).map(({ name, explanation }) => [name, explanation]),
);

export const checkNames: readonly string[] = [...explanations.keys()];
