import { contentOf } from '../../ansible/facts/file.ts';
import type { Problem } from '../../core/errors.ts';
import type { Fact } from '../../engine/fact.ts';
import { installedBinary } from '../facts/binary.ts';
import { agentsWithServerToken } from '../node/agent-token.ts';
import { agentsHaveServerToken } from '../node/error-codes.ts';
import { tokenFile } from '../node/facts/token-file.ts';
import type { K3sNodeView } from '../node/node.ts';
import { askInstallation, askServerData } from '../node/queries.ts';
import type { QueryResult } from '../operation/query-hosts.ts';
import type { ObservedNodes } from '../recovery/observed-nodes.ts';
import { configPath } from '../rules/paths.ts';
import { agentNodesMissing } from './error-codes.ts';

export function agentFacts(node: K3sNodeView): readonly Fact<unknown>[] {
  return node.role === 'agent' ? [askInstallation(node).fact, tokenFile(node), contentOf(configPath)] : [];
}

/** @param results with `agentFacts`, `statusFacts` and `recoveryFacts`, by host */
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
        data: result?.of(askServerData(node).fact),
      };
    }),
  );
  return hosts.length === 0 ? [] : [agentsHaveServerToken({ hosts })];
}

export function missingNodeWarnings({ agents, nodes }: ObservedNodes): readonly Problem[] {
  const hosts = agents
    .filter(({ isInstalled, node }) => isInstalled && nodes?.every(({ name }) => name !== node))
    .map(({ host }) => host);
  return hosts.length === 0 ? [] : [agentNodesMissing({ hosts })];
}
