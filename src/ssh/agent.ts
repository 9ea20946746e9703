import ssh2, { type ParsedKey } from 'ssh2';
import { isCygwinAgent } from './control-node.ts';

/** The keys of an agent that ssh2 can use; `undefined` if no agent answers at this socket or Windows pipe. */
export function agentIdentities(
  socket: string,
  platform = process.platform,
): Promise<readonly ParsedKey[] | undefined> {
  return new Promise((resolve) => {
    const Agent = clientFor(socket, platform);
    new Agent(socket).getIdentities((error, identities) => {
      if (error || !Array.isArray(identities)) {
        resolve(undefined);
        return;
      }
      // ssh2 returns raw blobs, parsed keys or `{ pubKey }`, without the keys that it cannot use (certificates, FIDO keys).
      const keys = (identities as readonly (Buffer | ParsedKey | { readonly pubKey: Buffer })[]).map(
        (identity) =>
          ssh2.utils.parseKey(
            typeof identity === 'object' && 'pubKey' in identity ? identity.pubKey : (identity as Buffer),
          ),
      );
      resolve(keys.filter((key): key is ParsedKey => !(key instanceof Error)));
    });
  });
}

function clientFor(socket: string, platform: NodeJS.Platform): typeof ssh2.OpenSSHAgent {
  return isCygwinAgent(socket, platform) ? ssh2.CygwinAgent : ssh2.OpenSSHAgent;
}

/** An agent that offers only the given keys, because sshd counts every offer against MaxAuthTries (6 by default). */
export function narrowedAgent(
  socket: string,
  keys: readonly ParsedKey[],
  platform = process.platform,
): ssh2.BaseAgent {
  class NarrowedAgent extends clientFor(socket, platform) {
    override getIdentities(callback: (error: Error | undefined, keys?: ParsedKey[]) => void): void {
      callback(undefined, [...keys]);
    }
  }
  return new NarrowedAgent(socket);
}
