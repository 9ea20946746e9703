import type { DeclaredProblem } from '../../core/declare-error.ts';
import type { AgentToken } from '../facts/agent-tokens.ts';
import type { K3sNode } from '../facts/nodes.ts';
import { credentialsLeft } from './error-codes.ts';

/** The tokens of agents whose Nodes were deleted without fleet, or never registered. */
export function tokensWithoutNode(
  tokens: readonly AgentToken[],
  nodes: readonly K3sNode[],
): readonly AgentToken[] {
  return tokens.filter(({ node }) => !nodes.some(({ name }) => name === node));
}

/** The warning for nodes that are removed without uninstalling k3s. @param tokens before the removal */
export function credentialsWarning(nodes: readonly string[], tokens: readonly AgentToken[]): DeclaredProblem {
  return credentialsLeft({
    nodes,
    sharing: nodes.filter((name) => !tokens.some(({ node }) => node === name)),
  });
}
