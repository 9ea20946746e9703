/** What Ansible made of the fixed playbooks. Asking it again takes several times as long as running them with fleet. */
import { createHash } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { differences } from './compare.ts';
import type { OracleNode } from './oracle-node.ts';
import type { Outcome } from './outcome.ts';

const file = path.join(import.meta.dirname, 'recorded-outcomes.jsonl');

/** An edited playbook has no record. */
const keyOf = (playbook: string): string => createHash('sha256').update(playbook).digest('hex').slice(0, 16);

export class RecordedOutcomes {
  readonly #stored = new Map(
    readFileSync(file, 'utf8')
      .split('\n')
      .filter((line) => line !== '')
      .map((line) => JSON.parse(line) as [string, Outcome]),
  );
  readonly #recorded: string[] = [];

  /** `false` proves nothing: an outcome may depend on the machine, and on the versions of its packages. */
  agreesWith(playbook: string, fleet: Outcome): boolean {
    const stored = this.#stored.get(keyOf(playbook));
    return stored !== undefined && differences(fleet, stored).length === 0;
  }

  /** Records the outcome of the first Ansible that fleet agrees with throughout. */
  async record(node: OracleNode, playbook: string, fleet: Outcome): Promise<void> {
    for (const runner of ['2.18-forked', '2.18', '2.19'] as const) {
      const outcome = await node.run(runner, playbook);
      if (differences(fleet, outcome).length > 0) continue;
      this.#recorded.push(`${JSON.stringify([keyOf(playbook), { ...outcome, errors: [] }])}\n`);
      return;
    }
  }

  /** Replaces all earlier records. */
  save(): void {
    writeFileSync(file, this.#recorded.join(''));
  }
}
