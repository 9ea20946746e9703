import { Findings } from '../../ansible/inventory/findings.ts';
import type { FleetError } from '../../core/errors.ts';

/** Findings of many hosts. A fault at one place, such as in a group's variables, is reported once, for the first host. */
export class SharedFindings extends Findings {
  readonly #seen = new Set<string>();

  /** @param subject tells faults at one place apart, if their messages also differ from host to host */
  report(kind: 'error' | 'warning', problem: FleetError, subject: string = problem.message): void {
    const { code, where } = problem;
    const key = [code, where?.file, where?.line, where?.column, subject].join('\n');
    if (this.#seen.has(key)) return;
    this.#seen.add(key);
    (kind === 'error' ? this.errors : this.warnings).push(problem);
  }
}
