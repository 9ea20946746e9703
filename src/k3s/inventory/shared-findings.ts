import { Findings } from '../../ansible/inventory/findings.ts';
import { type FleetError, formatPlace } from '../../core/errors.ts';

/** Findings of many hosts. An error at one source position, such as in a group's variables, is reported once, for the first host. */
export class SharedFindings extends Findings {
  readonly #reported = new Set<string>();

  /** @param subject distinguishes errors at one position, for messages that differ per host */
  report(kind: 'error' | 'warning', problem: FleetError, subject: string = problem.message): void {
    const { code, where } = problem;
    const key = [code, where && formatPlace(where), subject].join('\n');
    if (this.#reported.has(key)) return;
    this.#reported.add(key);
    (kind === 'error' ? this.errors : this.warnings).push(problem);
  }

  reportAll(kind: 'error' | 'warning', problems: readonly FleetError[]): void {
    for (const problem of problems) this.report(kind, problem);
  }
}
