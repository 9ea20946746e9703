import { isIP } from 'node:net';
import { orElse } from '../../../core/or-else.ts';
import { whyFailed } from '../../../core/system-failure.ts';
import { scaled } from '../../../core/timeout-factor.ts';
import type { OpenConnection } from '../../../engine/hosts/sessions.ts';
import { proxyFor } from '../../../engine/http/proxy.ts';
import { firstNodeOf } from '../../inventory/cluster.ts';
import { addressOf, serverAt, virtualAddresses } from '../../inventory/server-addresses.ts';
import { clientUrl, httpsUrl, listenPortOf } from '../../network/api-address.ts';
import { normalAddresses } from '../../network/rules/cidr.ts';
import type { K3sNodeView } from '../../node-view/node-view.ts';
import { lookupS } from './reach.ts';
import { connectionError, hostAndPort } from './sources.ts';

/** Why the control node cannot connect to the address in its kubeconfig. */
export interface ApiFailure {
  readonly url: string;
  /** The inventory name of the server at that address, if it is a server's. */
  readonly server: string | undefined;
  readonly reason: string;
  readonly isRefused: boolean;
}

/** Enough for one lost packet, which TCP sends again after a second. */
const connectTimeoutS = 3;

/**
 * `undefined` if the API answers, and behind a jump host or a proxy, where no direct connection is expected. Source: TCP.
 * @param held the addresses of the nodes. Until a virtual IP is among them, the first server is tested in its place
 */
export async function apiFailureOf(
  node: K3sNodeView,
  open: OpenConnection,
  held?: readonly string[],
): Promise<ApiFailure | undefined> {
  const [first] = node.servers;
  if (first === undefined) return undefined;
  const server = node.peer(first);
  const [virtual] = virtualAddresses(node.cluster).map(normalAddresses);
  const urlAt = (address: string): string => httpsUrl(address, listenPortOf(server));
  const isAbsent =
    virtual !== undefined && clientUrl(server) === urlAt(virtual) && held?.includes(virtual) === false;
  const url = isAbsent ? urlAt(addressOf(firstNodeOf(node.cluster))) : clientUrl(server);
  if (!(await isDirect(url, first, open))) return undefined;
  const { hostname, port } = hostAndPort(new URL(url));
  const error = await connectionError(
    hostname,
    port,
    scaled(1000 * (connectTimeoutS + (isIP(hostname) === 0 ? lookupS : 0))),
  );
  return (
    error && {
      url,
      server: serverAt(hostname, node.cluster)?.name,
      reason: whyFailed(error),
      isRefused: error.code === 'ECONNREFUSED',
    }
  );
}

/** Whether the control node should reach a URL of this server without a proxy or a jump host. */
export async function isDirect(
  url: string,
  server: string,
  { hasJumpHost }: OpenConnection,
): Promise<boolean> {
  if (!orElse(() => proxyFor(new URL(url)) === undefined, false)) return false;
  // The login reports wrong settings of SSH.
  return !(await hasJumpHost?.(server).catch(() => true));
}
