/** Nodes that install releases from a download server, and are upgraded by a change of `k3s_version`. */
import { k3sArtifacts } from '../fleet/k3s-artifacts.ts';
import type { NodesWanted } from '../fleet/nodes.ts';
import { type ReleaseServer, startReleaseServer } from '../fleet/release-server.ts';
import { clusterNodes, type Lab, startLab } from './lab.ts';

export interface UpgradeLab extends Lab {
  readonly releases: ReleaseServer;
  /** Writes the inventory: the addresses of the download server, and these variables over them. */
  write(vars?: Readonly<Record<string, unknown>>): Promise<void>;
  /** The version of each node, as the API reports it. */
  versions(): Promise<Readonly<Record<string, string>>>;
  /** Names of the cordoned nodes. */
  cordoned(): Promise<readonly string[]>;
}

/**
 * Fresh nodes, root logged in, and a server of releases.
 * @param releases the inventory starts with the first
 */
export async function startUpgradeLab(
  desired: NodesWanted,
  releases: readonly [string, ...string[]],
  channels?: Readonly<Record<string, string>>,
): Promise<UpgradeLab> {
  const artifacts = await k3sArtifacts(releases);
  const lab = await startLab({
    user: 'root',
    ...desired,
    vars: { airgap_dir: null, k3s_version: releases[0], ...desired.vars },
  });
  try {
    const server = await startReleaseServer({
      artifacts,
      addresses: [lab.nodes.network.gateway],
      channels,
    });
    const stop = async (): Promise<void> => {
      await server.stop();
      await lab.stop();
    };
    const write = async (vars: Readonly<Record<string, unknown>> = {}): Promise<void> => {
      await lab.nodes.writeInventory({
        artifact_url: `${server.releasesUrl}/download`,
        channels_url: server.channelsUrl,
        k3s_install_url: server.installScriptUrl,
        ...vars,
      });
    };
    const versions = async () =>
      Object.fromEntries(
        Object.entries(await clusterNodes(lab.cli)).map(([name, { version }]) => [name, version]),
      );
    const cordoned = async () =>
      Object.entries(await clusterNodes(lab.cli)).flatMap(([name, node]) => (node.cordoned ? [name] : []));
    await write();
    return { ...lab, releases: server, write, versions, cordoned, stop, [Symbol.asyncDispose]: stop };
  } catch (error) {
    await lab.stop();
    throw error;
  }
}
