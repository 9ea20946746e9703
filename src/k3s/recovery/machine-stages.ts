import { usageError } from '../../core/errors.ts';
import { scaled } from '../../core/timeout-factor.ts';
import { listed } from '../../core/words.ts';
import { goneNodeAlive } from '../backups/error-codes.ts';
import { type Machine, machinesOf, type Observation, workingServer } from '../restore/observation.ts';
import type { Join, Way } from './stages.ts';
import type { BackupWish } from './volume-stages.ts';

/** Which Nodes a restore deletes, and which hosts it joins. All functions are pure. */

/** A kubelet renews its lease every 10 s. Kubernetes takes a minute to notice that it has stopped. */
export const silenceMs = scaled(25_000);

interface MachineStages extends Pick<Way, 'stages' | 'awaits'> {
  /** Their volumes need another node. */
  readonly lostNodes: readonly string[];
}

/** @param resets an earlier stage resets the datastore, or finishes that */
export function machineStages(
  observation: Observation,
  wish: BackupWish,
  gone: Way['gone'],
  resets: boolean,
): MachineStages {
  const { identity, nodes, servers, silent, isExternal } = observation;
  const [newest] = wish.backups;
  const machines = machinesOf(observation);
  const isRestored = resets || identity.shared.generation !== newest.cluster.generation;
  // It gets the snapshot, and is the first working server afterwards.
  const target = resets ? (servers.find(({ isInstalled }) => isInstalled) ?? servers[0]) : undefined;
  const hasNode = (node: string): boolean => nodes?.some(({ name }) => name === node) ?? true;
  const empty = machines.filter((one) => one !== target && !(one.hasJoined && hasNode(one.node)));
  // `up` deletes the Node whose name an empty machine has, but not while a snapshot shows it as Ready.
  const holders = [...silent, ...machines.filter((one) => !empty.includes(one) || !isRestored)];
  const former = newest.nodes.flatMap(({ node }) => (holders.some((one) => one.node === node) ? [] : node));
  const suspects = [...new Set([...gone.map(({ node }) => node), ...former])].filter(hasNode);
  const isInDoubt = (node: string): boolean =>
    nodes?.some(({ name, ready }) => name === node && ready) === true &&
    !empty.some((one) => one.node === node && one.hasNodeAddress);
  const alive = suspects.filter((node) => isInDoubt(node) && wish.leases.renewed.includes(node));
  const named = gone.find(({ node }) => alive.includes(node));
  if (named !== undefined) throw usageError(goneNodeAlive(named));
  const lostNodes = suspects.filter((node) => !alive.includes(node));
  const unheard = lostNodes.filter((node) => isInDoubt(node) && !wish.leases.silent.includes(node));

  // New servers lack what is in no snapshot, and with an external database the other nodes lack their addresses.
  const hasNewServers =
    nodes === undefined || wish.followsReset || (!wish.isRecorded && (isRestored || isExternal));
  const outdated = isExternal ? machines : [target ?? workingServer(observation) ?? []].flat();
  const isTaken = (node: string): boolean =>
    !lostNodes.includes(node) &&
    (nodes ? hasNode(node) : isExternal && newest.nodes.some((one) => one.node === node));
  const join = (machine: Machine): Join => ({
    kind: 'join',
    host: machine.host,
    isEmpty: empty.includes(machine),
    oldNode: !machine.hasJoined && isTaken(machine.node) ? machine.node : undefined,
  });
  const isFirst = (machine: Machine): boolean =>
    isExternal && nodes === undefined && servers.some((one) => one === machine);
  const later = [
    ...empty,
    ...(hasNewServers || resets ? outdated.filter((one) => !empty.includes(one)) : []),
  ];
  return {
    lostNodes,
    stages: [
      ...empty.filter(isFirst).map((one): Join => ({ ...join(one), isFirst: true })),
      ...lostNodes.map((node) => ({ kind: 'delete node', node }) as const),
      ...later.filter((one) => !(empty.includes(one) && isFirst(one))).map(join),
    ],
    awaits:
      unheard.length === 0
        ? undefined
        : { what: `a sign of life from ${listed(unheard)}`, forMs: 2 * silenceMs },
  };
}
