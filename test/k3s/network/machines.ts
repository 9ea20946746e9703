import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { loadFleet } from '../../../src/ansible/inventory/load-fleet.ts';
import type { Fleet } from '../../../src/engine/fleet.ts';
import { clusterOf } from '../../../src/k3s/inventory/cluster.ts';
import { defaultInTemplates } from '../../../src/k3s/inventory/variables.ts';
import { clusterNetwork } from '../../../src/k3s/network/addresses.ts';
import type { ClusterNetwork } from '../../../src/k3s/network/cluster-network.ts';
import type { NetworkReport } from '../../../src/k3s/network/facts/network-report.ts';
import { parseNodeRoutes } from '../../../src/k3s/network/facts/node-routes.ts';

export interface Machine {
  /** The addresses of eth0, eth1 …, with spaces between those of one interface. eth0 has the default route. */
  readonly cards: readonly string[];
  /** Further lines of `ip route`. */
  readonly routes?: readonly string[];
  /** fleet's config file. With it, k3s is installed. */
  readonly ran?: string;
  /** A config.yaml that fleet has not written. */
  readonly config?: string;
}

export function reportOf({ cards, routes = [], ran, config }: Machine): NetworkReport {
  const lines = (family: 'inet' | 'inet6'): string =>
    cards
      .flatMap((card, index) =>
        card
          .split(' ')
          .filter((address) => address.includes(':') === (family === 'inet6'))
          .map((address) => `${index + 2}: eth${index}    ${family} ${address} scope global\n`),
      )
      .join('');
  const byDefault = (family: 'inet' | 'inet6'): string =>
    lines(family).includes('eth0') ? 'default dev eth0\n' : '';
  const sections = [
    lines('inet'),
    byDefault('inet'),
    '',
    lines('inet6'),
    byDefault('inet6'),
    routes.join('\n'),
  ];
  return {
    routes: parseNodeRoutes(sections.join('=\n')),
    isInstalled: ran !== undefined,
    config: { text: config, sha256: config && 'sum' },
    parts: ran === undefined ? [] : [{ name: '90-fleet.yaml', text: ran }],
    written: new Map(),
  };
}

export async function fleetOf(inventory: string): Promise<Fleet> {
  const folder = mkdtempSync(join(tmpdir(), 'fleet-network-'));
  try {
    const path = join(folder, 'inventory.yml');
    writeFileSync(path, inventory);
    return await loadFleet({ sources: [path], defaultOf: defaultInTemplates });
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** The decision for a real inventory. A host without a machine is unreachable. */
export function networkOf(
  fleet: Fleet,
  machines: Readonly<Record<string, Machine | undefined>>,
): ClusterNetwork {
  return clusterNetwork(clusterOf(fleet), fleet, (name) => {
    const machine = machines[name];
    return { report: machine && reportOf(machine) };
  });
}
