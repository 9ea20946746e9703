import { ask, type Queries } from '../../engine/fact.ts';
import { defineStep, type Plan, unchanged } from '../../engine/step.ts';
import { type PackageState, packages } from '../facts/package.ts';
import { argumentsOf, flag, whole } from './arguments.ts';
import { planPackages } from './package-change.ts';

const args = argumentsOf([], {
  wanted: flag('If false, the step does nothing. Default true.'),
  older_than: whole('The age in seconds after which the lists are refreshed. Default 86400.', { minimum: 0 }),
});

interface Observed {
  readonly packages?: PackageState;
}

export const packageListsStep = defineStep<typeof args, Observed>({
  name: 'package_lists',
  summary: 'Refreshes outdated package lists, if the package manager stores any.',
  does: 'update the package lists',
  args,
  examples: ['- package_lists:\n', '- package_lists: older_than=3600\n'],
  look: (args): Queries<Observed> =>
    args.wanted === false ? {} : { packages: ask(packages([], undefined, false)) },
  plan({ packages: state }, args): Plan<Observed> {
    if (state === undefined) return unchanged('the package lists are not needed');
    return planPackages(
      { packages: state },
      { names: [], state: 'present', refreshOlderThanS: args.older_than ?? 86_400 },
    );
  },
});
