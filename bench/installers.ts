/** The tools that make a cluster from the same inventory. */
import type { FakeFleet } from '../test/fleet/nodes.ts';
import { playbookCommand, provideAnsible } from './k3s-ansible.ts';
import type { Command } from './measure.ts';
import { fleetUp } from './running-cluster.ts';
import type { Workbench } from './workbench.ts';

export interface Installer {
  readonly name: string;
  readonly command: (nodes: FakeFleet) => Command | Promise<Command>;
  readonly isFleet?: true;
}

/** @param checkout of k3s-ansible, which is left out without it */
export async function installersOf(
  { builds }: Workbench,
  checkout: string | undefined,
): Promise<readonly Installer[]> {
  const fleets = [...builds].map(
    ([name, packed]): Installer => ({ name, command: (nodes) => fleetUp({ packed }, nodes), isFleet: true }),
  );
  if (checkout === undefined) return fleets;
  await provideAnsible();
  return [
    ...fleets,
    { name: 'k3s-ansible', command: (nodes) => playbookCommand(checkout, 'site.yml', nodes) },
  ];
}
