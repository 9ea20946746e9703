import { FleetError } from '../../core/errors.ts';
import { scaled } from '../../core/timeout-factor.ts';
import { connectionSettingsOf } from '../../engine/hosts/connection-settings.ts';
import { addressOf } from '../inventory/server-addresses.ts';
import { listenPortOf } from '../network/api-address.ts';
import { connectionsTo } from '../operation/connect.ts';
import type { OperationContext } from '../operation/context.ts';
import { type LoadedCluster, nodeViewOf } from '../operation/loaded-cluster.ts';
import { connectionError } from '../preflight/facts/sources.ts';
import { goneMachineAnswers } from './error-codes.ts';
import { machinesOf, type Observation } from './observation.ts';
import type { GoneMachine, SilentPort } from './rules/recovery-decision.ts';
import { placeOf } from './rules/recovery-decision.ts';

/** Tells machines that are off from those that fleet only cannot log in to. */

const etcdPeerPort = 2380;

interface Departed {
  readonly gone: readonly GoneMachine[];
  /** Of etcd members that have moved. */
  readonly formerAddresses?: readonly string[];
}

/** @param held the addresses that the remaining nodes have */
function silentPorts(
  loaded: LoadedCluster,
  { gone, formerAddresses = [] }: Departed,
  held: readonly string[],
): readonly SilentPort[] {
  const ofGone = gone.flatMap(({ host: machine, addresses }) => {
    const host = loaded.cluster().nodes.find(({ name }) => name === machine);
    const ports =
      host === undefined
        ? []
        : [listenPortOf(nodeViewOf(loaded, host)), Number(connectionSettingsOf(host).ansible_port ?? 22)];
    return addresses.flatMap((address) =>
      [etcdPeerPort, ...ports].map((port) => ({ machine, address, port, isListed: host !== undefined })),
    );
  });
  const former = formerAddresses.map((address) => ({
    machine: 'a former etcd member',
    address,
    port: etcdPeerPort,
    isListed: false,
  }));
  return [...ofGone, ...former].filter(({ address }) => !held.includes(address));
}

/**
 * Only at the addresses in the inventory, and not behind a jump host: others may mean another machine here.
 * @returns the ports that must be silent, for other witnesses
 * @throws FleetError HOST_ALIVE
 */
export async function requireOff(
  loaded: LoadedCluster,
  observation: Observation,
  departed: Departed,
  context: OperationContext,
): Promise<readonly SilentPort[]> {
  const ports = silentPorts(loaded, departed, heldAddresses(loaded, observation));
  if (ports.length === 0) return [];
  const { hasJumpHost } = await connectionsTo(loaded, context);
  const answers = await Promise.all(
    ports.map(async (one) => {
      const host = loaded.fleet.hosts.get(one.machine);
      if (
        host === undefined ||
        addressOf(host) !== one.address ||
        (await hasJumpHost?.(host.name).catch(() => true))
      )
        return [];
      const error = await connectionError(one.address, one.port, scaled(3000));
      return error === undefined || error.code === 'ECONNREFUSED' ? [one] : [];
    }),
  );
  const [open] = answers.flat();
  if (open !== undefined)
    throw new FleetError(goneMachineAnswers({ ...open, witness: 'the control node', place: placeOf(open) }));
  return ports;
}

/** Those of the machines that have k3s. */
export function heldAddresses(loaded: LoadedCluster, observation: Observation): readonly string[] {
  const installed = machinesOf(observation).flatMap(({ host, isInstalled }) => (isInstalled ? host : []));
  return [
    ...observation.servers.flatMap(({ etcd }) => etcd.addresses),
    ...loaded.cluster().nodes.flatMap((host) => (installed.includes(host.name) ? addressOf(host) : [])),
  ];
}
