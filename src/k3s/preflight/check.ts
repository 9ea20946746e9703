import { hostFacts } from '../../ansible/facts/host.ts';
import { viewOf } from '../../engine/step.ts';
import { askRelease } from '../node/queries.ts';
import type { OperationContext } from '../operation/context.ts';
import { type LoadedCluster, nodeViewOf, selectedNodes } from '../operation/loaded-cluster.ts';
import { type QueryResult, queryHosts } from '../operation/query-hosts.ts';
import { parseVersion } from '../rules/version.ts';
import { preflight } from './all-findings.ts';
import { explained, type Finding } from './finding.ts';
import { downloadSources, type PreflightResults, preflightFacts, preflightHost } from './host-queries.ts';

/** Finds problems that would make k3s fail or hang. Changes nothing. */
export async function checkHosts(
  loaded: LoadedCluster,
  context: OperationContext,
): Promise<{ readonly hosts: number; readonly findings: readonly Finding[] }> {
  const { fleet } = loaded;
  const hosts = selectedNodes(loaded);
  const [first] = hosts;
  const [queried, sources, release] = await Promise.all([
    queryHosts(loaded, context, hosts, (host) => preflightFacts(viewOf(host, fleet))),
    first === undefined ? [] : downloadSources(viewOf(first, fleet)).read(),
    // If the channel cannot be resolved, only the requirements of its version stay unchecked: `outside` reports unreachable URLs.
    first &&
      askRelease(nodeViewOf(loaded, first))
        .fact.read()
        .catch(() => undefined),
  ]);
  const reachable = queried.flatMap(({ host, facts, result }) => {
    // A host may have its own k3s_version.
    const version = parseVersion(nodeViewOf(loaded, host).settings.k3sVersion) ?? release;
    return preflightHost(host, fleet, facts as PreflightResults, result.durationMs, version) ?? [];
  });
  const findings = [
    ...queried.flatMap(({ result }) => accessFindings(result)),
    ...preflight(reachable, sources),
  ];
  return { hosts: hosts.length, findings: loaded.options.redactor.maskDeep(findings, () => 'own') };
}

/** A host that cannot be reached as root becomes a finding, with the error of the connection. */
function accessFindings(result: QueryResult): readonly Finding[] {
  const error = result.errorOf(hostFacts);
  if (error === undefined) return [];
  return [
    explained({
      severity: 'error',
      check: 'access',
      host: result.host,
      evidence: `${error.code}: ${error.message}`,
      fix: error.fix ?? 'Log in manually to find the cause.',
    }),
  ];
}
