import type { DeclaredProblem } from '../../core/declare-error.ts';
import { FleetError, usageError } from '../../core/errors.ts';
import { goneHostUnknown, goneMachineAnswers } from './error-codes.ts';
import { machinesOf, type Observation } from './observation.ts';
import type { GoneMachine } from './rules/recovery-decision.ts';

/** These come from an sshd. */
const answeredLogin = /^(?:AUTH_FAILED|HOST_KEY_|BECOME_|SHELL_|LOGIN_HANGS|CHANNEL_REFUSED|ALGORITHMS_)/;

export interface Declared {
  /** Hosts or Nodes, as `--gone` names them. */
  readonly gone: readonly string[];
  /** The Nodes outside the inventory that the command can do something about. */
  readonly known: readonly string[];
  /** The refusal for names that are reachable. */
  readonly ifAnswering: (names: readonly [string, ...string[]]) => DeclaredProblem;
  /** The refusal for unreachable servers that are not named. Absent if the command can do without them. */
  readonly ifSilent?: ((servers: readonly string[], reason: string) => DeclaredProblem) | undefined;
}

/**
 * The one answer to whether a host is gone: the user says so, and it does not answer. A pure function. `requireOff` looks for further
 * signs of life.
 * @throws FleetError HOST_UNKNOWN, HOST_ALIVE or SERVERS_SILENT
 */
export function goneMachines(
  observation: Observation,
  { gone, known, ifAnswering, ifSilent }: Declared,
): readonly GoneMachine[] {
  const { silent } = observation;
  const silentOne = (name: string) =>
    silent.find(({ host }) => host === name) ?? silent.find(({ node }) => node === name);
  const [answering, ...more] = gone.filter(
    (name) =>
      !silentOne(name) && machinesOf(observation).some(({ host, node }) => host === name || node === name),
  );
  if (answering !== undefined) throw usageError(ifAnswering([answering, ...more]));
  const unknown = gone.find((name) => !silentOne(name) && !known.includes(name));
  if (unknown !== undefined) throw usageError(goneHostUnknown({ host: unknown }));
  const named = gone.flatMap((name) => silentOne(name) ?? []);
  const servers = silent.filter((one) => one.isServer && !named.includes(one));
  const reason = servers[0]?.failed?.message ?? 'a query has failed';
  if (servers.length > 0 && ifSilent !== undefined)
    throw new FleetError(
      ifSilent(
        servers.map(({ host }) => host),
        reason,
      ),
    );
  for (const { host: machine, failed } of named)
    if (answeredLogin.test(failed?.code ?? ''))
      throw new FleetError(
        goneMachineAnswers({ machine, witness: 'the control node', place: `its sshd (${failed?.code})` }),
      );
  return gone.map((name) => {
    const { host = name, node = name, addresses = [] } = silentOne(name) ?? {};
    return { host, node, addresses };
  });
}
