import type { Static, TUnsafe } from '@sinclair/typebox';
import { anything, argumentsOf } from '../../ansible/steps/arguments.ts';
import { amended, declared, type ErrorCode, runAgain } from '../../core/declare-error.ts';
import type { Place } from '../../core/errors.ts';
import { reveal } from '../../core/secrets/secret.ts';
import { type Plan, refuseWith } from '../../engine/step.ts';
import { rolledBack } from '../node/error-codes.ts';
import { k3sStep } from '../node-view/k3s-step.ts';
import { binaryPath } from '../rules/paths.ts';
import { rejectedFolder } from './rollback.ts';

/** The content of `ansible_failed_result.error` in a `rescue`. */
interface RescuedError {
  readonly code: ErrorCode;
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
export const k3sFailedStep = k3sStep<typeof args, Record<never, never>>({
  name: 'k3s_failed',
  nodeEffect: 'live',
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
  plan(_observed, { error, rollback }: Static<typeof args>, { rescued }): Plan<Record<never, never>> {
    const { changed, put_back: paths, version } = (rollback ?? {}) as Readonly<Record<string, unknown>>;
    // The argument is plain data, and a playbook may pass another error than the rescued one.
    const isRescued = rescued?.code === error.code && rescued.message === reveal(error.message);
    const failure = amended(
      { ...error, [declared]: isRescued ? rescued[declared] : undefined },
      ({ message, fix }, context) => ({
        message,
        fix: fix ?? `Fix the reported cause, then ${runAgain(context)}.`,
      }),
    );
    const origin = { step: error.step, where: error.where };
    // That error comes before k3s restarts, and stops the rollout by its code.
    if (changed !== true || !Array.isArray(paths) || error.code === 'WORKLOAD_UNAVAILABLE')
      return { ...refuseWith(failure), origin };
    const rejectedIn = paths.some((path) => path !== binaryPath) ? rejectedFolder : undefined;
    return {
      ...refuseWith(rolledBack({ failure, restored: paths, version: String(version), rejectedIn })),
      origin,
    };
  },
});
