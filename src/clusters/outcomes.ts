import type { Problem } from '../core/errors.ts';
import type { Finding } from '../k3s/preflight/finding.ts';
import { compareVersions, parseVersion } from '../k3s/rules/version.ts';
import type { CertificateStatus } from '../k3s/status/certificate-status.ts';
import type { NodeStatus } from '../k3s/status/node-status.ts';
import type { ClusterStatus, StatusReport } from '../k3s/status/status.ts';
import type { MemberOutcome } from './context.ts';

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
      nodeProblem(nodes, apiAnswers) ??
      error ??
      (problem === undefined ? undefined : workloadProblem(problem)),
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
  return {
    status: 'failed',
    report,
    summary: { fault: { code: check.toUpperCase().replaceAll('-', '_'), message, fix, host } },
  };
}

export function certificatesOutcome({
  isHealthy,
  nodes,
}: CertificateStatus): MemberOutcome<Pick<CertificateStatus, 'nodes'>> {
  const report = { nodes };
  if (isHealthy) return { status: 'unchanged', report };
  const fault = firstUnreachable(nodes) ?? {
    code: 'CERTIFICATE_ENDED',
    message: 'certificates have expired',
    fix: 'k3s renews them when it starts: fleet restart.',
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
  if (!apiAnswers)
    return {
      code: 'API_AWAY',
      message: 'no API server answers',
      fix: 'Check whether k3s is running on the servers: fleet status. To start it: fleet start.',
    };
  const unready = nodes.find(({ ready }) => ready !== true);
  if (unready === undefined) return undefined;
  return {
    code: 'NODE_NOT_READY',
    message: `the node is not ready: ${unready.reason ?? 'the reason is unknown'}`,
    fix: 'Run fleet status on this cluster only, then fleet up.',
    host: unready.host,
  };
}

/** With --wait only: without it, a cluster with ready nodes has not failed. */
function workloadProblem(message: string): Problem {
  return { code: 'NOT_WELL', message, fix: 'Run fleet status on this cluster only for details.' };
}
