import { sh } from '../../core/shell.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { ask, type Fact, type HostQuery } from '../../engine/fact.ts';
import { change, type Plan } from '../../engine/step.ts';
import { packageName } from './package-change.ts';
import type { PackageArgs } from './package-step.ts';
import { run } from './run-action.ts';

export interface ObservedMarks {
  /** The requested packages that apt has marked as automatically installed. */
  readonly automatic?: readonly string[];
}

export function marksQuery({ name = [], state }: Pick<PackageArgs, 'name' | 'state'>): {
  readonly automatic?: HostQuery<readonly string[]>;
} {
  if (name.length === 0 || state === 'absent' || state === 'removed') return {};
  return { automatic: ask(automaticPackages(name.map((one) => packageName(one).name))) };
}

/** Source: /var/lib/apt/extended_states, because `apt-mark showauto` loads all package lists. */
function automaticPackages(names: readonly string[]): Fact<readonly string[]> {
  const program =
    '$1 == "Package:" { name = $2 } $0 == "Auto-Installed: 1" && index(names, " " name " ") { print name }';
  return {
    key: `package:automatic ${names.join(' ')}`,
    sh: sh`f=/var/lib/apt/extended_states; [ ! -s "$f" ] || awk -v ${`names= ${names.join(' ')} `} ${program} "$f"`,
    parse: ({ stdout }) => stdout.split('\n').filter((name) => name !== ''),
  };
}

/** A package listed in a playbook must survive `autoremove`. As in Ansible, marking it is not reported as a change. */
export function withManualMarks<Observed>(
  plan: Plan<Observed>,
  { automatic = [] }: ObservedMarks,
): Plan<Observed> {
  if (plan.verdict === 'refuse' || automatic.length === 0) return plan;
  const mark = run(
    `mark ${automatic.join(' ')} as installed manually`,
    sh`apt-mark manual ${automatic}`,
    dangerSubject('manual-packages', ...automatic),
  );
  if (plan.verdict === 'unchanged')
    return change(plan.because, [mark], {
      changesNothing: true,
      after: {},
      result: () => ({ ...plan.result }),
    });
  return {
    ...plan,
    actions: [...plan.actions, mark],
    result: (answers) => ({ ...plan.result?.(answers.slice(0, -1)) }),
  };
}
