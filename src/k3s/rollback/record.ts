import type { TUnsafe } from '@sinclair/typebox';
import { anything, argumentsOf } from '../../ansible/steps/arguments.ts';
import type { Danger } from '../../engine/danger.ts';
import { change } from '../../engine/step.ts';
import { rollbackRecordPath } from '../facts/rollback-record.ts';
import { writeJsonRecord } from '../node/json-record.ts';
import { k3sStep } from '../node/k3s-step.ts';

export const k3sRollbackRecordStep = k3sStep({
  name: 'k3s_rollback_record',
  module: { isReplaceable: true },
  nodeEffect: 'live',
  summary:
    'The server has the record of a rollback. Until its phase is `started`, other commands that may start k3s are refused.',
  does: { does: 'record the rollback', minor: true },
  args: argumentsOf(['record'], {
    record: anything('The record that `fleet rollback` has prepared.'),
    losses: anything('The dangers that the plan shows.') as TUnsafe<readonly Danger[]>,
  }),
  examples: [`- k3s_rollback_record:\n    record: "{{ lookup('input', 'rollback_begun') }}"\n`],
  look: () => ({}),
  plan: (_observed, { record, losses }) =>
    change(
      'the rollback has reached another phase',
      writeJsonRecord(rollbackRecordPath, JSON.stringify(record)),
      {
        imperative: true,
        dangers: losses,
      },
    ),
});
