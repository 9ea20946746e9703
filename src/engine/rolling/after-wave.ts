import { FleetError } from '../../core/errors.ts';
import { scaled } from '../../core/timeout-factor.ts';
import { pause, storeWaitResult, waitUntilHolds } from '../actions/wait.ts';
import { asHostError } from '../hosts/host-error.ts';
import type { RunContext } from '../run-context.ts';
import type { RolloutWave, WaveGate, WavePause } from './waves.ts';

/** The queries of a rollout run as root. */
export const asRoot = { enabled: true } as const;

/** The previous wave, as events describe it. */
interface WaveName {
  readonly play: string;
  readonly number: number;
}

/** Waits for the gates of a wave, then pauses if the wave has a pause. @throws FleetError PAUSED */
export async function afterWave(context: RunContext, wave: RolloutWave, name: WaveName): Promise<void> {
  const gates = wave.gates().filter(({ host }) => context.stateOf(host).failed === undefined);
  const waited = await Promise.all(gates.map((gate) => passGate(context, gate, name)));
  // The result for one gate may predate the opening of another.
  if (waited.includes(true)) context.clock.acted(wave.hosts);
  const isHealthy = wave.hosts.every((host) => context.stateOf(host).failed === undefined);
  if (wave.pause !== undefined && isHealthy && !context.signal.aborted)
    await pauseRollout(context, wave.pause, name);
}

/** A host whose gate does not open is marked as failed. @returns whether the gate was closed at first */
async function passGate(
  context: RunContext,
  { host, wait, askedOn }: WaveGate,
  name: WaveName,
): Promise<boolean> {
  const { what } = wait;
  const deadlineMs = scaled(wait.deadlineMs);
  const session = context.sessionOf(askedOn, asRoot);
  // The step of a single host may have waited for the same condition, and nothing was done on any host since.
  const known = session.facts.get(wait.fact.key);
  if (known !== undefined && 'value' in known && wait.holds(known.value) === true) return false;
  let wasClosed = false;
  try {
    const opened = await waitUntilHolds(wait, session, context.signal, (reason) => {
      wasClosed = true;
      context.emit({ kind: 'wave-waiting', ...name, host, what, reason, deadlineMs });
    });
    storeWaitResult(wait, opened, session);
  } catch (thrown) {
    if (context.signal.aborted) return wasClosed;
    const error = asHostError(thrown, host);
    context.stateOf(host).failed = error;
    context.emit({ kind: 'host-failed', host, error: error.toFault() });
  }
  return wasClosed;
}

async function pauseRollout(
  context: RunContext,
  { after, asks, durationMs }: WavePause,
  name: WaveName,
): Promise<void> {
  const isAsked = asks && context.confirmPause !== undefined;
  context.emit({ kind: 'wave-paused', ...name, after, durationMs: isAsked ? undefined : durationMs });
  if (!isAsked && durationMs !== undefined) return pause(durationMs, context.signal).catch(() => {});
  if (isAsked && (await context.confirmPause?.(`Paused after ${after}. Continue?`))) return;
  throw new FleetError({
    code: 'PAUSED',
    message: `the rollout pauses after ${after}${isAsked ? '' : ', and there is no terminal to confirm that it may continue'}`,
    fix: 'Check that the cluster is healthy, then run the same command again: it continues with the nodes that are left.',
  });
}
