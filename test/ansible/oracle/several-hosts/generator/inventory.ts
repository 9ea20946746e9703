import type { Dice } from '../../../inventory/random-inventory.ts';
import { effectCommand } from '../effect-order.ts';

/** In seconds. Starting a shell takes a few milliseconds. */
const lags = [0, 0.02, 0.045, 0.01];

/** Port 1 of this machine refuses the connection. */
const unreachable = 'ansible_connection=ssh ansible_host=127.0.0.1 ansible_port=1';

/** The order of the inventory is not that of the names, so that `order` matters. */
export const hostNames = ['w2', 'w1', 'w3', 'db1'];

/**
 * Each reachable host has a `lag`, a `side`, and a `peer` that is the peer of no other host. The values for `all` serve the implicit
 * localhost.
 */
export function inventoryOf(dice: Dice, reachable: readonly string[], away: string | undefined): string {
  const shift = dice.roll(lags.length);
  const step = dice.pick([1, reachable.length - 1]);
  const lineOf = (host: string): readonly string[] => {
    const at = reachable.indexOf(host);
    if (at < 0) return host === away ? [`${host} ${unreachable}`] : [];
    const peer = reachable[(at + step) % reachable.length];
    const side = at % 2 === 0 ? 'left' : 'right';
    return [`${host} lag=${lags[(at + shift) % lags.length]} side=${side} peer=${peer}`];
  };
  const group = (prefix: string) => hostNames.filter((host) => host.startsWith(prefix)).flatMap(lineOf);
  return [
    ...['[web]', ...group('w'), '[db]', ...group('db')],
    ...['[all:vars]', `effect=${effectCommand}`, 'lag=0', 'side=left', 'peer=db1'],
  ].join('\n');
}
