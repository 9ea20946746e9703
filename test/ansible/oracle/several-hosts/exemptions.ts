/**
 * The intended differences from Ansible (docs/reference/ansible-differences.md) that generated playbooks avoid, or that are not compared.
 * Removing a part of a playbook breaks none of these rules, so they also hold while it is shrunk.
 */
import type { Outcome } from '../../compat/playbooks/outcome.ts';
import type { Mapping } from '../generator/scene.ts';
import type { Scenario } from './scenario.ts';

/** In fleet an unreachable host leaves before the first task, in Ansible at the first task that connects. So the first task connects. */
export function playsBeforeAll(hasUnreachableHost: boolean): readonly Mapping[] {
  const connect = { name: 'connect', raw: 'true', check_mode: false, tags: 'always' };
  return hasUnreachableHost ? [{ hosts: 'all', tasks: [connect] }] : [];
}

/** How a playbook treats failures. The keywords are those of the play with the index `play`. */
export type FailurePolicy =
  | { readonly kind: 'default' | 'max_fail_percentage' }
  | { readonly kind: 'any_errors_fatal'; readonly play: number };

export interface Allowed {
  readonly failures: boolean;
  readonly rescue: boolean;
  readonly always: boolean;
}

/** @param play its index; -1 for roles and the inventory, which all plays share */
export function allowedIn(play: number, playCount: number, policy: FailurePolicy): Allowed {
  const fatalPlay = policy.kind === 'any_errors_fatal' ? policy.play : undefined;
  return {
    // fleet does not begin a play with any_errors_fatal after a host has failed or was unreachable.
    failures: fatalPlay === undefined || play >= fatalPlay,
    // Ansible leaves the hosts that any_errors_fatal took into a rescue out of later plays; in fleet they continue.
    rescue: play !== fatalPlay || play === playCount - 1,
    // Ansible does not count a host against max_fail_percentage while its `always` is due. force_handlers is such an `always`.
    always: policy.kind !== 'max_fail_percentage',
  };
}

/** Ansible goes on to the next batch after max_fail_percentage is exceeded, if a host of the batch has left in an earlier play. */
export function mayHaveBatches(play: number, hasUnreachableHost: boolean, policy: FailurePolicy): boolean {
  return policy.kind !== 'max_fail_percentage' || (play === 0 && !hasUnreachableHost);
}

/**
 * Ansible has two defects after a handler that fails. The host counts as failed although a `rescue` follows. And at the end of `pre_tasks`
 * or `tasks`, the hosts without notifications can fall behind the others, so that `run_once` runs twice.
 */
export function withoutDefectsOfFailedHandlers(scenario: Scenario): Scenario {
  const ofRoles = Object.entries(scenario.documents).filter(([path]) => path.includes('/handlers/'));
  const handlers = JSON.stringify([ofRoles, scenario.plays.map((play) => play.handlers)]);
  if (!handlers.includes('"failed_when"')) return scenario;
  const plays = scenario.plays.map(({ pre_tasks: _pre, post_tasks: _post, ...play }) => play);
  const text = JSON.stringify({ ...scenario, plays });
  return JSON.parse(text.includes('"rescue"') ? text.replaceAll('"flush_handlers"', '"noop"') : text);
}

/**
 * When `meta` ends a host, Ansible looks for its failure only in the outermost block. `force_handlers` puts a block around all others.
 * @param depth of the task: 1 directly in a block of the play
 */
export function mayEndHostsAfterFailure(depth: number, forcesHandlers: boolean): boolean {
  return depth === 1 && !forcesHandlers;
}

/** A failed run_once counts for all hosts in fleet, and for one in Ansible. */
export function mayRunOnce(canFail: boolean): boolean {
  return !canFail;
}

/** In a plan commands notify too. So a `run_once` handler may fall to a host on which it is only shown. */
export function mayRunHandlerOnce(check: boolean): boolean {
  return !check;
}

/** In check mode fleet does not decide a task that depends on a pending change: its result is known after apply. */
export function mayDependOnChanges(check: boolean): boolean {
  return !check;
}

/**
 * In check mode fleet reports that commands would run, where Ansible skips them, so only what is performed is compared.
 * The recap counts loop items in fleet, so of its numbers only `rescued` is in an outcome.
 */
export function comparedPart(outcome: Outcome, check: boolean): Outcome {
  return check ? { ...outcome, tasks: {} } : outcome;
}
