import { isSame, type StartState } from '../facts/start.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { causeOf, causeText, type LogCause } from '../rules/log-causes.ts';
import { advisedNode } from './advised-node.ts';

/** What a start waits for, as one short sentence. */
export function startProgress({ state, ending, complaint }: StartState): string {
  if (state === 'deactivating') return `it is ${state}`;
  // The error has k3s' reason, if it exits again.
  if (ending !== undefined && ending !== '') return `k3s exited${likely(ending) ?? ', and is started again'}`;
  if (complaint === undefined) return `it is ${state}`;
  const isLasting = causeOf(complaint.text)?.stays === true;
  // Of another complaint its beginning is enough: k3s adds the errors that led to it, which mostly pass.
  const words = `: ${brief(complaint.text.split(': ')[0] ?? '')}`;
  return `it is ${state}${isLasting ? likely(complaint.text) : words}`;
}

function likely(message: string): string | undefined {
  const cause = causeOf(message)?.cause;
  return cause && ` (likely: ${cause})`;
}

/** The beginning of a message, for a line that is shown while waiting. */
export function brief(text: string): string {
  return text.length > 100 ? `${text.slice(0, 100)}…` : text;
}

/** Why k3s will not start. */
export interface StartFailure {
  /** Otherwise k3s runs, and keeps logging the message. */
  readonly hasExited: boolean;
  /** The message in the k3s log. */
  readonly logged: string;
  readonly cause?: LogCause;
}

/**
 * Why k3s will not start however long it is waited for; `undefined` while it still may.
 * @param first the first answer of the wait: earlier ends may have had a cause that this run has fixed
 */
export function startFailure(now: StartState, first: StartState): StartFailure | undefined {
  // A k3s that is stopped for a restart may have had its reason to end, too.
  if (now.state === 'deactivating') return undefined;
  // systemd counts from 0 again after a start by hand.
  const restarts = now.restarts < first.restarts ? now.restarts : now.restarts - first.restarts;
  const earlier = restarts > 0 ? (now.earlier ?? []).slice(-restarts) : [];
  const endings = [...earlier, ...(now.ending === undefined ? [] : [now.ending])];
  const last = endings.at(-1);
  if (now.state === 'failed') return failureOf(last ?? now.lastLog, true);
  if (last !== undefined) {
    const alike = endings.length - 1 - endings.findLastIndex((one) => !isSame(one, last));
    const others = endings.filter((one) => causeOf(one)?.etcdFault !== 'full');
    return alike >= exitsBeforeGivingUp(causeOf(last)) || others.length >= maxExits
      ? failureOf(last, true)
      : undefined;
  }
  const { complaint } = now;
  if (complaint === undefined || causeOf(complaint.text)?.stays !== true) return undefined;
  return complaint.times >= repeatsBeforeGivingUp ? failureOf(complaint.text, false) : undefined;
}

/** systemd waits 5 s between two starts. */
function exitsBeforeGivingUp(cause: LogCause | undefined): number {
  if (cause?.final === true) return 1;
  // A member can disarm its alarm only while another one is up, and that one exits as soon as it sees the alarm.
  if (cause?.etcdFault === 'full') return 20;
  return cause?.passes === true ? 5 : 2;
}

/** For a k3s that ends for another reason each time. */
const maxExits = 8;

/** k3s tries again every 2 to 10 s. A server that is starting can refuse it a few times. */
const repeatsBeforeGivingUp = 5;

function failureOf(logged: string, hasExited: boolean): StartFailure {
  return { hasExited, logged, cause: causeOf(logged) };
}

/** A failure with the advice that fits this node. @param name the name of its Node */
export function withAdvice(
  failure: StartFailure | undefined,
  node: K3sNodeView,
  name?: string,
): StartFailure | undefined {
  if (failure?.cause?.adviceOn === undefined) return failure;
  const advice = failure.cause.adviceOn(advisedNode(node, name), failure.logged);
  return { ...failure, cause: { ...failure.cause, advice } };
}

/** What a wait for k3s waits for: its service, or its Node. */
export type StartStage = 'started' | 'ready';

export function failureHeading(stage: StartStage): string {
  return stage === 'started' ? 'k3s failed to start' : 'k3s failed before the node was Ready';
}

export function failureText({ hasExited, logged }: StartFailure): string {
  return `k3s ${hasExited ? 'exited' : 'keeps logging'}: ${logged}`;
}

/** A failure with its likely cause, in one line. */
export function failureReason(failure: StartFailure): string {
  const cause = failure.cause === undefined ? '' : ` (likely: ${causeText(failure.cause)})`;
  return `${failureText(failure)}${cause}`;
}
