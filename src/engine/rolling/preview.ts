import type { Event } from '../event.ts';
import type { Host } from '../fleet.ts';
import type { Play } from '../play.ts';
import type { AnyStep } from '../step.ts';
import { Batch } from '../tasks/batch.ts';
import { HostRun } from '../tasks/host-run.ts';
import { type HostState, newHostState, type RunContext, variablesChanged } from '../tasks/run-context.ts';
import type { Intent, PreviewedHost } from '../waves.ts';

/** A preview with its events. If there is nothing to do, a run of the host would send the same ones. */
export interface Preview extends PreviewedHost {
  readonly events: readonly Event[];
  readonly state: HostState;
  /** The `revision` of the host's real state, from which `state` was copied. */
  readonly copiedAt: number;
}

/** Dry-runs a play on one host, without changes, events or side effects. */
export async function preview(context: RunContext, play: Play, host: Host): Promise<Preview> {
  const real = context.stateOf(host.name);
  const copiedAt = real.revision;
  const state: HostState = {
    ...newHostState(),
    facts: real.facts,
    included: { ...real.included },
    variables: { ...real.variables },
    awaited: new Set(real.awaited),
    inHostvars: real.inHostvars,
  };
  const events: Event[] = [];
  const intents: Intent[] = [];
  const failing: AnyStep[] = [];
  const trial: RunContext = {
    ...context,
    mode: 'plan',
    confirmTask: undefined,
    emit: (event) => void events.push(event),
    stateOf: (name) => (name === host.name ? state : context.stateOf(name)),
    knownStateOf: (name) => (name === host.name ? state : context.knownStateOf(name)),
    onIntent: (intent) => void intents.push(intent),
    onFailure: (step) => void failing.push(step),
  };
  await context.predictions.discarding(() =>
    new HostRun(trial, play, host, new Batch(trial, play, [host], 1)).run(),
  );
  // The previews of all hosts stay in memory together.
  state.lastScope = undefined;
  const { failed: error } = state;
  if (error === undefined) return { host, intents, events, state, copiedAt };
  return { host, intents, events, state, copiedAt, error, failsIn: failing[0] };
}

/** Uses a preview as the host's run: sends its events and keeps its results. */
export function replay(context: RunContext, { host, events, state, copiedAt }: Preview): void {
  const real = context.stateOf(host.name);
  for (const name of Object.keys(real.variables)) if (!(name in state.variables)) delete real.variables[name];
  Object.assign(real.variables, state.variables);
  Object.assign(real.included, state.included);
  real.facts = state.facts;
  // Otherwise the variables are as they were, and the next play need not render them again.
  if (state.revision > 0 || real.revision !== copiedAt) variablesChanged(context, host.name);
  for (const name of Object.keys(real.counts) as (keyof HostState['counts'])[])
    real.counts[name] += state.counts[name];
  if (state.failed !== undefined) real.failed = state.failed;
  for (const event of events) context.emit(event);
}
