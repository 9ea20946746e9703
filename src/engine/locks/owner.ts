import { createHash } from 'node:crypto';
import { readFileSync, readlinkSync } from 'node:fs';
import { hostname, networkInterfaces, uptime } from 'node:os';
import { hasEnded, userName } from '../../core/local-system.ts';
import { orElse } from '../../core/or-else.ts';

/** How a lock names a run of this process. Earlier releases read and write the same line. */
export function ownerOf(runId: string): string {
  return `${userName()}@${hostname()}, process ${process.pid} of ${machine()}, run ${runId}`;
}

export function isOfThisProcess(owner: string): boolean {
  return owner === ownerOf(runIdOf(owner));
}

/** Names this boot of this machine and its process namespace: a PID is meaningless outside them. */
export function machine(): string {
  return machineIds()[0] ?? 'this machine';
}

let knownIds: readonly string[] | undefined;

/** The name that this process writes, and those that other processes here may have written. */
function machineIds(): readonly string[] {
  knownIds ??= (orElse(linuxIdentity, undefined) ?? orElse(portableIdentities, [])).map((identity) =>
    createHash('sha256').update(identity).digest('hex').slice(0, 12),
  );
  return knownIds;
}

function linuxIdentity(): readonly string[] {
  const boot = readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim();
  return [`${boot} ${readlinkSync('/proc/self/ns/pid')}`];
}

type System = Pick<typeof import('node:os'), 'hostname' | 'networkInterfaces' | 'uptime'>;

/**
 * For macOS and Windows. Clones of a CI runner share their host name, so the network cards and the boot time count too. macOS keeps
 * changing the MAC addresses of cards that have only IPv6. The boot time comes from two clocks, and varies by a second or two.
 */
export function portableIdentities(
  system: System = { hostname, networkInterfaces, uptime },
): readonly string[] {
  const cards = Object.values(system.networkInterfaces())
    .flatMap((addresses = []) => addresses)
    .filter(({ family, mac }) => family === 'IPv4' && mac !== '00:00:00:00:00:00')
    .map(({ mac }) => mac)
    .sort();
  const bootS = Math.round(Date.now() / 1000 - system.uptime());
  return [0, -1, 1, -2, 2].map((offsetS) => `${system.hostname()} ${cards.join()} ${bootS + offsetS}`);
}

export function runIdOf(owner: string): string {
  return /, run (\S+)$/.exec(owner)?.[1] ?? '';
}

/** Whether a lock's owner was a process of this machine that has ended. Its lock is taken over at once. */
export function isDead(owner: string): boolean {
  const [, pid, id = ''] = /process (\d+) of ([0-9a-f]{12}),/.exec(owner) ?? [];
  return machineIds().includes(id) && hasEnded(Number(pid));
}
