/** For every comparison: a folder, the packed fleet, the tools, and the CPU time of the nodes. */
import { mkdir, rm } from 'node:fs/promises';
import path from 'node:path';
import { dockerClient, repositoryRoot } from '../test/fleet/docker.ts';
import { exclusively } from '../test/fleet/machine.ts';
import type { FakeFleet } from '../test/fleet/nodes.ts';
import { type CpuOf, groupCpuMs, groupOf, removeLeftGroups } from './measure.ts';
import { type PackedFleet, packFleet } from './packed-fleet.ts';
import { providePeers } from './peers.ts';
import { Toolbox } from './tools.ts';

export interface Workbench {
  /** For inventories, playbooks and journals of this run; deleted at its end. */
  readonly folder: string;
  readonly packed: PackedFleet;
  /** `packed`, and the other builds of fleet that it is compared with, by name. */
  readonly builds: ReadonlyMap<string, PackedFleet>;
  readonly tools: Toolbox;
}

/** Only one run at a time, because two would disturb each other. First removes what a killed run has left. */
export async function withWorkbench(
  otherEntries: readonly string[],
  work: (workbench: Workbench) => Promise<void>,
): Promise<void> {
  const peers = await providePeers(process.env.FLEET_BENCH_PYTHON ?? 'python3');
  const folder = path.join(repositoryRoot, '.cache', 'bench');
  await exclusively(`${folder}.lock`, async () => {
    removeLeftGroups();
    await rm(folder, { recursive: true, force: true });
    await mkdir(folder, { recursive: true });
    try {
      const packed = await packFleet(folder);
      const builds = new Map([['`fleet up`', packed]]);
      for (const entry of otherEntries) builds.set(entry, { entry: path.resolve(entry) });
      await work({ folder, packed, builds, tools: new Toolbox({ fleetEntry: packed.entry, folder, peers }) });
    } finally {
      await rm(folder, { recursive: true, force: true });
    }
  });
}

/** CPU time of all nodes together. */
export async function cpuOfNodes(nodes: Pick<FakeFleet, 'nodes'>): Promise<CpuOf> {
  const docker = (await dockerClient()).container.dockerode;
  const groups = await Promise.all(
    nodes.nodes.map(async ({ containerId }) => {
      const { State } = await docker.getContainer(containerId).inspect();
      // systemd is in a group below that of its container.
      const folder = groupOf(State.Pid);
      const at = folder.indexOf(containerId);
      return at < 0
        ? folder
        : folder.slice(0, folder.indexOf('/', at) < 0 ? undefined : folder.indexOf('/', at));
    }),
  );
  return { cpuMs: () => groups.reduce((sum, folder) => sum + groupCpuMs(folder), 0) };
}
