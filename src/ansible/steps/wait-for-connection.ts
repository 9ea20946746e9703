import { FleetError } from '../../core/errors.ts';
import { type Action, waitUntil } from '../../engine/action.ts';
import { attempt } from '../../engine/fact.ts';
import { defineStep, unchanged } from '../../engine/step.ts';
import { identity } from '../facts/identity.ts';
import { anything, argumentsOf, ignored, whole } from './arguments.ts';
import { waits } from './waiting.ts';

const args = argumentsOf([], {
  timeout: whole('Time limit in seconds. Default 600.', { minimum: 1 }),
  delay: whole('Seconds to wait before the first attempt.', { minimum: 0 }),
  sleep: whole('Seconds between two attempts. Default 1.', { minimum: 1 }),
  connect_timeout: ignored(anything('Ignored: the settings of the connection are used.')),
});

/** Without a delay, a successful query already proves that the host is reachable. */
export const waitForConnectionStep = defineStep({
  name: 'wait_for_connection',
  summary: 'Waits until the host is reachable.',
  args,
  examples: [`- wait_for_connection: timeout=300`],
  readsOnly: true,
  look: () => ({ me: attempt(identity) }),
  plan(observed, { delay, timeout = 600, sleep = 1 }) {
    const { me } = observed;
    // Waiting cannot fix an inventory error.
    if (me instanceof FleetError && me.blame === 'usage') throw me;
    if (!delay && !(me instanceof FleetError)) return unchanged(`reachable as ${me.user}`, { elapsed: 0 });
    const wait = waitUntil({
      what: 'the host to answer',
      fact: identity,
      holds: () => true,
      awaitsHost: true,
      deadlineMs: timeout * 1000,
      everyMs: sleep * 1000,
    });
    if (!delay) return waits('waits for a connection', [wait]);
    const pause: Action = { kind: 'pause', durationMs: delay * 1000 };
    return waits(`waits ${delay} s, then for a connection`, [pause, wait]);
  },
});
