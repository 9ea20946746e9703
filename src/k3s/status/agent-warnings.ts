import { contentOf } from '../../ansible/facts/file.ts';
import type { Problem } from '../../core/errors.ts';
import type { AnyFact } from '../../engine/fact.ts';
import { installedBinary } from '../facts/binary.ts';
import { configParts } from '../facts/config-parts.ts';
import { oldData } from '../facts/old-data.ts';
import { serverIdentity } from '../facts/server-identity.ts';
import { agentsWithServerToken } from '../node/agent-token.ts';
import { agentsHaveServerToken } from '../node/error-codes.ts';
import { tokenFile } from '../node/facts/token-file.ts';
import { oldDataWarnings } from '../node/old-data.ts';
import { installedSettings } from '../node-view/host-settings.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { askInstallation, askService } from '../node-view/queries.ts';
import type { QueryResult } from '../operation/query-hosts.ts';
import type { Observation } from '../restore/observation.ts';
import { configPath } from '../rules/paths.ts';
import { agentNodesMissing } from './error-codes.ts';

export function agentFacts(node: K3sNodeView): readonly AnyFact<unknown>[] {
  if (node.role !== 'agent') return [];
  const settings = [askInstallation(node).fact, contentOf(configPath), configParts];
  return [...settings, tokenFile(node), askService(node).fact, oldData(node.settings.k3sServerLocation)];
}

/** @param results with `agentFacts`, `statusFacts` and `basicFacts`, by host */
export function serverTokenWarnings(
  nodes: readonly K3sNodeView[],
  results: ReadonlyMap<string, QueryResult>,
): readonly Problem[] {
  const hosts = agentsWithServerToken(
    nodes.map((node) => {
      const result = results.get(node.host);
      return {
        node,
        version: result?.of(installedBinary)?.version,
        there: result?.of(askInstallation(node).fact),
        inFile: result?.of(tokenFile(node)),
        config: result?.of(contentOf(configPath))?.text,
        data: result?.of(serverIdentity(node.settings)),
      };
    }),
  );
  return hosts.length === 0 ? [] : [agentsHaveServerToken({ hosts })];
}

export function missingNodeWarnings({ agents, nodes }: Observation): readonly Problem[] {
  const hosts = agents
    .filter(({ isInstalled, node }) => isInstalled && nodes?.every(({ name }) => name !== node))
    .map(({ host }) => host);
  return hosts.length === 0 ? [] : [agentNodesMissing({ hosts })];
}

/** @param result with `agentFacts` */
export function movedDataWarnings(node: K3sNodeView, result: QueryResult | undefined): readonly Problem[] {
  if (result === undefined) return [];
  const there = result.of(askInstallation(node).fact);
  const config = result.of(contentOf(configPath));
  const parts = result.of(configParts);
  const installed =
    there && config && parts && installedSettings(there, { config, parts, written: new Map() });
  return oldDataWarnings(
    node,
    result.of(oldData(node.settings.k3sServerLocation)),
    installed,
    result.of(askService(node).fact),
  );
}
