import { defineStep } from '../../engine/step.ts';
import { packageManagers } from '../facts/package.ts';
import { marksQuery, withManualMarks } from './apt-marks.ts';
import { argumentsOf, choice, flag, list, whole } from './arguments.ts';
import { packageQueries, planPackageStep, stateArgument } from './package-step.ts';

const args = argumentsOf(['name'], {
  name: list(
    "Packages, by their names in the distribution of the host. `name=version` for a version, '*' with state: latest for all packages.",
    { aliases: ['pkg'] },
  ),
  state: stateArgument,
  use: choice(['auto', ...packageManagers], 'The package manager. Default: detected on the host.'),
  update_cache: flag('Downloads the package lists first.'),
  cache_valid_time: whole('Downloads the package lists only if they are older than this, in seconds.', {
    minimum: 0,
  }),
});

export const packageStep = defineStep({
  name: 'package',
  summary: 'Installs, upgrades or removes packages with the package manager of the host.',
  args,
  freeForm: 'name',
  examples: [
    `- package: name=curl,open-iscsi state=present`,
    `- package:\n    name: [nfs-common]\n    update_cache: true`,
  ],
  look: (args) => ({
    ...packageQueries(args, args.use === 'auto' ? undefined : args.use),
    ...marksQuery(args),
  }),
  plan: (observed, args) => withManualMarks(planPackageStep(observed, args), observed),
});
