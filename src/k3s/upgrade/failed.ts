import type { Static, TUnsafe } from '@sinclair/typebox';
import { anything, argumentsOf } from '../../ansible/steps/arguments.ts';
import type { Place } from '../../core/errors.ts';
import { defineStep, type Plan, refuse } from '../../engine/step.ts';
import { rolledBackLine } from '../node/start-fault.ts';
import { binaryPath } from '../rules/paths.ts';
import { rejectedFolder } from './rollback.ts';

/** The content of `ansible_failed_result.error` in a `rescue`. */
interface RescuedError {
  readonly code: string;
  readonly message: string;
  readonly fix?: string;
  readonly step?: string;
  readonly where?: Place;
}

const args = argumentsOf(['error'], {
  error: anything('The error: `ansible_failed_result.error`.') as TUnsafe<RescuedError>,
  rollback: anything('The result of k3s_rollback from `register`.'),
});

/** The last step of a `rescue`: the host has failed, even if it was rolled back. */
export const k3sFailedStep = defineStep<typeof args, Record<never, never>>({
  name: 'k3s_failed',
  summary:
    'The host fails with the error of the block. If k3s_rollback restored something, the error names it.',
  args,
  examples: [
    `- k3s_failed:
    error: "{{ ansible_failed_result.error }}"
    rollback: "{{ rollback }}"
`,
  ],
  look: () => ({}),
  plan(_observed, { error, rollback }: Static<typeof args>): Plan<Record<never, never>> {
    const { changed, put_back: paths, version } = (rollback ?? {}) as Readonly<Record<string, unknown>>;
    const fix = error.fix ?? 'Fix the reported cause, then run the same command again.';
    const origin = { step: error.step, where: error.where };
    // That error comes before k3s restarts, and stops the rollout by its code.
    if (changed !== true || !Array.isArray(paths) || error.code === 'WORKLOAD_UNAVAILABLE')
      return { ...refuse(error.message, fix, error.code), origin };
    const hasRejected = paths.some((path) => path !== binaryPath);
    return {
      ...refuse(
        `${error.message}\n${rolledBackLine(paths, String(version))}`,
        `${fix}${hasRejected ? ` The rejected files are in ${rejectedFolder}.` : ''}`,
        'ROLLED_BACK',
      ),
      origin,
    };
  },
});
