import { FleetError } from '../../core/errors.ts';
import { scaled } from '../../core/timeout-factor.ts';
import { connectionSettingsOf } from '../../engine/hosts/connection-settings.ts';
import { addressOf } from '../inventory/server-addresses.ts';
import { listenPortOf } from '../network/api-address.ts';
import { connectionsTo } from '../operation/connect.ts';
import type { OperationContext } from '../operation/context.ts';
import { type LoadedCluster, nodeViewOf } from '../operation/loaded-cluster.ts';
import { connectionError } from '../preflight/facts/sources.ts';
import { goneMachineAnswers } from '../restore/error-codes.ts';
import type { DataPlan, SilentPort } from '../restore/rules/recovery-decision.ts';
import { placeOf } from '../restore/rules/recovery-decision.ts';

/** Tells machines that are off from those that fleet only cannot log in to. */

const etcdPeerPort = 2380;

/** These come from an sshd. */
const answeredLogin = /^(?:AUTH_FAILED|HOST_KEY_|BECOME_|SHELL_|LOGIN_HANGS|CHANNEL_REFUSED|ALGORITHMS_)/;

/** @param held the addresses that the remaining nodes have */
export function silentPorts(
  loaded: LoadedCluster,
  { gone, formerAddresses }: DataPlan,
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
 * @param failures why the logins have failed, by host
 * @throws FleetError HOST_ALIVE
 */
export async function requireSilentFromHere(
  loaded: LoadedCluster,
  ports: readonly SilentPort[],
  failures: ReadonlyMap<string, FleetError | undefined>,
  context: OperationContext,
): Promise<void> {
  const witness = 'the control node';
  for (const [machine, failure] of failures)
    if (answeredLogin.test(failure?.code ?? ''))
      throw new FleetError(goneMachineAnswers({ machine, witness, place: `its sshd (${failure?.code})` }));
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
    throw new FleetError(goneMachineAnswers({ ...open, witness, place: placeOf(open) }));
}
