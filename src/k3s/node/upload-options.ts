import type { Upload, UploadPace } from '../../engine/action.ts';
import type { HostView } from '../../engine/step.ts';
import type { NodeSettings } from '../inventory/settings.ts';
import { writtenNetworkOf } from './addresses.ts';
import type { K3sNodeView } from './node.ts';

/** The inventory's concurrency and rate limits for uploads from the control node. */
export function uploadLimits({ uploads, uploadRate }: NodeSettings): UploadPace {
  return { atOnce: uploads, bytesPerSecond: uploadRate };
}

/** How large files reach a node: with the limits of the inventory, and from other nodes if that is allowed. */
export function transferOptions(node: K3sNodeView, host: HostView): Pick<Upload, 'pace' | 'spread'> {
  const { settings, cluster } = node;
  if (settings.airgapSpread === 'off') return { pace: uploadLimits(settings) };
  return {
    pace: uploadLimits(settings),
    spread: {
      address: writtenNetworkOf(node, host.fleet).address,
      peers: cluster.servers.length + cluster.agents.length,
    },
  };
}
