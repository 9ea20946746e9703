import type { Static } from '@sinclair/typebox';
import { argumentsOf, flag } from '../../ansible/steps/arguments.ts';
import { sh } from '../../core/shell.ts';
import { count } from '../../core/wording.ts';
import type { Action } from '../../engine/action.ts';
import { ask } from '../../engine/fact.ts';
import { lockDirectory } from '../../engine/locks/lock-files.ts';
import { change, defineStep, unchanged } from '../../engine/step.ts';
import { k3sNode } from '../node-view/node.ts';
import { type Leftovers, leftovers } from './facts/interrupted-runs.ts';

const args = argumentsOf([], {
  parts: flag(
    'Whether partial uploads are removed too. By default they stay, so that a later run can resume them.',
  ),
});

/** Must be the first step of a run: after the first change on a host, the lock belongs to this run. */
export const leftoversStep = defineStep({
  name: 'leftovers',
  summary: 'Removes the locks, finished jobs and temporary files of interrupted runs.',
  does: 'clean up after an interrupted run',
  args,
  examples: ['- leftovers:\n', '- leftovers: {parts: true}\n'],
  look(_args, host) {
    const { k3sServerLocation, systemdDir } = k3sNode(host).settings;
    return { left: ask(leftovers(k3sServerLocation, systemdDir)) };
  },
  plan({ left }, args, host) {
    const dead = left.lock?.isAbandoned === true ? left.lock : undefined;
    if (left.lock !== undefined && dead === undefined)
      return unchanged('another run holds the lock on this host');
    const paths = filesToRemove(left, args);
    const actions: Action[] = [
      ...(dead === undefined
        ? []
        : [
            // The run takes over the lock itself before its first change, and releases it at the end.
            {
              kind: 'run' as const,
              what: `release the lock of a run that has ended: ${dead.owner}`,
              danger: 'none' as const,
              script: sh`rm -rf ${lockDirectory}.stale.*`,
            },
          ]),
      ...left.jobs.map((path): Action => ({ kind: 'remove', path, recursive: true, danger: 'none' })),
      ...paths.map((path): Action => ({ kind: 'remove', path, danger: 'none' })),
    ];
    const [first, ...rest] = actions;
    if (first === undefined) return unchanged('earlier runs left nothing');
    const found = [
      ...(dead === undefined ? [] : [`the lock of ${dead.owner}`]),
      ...(left.jobs.length === 0 ? [] : [count(left.jobs.length, 'finished job')]),
      ...paths,
    ];
    return change(`an interrupted run left ${found.join(', ')} on ${host.name}`, [first, ...rest], {
      after: {
        left: { lock: undefined, jobs: [], files: [], parts: args.parts === true ? [] : left.parts },
      },
    });
  },
});

function filesToRemove(left: Leftovers, args: Static<typeof leftoversStep.args>): readonly string[] {
  return args.parts === true ? [...left.files, ...left.parts] : left.files;
}
