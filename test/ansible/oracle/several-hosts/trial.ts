import { type HostKind, playByFleet } from '../../compat/playbooks/by-fleet.ts';
import type { Outcome } from '../../compat/playbooks/outcome.ts';
import type { PlaybookCase } from '../../compat/playbooks/playbook-case.ts';
import { type Difference, differences } from './compare.ts';

export const hostKinds: readonly HostKind[] = ['control-node', 'other-machines'];

export interface Trial {
  readonly differences: readonly Difference[];
  /** fleet's error messages; they are not compared. */
  readonly errors: readonly string[];
}

/** Runs a playbook with fleet, and compares its outcome with Ansible's. */
export async function trialOf(
  one: PlaybookCase,
  expected: Outcome,
  namespace: number | undefined,
  hostKind: HostKind,
): Promise<Trial> {
  try {
    const { outcome, events, refusal } = await playByFleet(one, namespace, hostKind);
    const failures = events.flatMap((event) =>
      event.kind === 'host-failed' ? [`${event.host}: ${event.error.message}`] : [],
    );
    return {
      differences: differences(outcome, expected, one.check === true),
      errors: refusal === undefined ? failures : [refusal],
    };
  } catch (error) {
    // A search continues after a crash, and can shrink it.
    return { differences: [{ kind: 'crash', text: String(error) }], errors: [(error as Error).stack ?? ''] };
  }
}
