import { sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';

/**
 * A checksum of the server CA that the node trusts, equal on all nodes of a cluster; `undefined` if the node has not joined one.
 * Source: the copy that the agent of k3s downloads, also on servers.
 */
export function agentCaChecksum(dataDirectory: string): Fact<string | undefined> {
  return {
    key: `k3s:agent-ca:${dataDirectory}`,
    sh: sh`ca=${dataDirectory}/agent/server-ca.crt; [ ! -s "$ca" ] || sha256sum < "$ca"`,
    parse: ({ stdout }) => /^[0-9a-f]{64}/.exec(stdout)?.[0],
  };
}
