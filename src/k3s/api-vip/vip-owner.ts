import { waitUntil } from '../../engine/action.ts';
import { askEach } from '../../engine/fact.ts';
import { hostless } from '../../engine/phrase.ts';
import { change, type Plan, refuseWith, unchanged } from '../../engine/step.ts';
import { virtualAddresses } from '../inventory/server-addresses.ts';
import { nodeStep } from '../node-view/node-step.ts';
import { vipOnSeveralServers } from './error-codes.ts';
import { heldApiVips, vipResponders } from './facts/api-vip.ts';

interface Observed {
  readonly held: ReadonlyMap<string, readonly string[] | undefined>;
}

/** New keepalived instances wait 4 s for an existing master before they elect one. */
const electedWithinMs = 20_000;

/** Runs on one host of the cluster: `run_once`. */
export const k3sApiVipHeldStep = nodeStep<Observed>({
  name: 'k3s_api_vip_held',
  summary: 'Checks that exactly one server holds each virtual IP of the API. Changes nothing.',
  does: hostless('wait for the virtual IP'),
  readsOnly: true,
  examples: ['- k3s_api_vip_held:\n  run_once: true\n'],
  look(node) {
    const addresses = virtualAddresses(node.cluster);
    return { held: askEach(addresses.length === 0 ? [] : node.servers, heldApiVips(addresses)) };
  },
  plan({ held }, node): Plan<Observed> {
    const addresses = virtualAddresses(node.cluster);
    if (addresses.length === 0) return unchanged('api_vip is not set');
    const holders = addresses.map((address) => ({
      address,
      servers: [...held].flatMap(([name, own]) => (own?.includes(address) === true ? [name] : [])),
    }));
    const shared = holders.find(({ servers }) => servers.length > 1);
    if (shared !== undefined) return refuseWith(vipOnSeveralServers(shared));
    const free = holders.filter(({ servers }) => servers.length === 0).map(({ address }) => address);
    if (free.length === 0)
      return unchanged(holders.map(({ address, servers }) => `${servers[0]} has ${address}`).join(', '));
    return change(
      `no server has ${free.join(' and ')} yet`,
      [
        waitUntil({
          what: `a server to take ${free.join(' and ')}`,
          fact: vipResponders(free),
          holds: (found) =>
            free.every((address) => found.has(address)) ||
            'no server holds the virtual IP yet. If this persists, check journalctl -u "fleet-api-vip*" on the servers',
          deadlineMs: electedWithinMs,
        }),
      ],
      { changesNothing: true },
    );
  },
});
