import { declareError } from '../../core/declare-error.ts';
import { internal } from '../../core/error-codes.ts';
import { meant } from '../../core/nearest.ts';
import { takesTooLong } from '../../core/slow-regex.ts';
import { jsonText } from '../../core/whole-number.ts';
import { nameList } from '../../core/wording.ts';

export const failedWhen = declareError('FAILED_WHEN', {
  explanation: 'The `failed_when` condition of a task is true for its result.',
  message: ({ output }: { output?: string }) =>
    `failed_when is true${output === undefined ? '' : `: ${output}`}`,
  fix: 'Check the failed_when condition of the task.',
  example: { output: 'FAILED: 2 checks' },
});

export const untilInVain = declareError('UNTIL_IN_VAIN', {
  explanation: 'A task has used up its `retries` without meeting its `until` condition.',
  message: ({ attempts, conditions }: { attempts: number; conditions: readonly string[] }) =>
    `after ${attempts} attempts the until condition is still not met: ${conditions.join(' and ') || 'success'}`,
  fix: 'Raise retries or delay, or check why the condition is not met.',
  example: { attempts: 4, conditions: ['health.status == 200'] },
});

export const loopNotAList = declareError('LOOP_NOT_A_LIST', {
  explanation: 'The value of `loop` is not a list after its templates are rendered.',
  message: ({ value }: { value: unknown }) => `loop needs a list, not ${jsonText(value) ?? 'undefined'}`,
  fix: 'Give a list; for a mapping use "{{ name | dict2items }}".',
  example: { value: { http: 80 } },
});

export const loopTooLong = declareError('PLAYBOOK_LOOP', {
  explanation:
    'The loop of a task is unknown, has too many items or a value that it cannot loop over, or is not allowed on this task.',
  message: ({ count, limit }: { count: number; limit: number }) =>
    `the loop has ${count} items; the limit is ${limit}`,
  fix: 'Pass the whole list to one task, or split the loop.',
  example: { count: 250_000, limit: 100_000 },
});

interface Runaway {
  readonly limit: number;
  /** The `when` conditions of the includes that repeat. */
  readonly conditions: readonly string[];
}

function recursionAdvice({ conditions }: Runaway): string {
  if (conditions.length === 0) return "A recursive include needs a 'when' that ends the recursion.";
  return `The condition is still true: ${conditions.join(' and ')}. Check that each round changes its variables. For more attempts of one task, use 'until' with 'retries'.`;
}

export const includesTooDeep = declareError('PLAYBOOK_INCLUDE_TOO_DEEP', {
  explanation: 'Includes exceed the limit of nesting, usually because a file includes itself without end.',
  message: ({ limit }: Runaway) => `includes are nested more than ${limit} deep`,
  fix: recursionAdvice,
  example: { limit: 1000, conditions: ['attempt | int < 60'] },
});

export const tooManyRounds = includesTooDeep.variant({
  message: ({ limit }: Runaway) => `a recursive include has more than ${limit} rounds in all its branches`,
  fix: recursionAdvice,
  example: { limit: 2000, conditions: ['level < 30'] },
});

export const batchSizeInvalid = declareError('BATCH_SIZE', {
  explanation: 'The keyword `serial` of a play does not give a number of hosts.',
  message: ({ size }: { size: number | string }) =>
    `serial: ${jsonText(size)} is neither a number nor a percentage`,
  fix: 'Write a number of hosts (2) or a percentage ("25%").',
  example: { size: 'half' },
});

const notifyAdvice = 'Correct the name in notify, add the handler, or include its role before this task.';

export const handlerUnknown = declareError('PLAYBOOK_HANDLER_UNKNOWN', {
  explanation:
    'A task notifies a name that is neither the name nor the `listen` topic of a handler of its play.',
  /** @param known the names and topics of the handlers that may be shown */
  message: ({ name }: { name: string; known: readonly string[] }) =>
    `no handler is called '${name}', and none listens to it`,
  fix: ({ name, known }) =>
    known.length === 0
      ? notifyAdvice
      : meant(name, known, `${notifyAdvice} There are ${nameList(known, 8)}.`),
  example: { name: 'restart nginx', known: ['reload systemd'] },
});

export const keywordNotANumber = declareError('PLAYBOOK_VALUE', {
  explanation: 'A keyword of a play or a task has a value that it does not accept.',
  message: ({ value }: { value: unknown }) => `a keyword of this task needs a number, not ${jsonText(value)}`,
  fix: 'Correct the template of retries, delay, timeout, throttle or pause.',
  example: { value: 'often' },
});

export const flushInHandler = declareError('PLAYBOOK_META', {
  explanation:
    'A `meta` task has an action that fleet does not support, or that is not allowed in its place.',
  message: "'meta: flush_handlers' cannot be a handler",
  fix: 'Notify the other handlers from this one, and write them below it.',
});

export const factNeverQueried = internal.variant({
  message: ({ key }: { key: string }) => `${key} was never queried`,
  example: { key: 'k3s:nodes' },
});

export const notConverged = declareError('NOT_CONVERGED', {
  explanation: 'fleet checks a host again after each change, and the step would still change it.',
  message: ({ because }: { because: string }) =>
    `its actions succeeded, but there is still something to change: ${because}`,
  fix: 'Another process on the host reverts the change, or the change has no effect there. Check the reported difference.',
  example: { because: 'the content of /etc/resolv.conf differs' },
});

export const performedInCheckMode = internal.variant({
  message: ({ task }: { task: string }) => `check mode was about to perform the task '${task}'`,
  example: { task: 'Restart nginx' },
});

export const regexTooSlow = declareError('REGEX_TOO_SLOW', {
  explanation: 'A regular expression in a step or in a host pattern exceeds the time limit of one search.',
  message: ({ source }: { source: string }) => `the regular expression /${source}/ ${takesTooLong}`,
  fix: 'Remove repetitions that can match the same text, such as the two in (a+)+.',
  example: { source: '^(a+)+$' },
});
