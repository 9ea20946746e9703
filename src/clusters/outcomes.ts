import type { ErrorCode } from '../core/declare-error.ts';
import type { Problem } from '../core/errors.ts';
import type { Finding } from '../k3s/preflight/finding.ts';
import { compareVersions, parseVersion } from '../k3s/rules/version.ts';
import type { CertificateStatus } from '../k3s/status/certificate-status.ts';
import type { NodeStatus } from '../k3s/status/node-status.ts';
import { isNotInstalled } from '../k3s/status/problems.ts';
import type { ClusterStatus, StatusReport } from '../k3s/status/status.ts';
import type { MemberOutcome } from './context.ts';
import {
  certificatesExpired,
  k3sNotInstalledYet,
  noApiServerAnswers,
  nodeNotReady,
  workloadsUnhealthy,
} from './error-codes.ts';

export function statusOutcome({ isHealthy, report }: ClusterStatus): MemberOutcome<StatusReport> {
  const {
    apiAnswers,
    nodes,
    missing: [problem],
    errors: [error],
  } = report;
  const versions = [...new Set(nodes.flatMap(({ running }) => running ?? []))];
  const drifts = nodes.flatMap(({ drift }) => drift ?? []);
  const summary = {
    versions: versions
      .flatMap((version) => parseVersion(version) ?? [])
      .sort((a, b) => compareVersions(b, a))
      .map(({ text }) => text),
    nodes: { ready: nodes.filter(({ ready }) => ready === true).length, all: nodes.length },
    ...(drifts.length === 0 ? {} : { drift: drifts.reduce((sum, steps) => sum + steps, 0) }),
    fault:
      (error?.code === 'CLUSTER_DATA_LOST' ? error : nodeProblem(nodes, apiAnswers)) ??
      error ??
      // A wait has ended before all has started.
      (isHealthy || problem === undefined ? undefined : workloadsUnhealthy({ condition: problem })),
  };
  return { status: isHealthy ? 'unchanged' : 'failed', report, summary };
}

export function checkOutcome(
  findings: readonly Finding[],
): MemberOutcome<{ readonly findings: readonly Finding[] }> {
  const report = { findings };
  const error = findings.find(({ severity }) => severity === 'error');
  if (error === undefined) return { status: 'unchanged', report };
  const { check, evidence: message, fix, host } = error;
  // The name of the check serves as the code: `fleet explain` takes it in both spellings.
  const code = check.toUpperCase().replaceAll('-', '_') as ErrorCode;
  return { status: 'failed', report, summary: { fault: { code, message, fix, host } } };
}

export function certificatesOutcome({
  isHealthy,
  nodes,
  kubeconfig,
  expired,
}: CertificateStatus): MemberOutcome<Pick<CertificateStatus, 'nodes' | 'kubeconfig'>> {
  const report = { nodes, kubeconfig };
  if (isHealthy) return { status: 'unchanged', report };
  const fault = firstUnreachable(nodes) ?? {
    ...certificatesExpired({ fix: expired?.fix }),
    host: nodes.find(({ certificates: [first] }) => first !== undefined && first.days < 0)?.host,
  };
  return { status: 'failed', report, summary: { fault } };
}

function firstUnreachable(
  nodes: readonly Pick<NodeStatus, 'host' | 'error' | 'errorCode' | 'fix'>[],
): Problem | undefined {
  const [first] = nodes.flatMap(({ host, error: message, errorCode: code, fix }) =>
    message === undefined || code === undefined ? [] : [{ code, message, fix, host }],
  );
  return first;
}

function nodeProblem(nodes: readonly NodeStatus[], apiAnswers: boolean): Problem | undefined {
  const unreachable = firstUnreachable(nodes);
  if (unreachable !== undefined) return unreachable;
  if (!apiAnswers) return isNotInstalled({ nodes }) ? k3sNotInstalledYet() : noApiServerAnswers();
  const unready = nodes.find(({ ready }) => ready !== true);
  if (unready === undefined) return undefined;
  return { ...nodeNotReady({ reason: unready.reason }), host: unready.host };
}
