import type { Fault } from '../core/errors.ts';
import type { ClusterDrift } from '../gitops/drift/cluster-drift.ts';
import type { Finding } from '../k3s/preflight/finding.ts';
import { compareVersions, parseVersion } from '../k3s/rules/version.ts';
import type { NodeStatus } from '../k3s/status/node-status.ts';
import type { ClusterRow } from './cluster-row.ts';

/** What the JSON of a command tells about its cluster. */
type Told = Partial<Pick<ClusterRow, 'versions' | 'nodes' | 'drift' | 'fault'>>;

/** By command. Commands that are not here only end well or badly. */
const readers: Readonly<Record<string, (document: never) => Told>> = {
  status: toldByStatus,
  check: toldByCheck,
  certs: toldByCerts,
  validate: ({ errors: [fault] }: { readonly errors: readonly Fault[] }) => ({ fault }),
  drift: ({ errors: [fault], ...drift }: ClusterDrift) => ({
    fault,
    drift: drift.new.length + drift.known.length,
  }),
};

export function toldBy(command: string, document: unknown): Told {
  return document === undefined ? {} : (readers[command]?.(document as never) ?? {});
}

function toldByStatus({
  apiAnswers,
  nodes,
  missing: [missing],
  errors: [error] = [],
}: {
  readonly apiAnswers: boolean;
  readonly nodes: readonly NodeStatus[];
  readonly missing: readonly string[];
  readonly errors?: readonly Fault[];
}): Told {
  const versions = [...new Set(nodes.flatMap(({ running }) => running ?? []))];
  const drifts = nodes.flatMap(({ drift }) => drift ?? []);
  return {
    versions: versions
      .flatMap((version) => parseVersion(version) ?? [])
      .sort((a, b) => compareVersions(b, a))
      .map(({ text }) => text),
    nodes: { ready: nodes.filter(({ ready }) => ready === true).length, all: nodes.length },
    ...(drifts.length === 0 ? {} : { drift: drifts.reduce((sum, steps) => sum + steps, 0) }),
    fault: whyNotWell(nodes, apiAnswers) ?? error ?? (missing === undefined ? undefined : notWell(missing)),
  };
}

/** The first host that does not answer. */
function away(nodes: readonly Pick<NodeStatus, 'host' | 'error' | 'errorCode' | 'fix'>[]): Fault | undefined {
  const [first] = nodes.flatMap(({ host, error: message, errorCode: code, fix }) =>
    message === undefined || code === undefined ? [] : [{ code, message, fix, host }],
  );
  return first;
}

function whyNotWell(nodes: readonly NodeStatus[], apiAnswers: boolean): Fault | undefined {
  const unreached = away(nodes);
  if (unreached !== undefined) return unreached;
  if (!apiAnswers)
    return {
      code: 'API_AWAY',
      message: 'no API server answers',
      fix: 'See whether k3s runs on the servers: fleet status. To start it: fleet start.',
    };
  const unready = nodes.find(({ ready }) => ready !== true);
  if (unready === undefined) return undefined;
  return {
    code: 'NODE_NOT_READY',
    message: `it is not ready: ${unready.reason ?? 'the reason is unknown'}`,
    fix: 'Run fleet status for this cluster alone, then fleet up.',
    host: unready.host,
  };
}

/** With --wait only: without it, a cluster with ready nodes has not failed. */
function notWell(message: string): Fault {
  return { code: 'NOT_WELL', message, fix: 'Run fleet status for this cluster alone, which shows the rest.' };
}

function toldByCheck({ findings }: { readonly findings: readonly Finding[] }): Told {
  const found = findings.find(({ severity }) => severity === 'error');
  if (found === undefined) return {};
  const { check, evidence: message, fix, host } = found;
  return { fault: { code: check.toUpperCase().replaceAll('-', '_'), message, fix, host } };
}

function toldByCerts({
  nodes,
}: {
  readonly nodes: readonly (Pick<NodeStatus, 'host' | 'error' | 'errorCode' | 'fix'> & {
    readonly certificates: readonly { readonly days: number }[];
  })[];
}): Told {
  const unreached = away(nodes);
  if (unreached !== undefined) return { fault: unreached };
  const ended = nodes.find(({ certificates: [first] }) => first !== undefined && first.days < 0);
  if (ended === undefined) return {};
  return {
    fault: {
      code: 'CERTIFICATE_ENDED',
      message: 'its certificates have expired',
      fix: 'k3s renews them when it starts: fleet restart.',
      host: ended.host,
    },
  };
}
