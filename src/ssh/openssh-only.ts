import { readFile } from 'node:fs/promises';
import { FleetError } from '../core/errors.ts';
import { runProgram } from '../core/local-program.ts';
import { KnownHosts, verifyHostKey } from './known-hosts.ts';
import { knownAs, type Target } from './target.ts';

/** A certificate or a FIDO key, as the line of a public key file. */
const OPENSSH_ONLY = /^(\S+-cert-v01@openssh\.com|sk-\S+) /m;

/**
 * Whether a login that failed with the built-in SSH client may work with the system's ssh: the host may require a host or user certificate,
 * or a FIDO key. Checked only after a failure, since plain keys often have certificates for other hosts.
 */
export async function shouldTryOpenssh(target: Target, error: unknown): Promise<boolean> {
  if (!target.mayUseOpenssh || !(error instanceof FleetError)) return false;
  const hops = [target, ...target.jumps];
  switch (error.code) {
    case 'KEY_UNSUPPORTED':
      return true;
    case 'HOST_KEY_UNKNOWN':
      return hops.some(isKnownByCa);
    case 'AUTH_FAILED':
    case 'KEY_UNREADABLE':
      return (await Promise.all(hops.map(hasOpensshOnlyKeys))).includes(true);
    default:
      return false;
  }
}

function isKnownByCa(target: Target): boolean {
  const entries = new KnownHosts().entries([...target.userKnownHostsFiles, ...target.globalKnownHostsFiles]);
  return verifyHostKey(entries, ...knownAs(target), '').kind === 'authority-only';
}

async function hasOpensshOnlyKeys({
  identityFiles,
  certificateFiles,
  agentSocket,
}: Target): Promise<boolean> {
  const files = [
    ...certificateFiles,
    ...identityFiles.flatMap((path) => [path, `${path}.pub`, `${path}-cert.pub`]),
  ];
  const texts = await Promise.all(files.map((path) => readFile(path, 'latin1').catch(() => '')));
  if (texts.some((text) => OPENSSH_ONLY.test(text))) return true;
  return agentSocket !== undefined && OPENSSH_ONLY.test(await agentKeys(agentSocket));
}

/** The public keys of an agent; none if it does not answer. */
async function agentKeys(socket: string): Promise<string> {
  const env = { ...process.env, SSH_AUTH_SOCK: socket };
  return (await runProgram('ssh-add', ['-L'], { env, timeoutMs: 10_000 })).stdout;
}
