import { FleetError } from '../../core/errors.ts';
import type { Origin, Upload, UploadPace } from '../../engine/action.ts';
import { proxyFor } from '../../engine/http/proxy.ts';
import type { HostView } from '../../engine/step.ts';
import type { NodeSettings } from '../inventory/settings.ts';
import { writtenNetworkOf } from '../network/addresses.ts';
import { isLoopback } from '../network/rules/address-kinds.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { splitAssignment } from '../systemd/env-file.ts';

/** The inventory's concurrency and rate limits for uploads from the control node. */
function uploadLimits({ uploads, uploadRate }: NodeSettings): UploadPace {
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

/**
 * How a release that the control node has downloaded reaches a node.
 * @param did describes the way that it has taken
 */
export function releaseOptions(
  node: K3sNodeView,
  host: HostView,
  url: string,
  did?: (origin: Origin) => string,
): Pick<Upload, 'pace' | 'spread'> {
  const { settings } = node;
  if (settings.binarySource === 'control') return { pace: uploadLimits(settings) };
  const { pace, spread } = transferOptions(node, host);
  const onSlowLink = { url: mayTry(url, settings) ? url : undefined, did };
  return { pace, spread: spread && { ...spread, onSlowLink } };
}

/** Whether a URL is one that a node may try unasked. A query may hold a token, and a loopback address means the control node. */
function mayTry(address: string, { extraInstallEnvs, extraServiceEnvs }: NodeSettings): boolean {
  if (!URL.canParse(address)) return false;
  const url = new URL(address);
  if (`${url.username}${url.password}${url.search}` !== '') return false;
  if (isLoopback(url.hostname.replace(/^\[|\]$/g, ''))) return false;
  const ofNode = {
    ...extraInstallEnvs,
    ...Object.fromEntries(extraServiceEnvs.map(splitAssignment).filter((pair) => pair !== undefined)),
  };
  try {
    return proxyFor(url) === undefined && proxyFor(url, ofNode) === undefined;
  } catch (thrown) {
    // A proxy that fleet cannot use is a proxy too.
    if (thrown instanceof FleetError) return false;
    throw thrown;
  }
}
