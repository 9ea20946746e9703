import type { Secret } from '../../core/secrets/secret.ts';
import type { Observation } from '../restore/observation.ts';
import type { DataPlan } from '../restore/rules/recovery-decision.ts';
import { passwordOf } from '../rules/membership.ts';

/** What an unfinished rotation adds to a recovery. k3s loads new credentials only at its start, and nobody can join it with them before. */
export interface RotationWork {
  /** The new token, without which the servers that keep their data could not start again. */
  readonly token: Secret | undefined;
  /** The servers that restart before the others join. */
  readonly reloaded: readonly string[];
}

/** @param startToken the token with which the source would start */
export function rotationWork(
  { identity, servers }: Observation,
  { source, resets, voters }: DataPlan,
  startToken: Secret | undefined,
): RotationWork {
  const { rotation } = identity.shared.operation;
  const reloaded = rotation === undefined || resets ? [] : voters;
  if (rotation?.of !== 'token') return { token: undefined, reloaded };
  const [own, maker] = [source, rotation.on].map((name) => servers.find(({ host }) => host === name));
  // Every server keeps its token before k3s makes a new one.
  const [replaced, replacedByMaker] = [own, maker].map((one) => one?.oldTokens.at(-1)?.token);
  const hasReplacedOwn =
    replacedByMaker && own?.token && passwordOf(replacedByMaker) === passwordOf(own.token);
  const otherThan = (old: Secret | undefined, tokens: readonly (Secret | undefined)[]): Secret | undefined =>
    old && tokens.find((one) => one && passwordOf(one) !== passwordOf(old));
  const token =
    (hasReplacedOwn ? otherThan(replacedByMaker, [maker?.token]) : undefined) ??
    otherThan(replaced, [own?.nextToken?.isInEtcd ? own.nextToken.token : undefined, startToken, own?.token]);
  // Without a copy of the new token, as an earlier fleet has left the rotation, a restart would end the cluster.
  return { token, reloaded: token === undefined ? [] : reloaded };
}
