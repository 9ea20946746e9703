import { readFile } from 'node:fs/promises';
import { FleetError } from '../core/errors.ts';
import { runProgram } from '../core/local-program.ts';
import { knownAs } from './host-key.ts';
import { judgeHostKey, KnownHosts } from './known-hosts.ts';
import type { Target } from './target.ts';

/** A certificate or a FIDO key, as the line of a public key file. */
const OPENSSH_ONLY = /^(\S+-cert-v01@openssh\.com|sk-\S+) /m;

/**
 * Whether a login that fleet's own SSH client could not make may work with the system's ssh: a certificate of the host, of the user, or
 * a FIDO key may be what the host wants. Asked only after a failure, since plain keys often have certificates for other hosts.
 */
export async function opensshMayLogIn(target: Target, problem: unknown): Promise<boolean> {
  if (!target.mayUseOpenssh || !(problem instanceof FleetError)) return false;
  const ways = [target, ...target.jumps];
  switch (problem.code) {
    case 'KEY_UNSUPPORTED':
      return true;
    case 'HOST_KEY_UNKNOWN':
      return ways.some(isKnownByAuthority);
    case 'AUTH_FAILED':
    case 'KEY_UNREADABLE':
      return (await Promise.all(ways.map(hasMoreKeys))).includes(true);
    default:
      return false;
  }
}

function isKnownByAuthority(target: Target): boolean {
  const entries = new KnownHosts().entries([...target.userKnownHostsFiles, ...target.globalKnownHostsFiles]);
  return judgeHostKey(entries, ...knownAs(target), '').kind === 'authority-only';
}

async function hasMoreKeys({ identityFiles, certificateFiles, agentSocket }: Target): Promise<boolean> {
  const files = [
    ...certificateFiles,
    ...identityFiles.flatMap((path) => [path, `${path}.pub`, `${path}-cert.pub`]),
  ];
  const texts = await Promise.all(files.map((path) => readFile(path, 'latin1').catch(() => '')));
  if (texts.some((text) => OPENSSH_ONLY.test(text))) return true;
  return agentSocket !== undefined && OPENSSH_ONLY.test(await heldBy(agentSocket));
}

/** The public keys of an agent; none if it does not answer. */
async function heldBy(socket: string): Promise<string> {
  const env = { ...process.env, SSH_AUTH_SOCK: socket };
  return (await runProgram('ssh-add', ['-L'], { env, timeoutMs: 10_000 })).stdout;
}
