import { FleetError } from '../../core/errors.ts';
import { asHostError } from '../hosts/host-error.ts';
import { pause } from '../hosts/interruption.ts';
import { asRoot } from '../hosts/sessions.ts';
import type { RunContext } from '../tasks/run-context.ts';
import type { RolloutWave, WaveGate, WavePause } from '../waves.ts';
import type { BetweenWaves } from './between-waves.ts';
import { rolloutPaused } from './error-codes.ts';

/** Waits for the gates of a wave, then pauses if the wave has a pause. @throws FleetError PAUSED, or the error of `settle` */
export async function afterWave(context: RunContext, wave: RolloutWave, run: BetweenWaves): Promise<void> {
  const gates = wave.gates().filter(({ host }) => context.stateOf(host).failed === undefined);
  const waited = await Promise.all(gates.map((gate) => passGate(context, gate, run)));
  // The result for one gate may predate the opening of another.
  if (waited.includes(true)) context.clock.acted(wave.hosts);
  const isHealthy = wave.hosts.every((host) => context.stateOf(host).failed === undefined);
  if (!isHealthy || context.signal.aborted) return;
  await wave.settle?.();
  if (wave.pause !== undefined && !context.signal.aborted) await pauseRollout(context, wave.pause, run.wave);
}

/** A host whose gate does not open is marked as failed. @returns whether the gate was closed at first */
async function passGate(context: RunContext, gate: WaveGate, run: BetweenWaves): Promise<boolean> {
  const { host, wait, askedOn } = gate;
  const session = context.sessionOf(askedOn, asRoot);
  // The step of a single host may have waited for the same condition, and nothing was done on any host since.
  const known = session.facts.get(wait.fact.key);
  if (known !== undefined && 'value' in known && wait.holds(known.value) === true) return false;
  let wasClosed = false;
  try {
    await run.wait(gate, () => {
      wasClosed = true;
    });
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
  name: BetweenWaves['wave'],
): Promise<void> {
  const isAsked = asks && context.confirmPause !== undefined;
  context.emit({ kind: 'wave-paused', ...name, after, durationMs: isAsked ? undefined : durationMs });
  if (!isAsked && durationMs !== undefined) return pause(durationMs, context.signal).catch(() => {});
  if (isAsked && (await context.confirmPause?.(`Paused after ${after}. Continue?`))) return;
  throw new FleetError(rolloutPaused({ after, wasAsked: isAsked }));
}
