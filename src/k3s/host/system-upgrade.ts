import { dirname } from 'node:path';
import {
  packagesUpgradedMarker,
  type RebootReasons,
  rebootReasons,
  rebootReasonTexts,
} from '../../ansible/facts/reboot-needed.ts';
import { type SystemUpgrades, systemUpgrades } from '../../ansible/facts/system-upgrades.ts';
import { argumentsOf, flag } from '../../ansible/steps/arguments.ts';
import { repositoriesSkipped } from '../../ansible/steps/error-codes.ts';
import { waitForPackages } from '../../ansible/steps/package-wait.ts';
import { allUpToDate, upgradeAllScripts } from '../../ansible/steps/upgrade-all.ts';
import { sh } from '../../core/shell.ts';
import type { Action } from '../../engine/action.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { ask, type Queries } from '../../engine/fact.ts';
import { change, defineStep, type Plan, refuse, unchanged, unchangedBut } from '../../engine/step.ts';
import { hasBinary } from '../facts/traces.ts';
import { systemUpgradeWaits } from './error-codes.ts';
import { rebootDeadlineMs, rebootTimeout } from './reboot-timeout.ts';

const args = argumentsOf([], {
  wanted: flag('Whether the step does anything. Default true.'),
  nodes: flag(
    'Whether hosts with k3s are upgraded too. Default false, because all of them would reboot at once.',
  ),
  reboot: flag(
    'Whether the host is rebooted afterwards. Default true. With false, the step `reboot_needed` reports the pending reboot.',
  ),
  reboot_timeout: rebootTimeout,
});

const upgradeAll = 'upgrade all packages';

interface Observed {
  readonly upgrades?: SystemUpgrades;
  readonly runsK3s?: boolean;
  readonly reboot?: RebootReasons;
}

export const systemUpgradeStep = defineStep<typeof args, Observed>({
  name: 'system_upgrade',
  // Also with `reboot: false`: new packages restart services.
  nodeEffect: 'reboot',
  summary:
    'All packages have the newest version in the package lists of the host, and the host has been rebooted since, because running programs use the old ones until then.',
  does: upgradeAll,
  args,
  examples: ['- system_upgrade:\n', '- system_upgrade:\n    nodes: true\n'],
  alters: ['upgrades', 'reboot'],
  look(args): Queries<Observed> {
    if (args.wanted === false) return {};
    return {
      upgrades: ask(systemUpgrades),
      runsK3s: ask(hasBinary),
      reboot: ask(rebootReasons),
    };
  },
  plan(observed, args): Plan<Observed> {
    const { upgrades, runsK3s, reboot: reasons = [] } = observed;
    if (upgrades === undefined || runsK3s === undefined) return unchanged('system_upgrade is false');
    const { manager, packages, skipped } = upgrades;
    if (manager === undefined)
      return refuse(
        'the host has no supported package manager',
        'Upgrade it by hand, and remove system_upgrade.',
      );
    const isHeldBack = args.nodes !== true && runsK3s;
    const reboots = args.reboot !== false;
    // An earlier run ended between the upgrade and the reboot.
    const isUnfinished = reboots && !isHeldBack && reasons.includes('upgraded');
    if (packages.length === 0 && !isUnfinished)
      return skipped === undefined
        ? allUpToDate
        : unchangedBut(allUpToDate.because, repositoriesSkipped(skipped));
    const many = `${packages.length} ${packages.length === 1 ? 'package' : 'packages'}`;
    if (isHeldBack) {
      return unchangedBut(
        `${many} could be upgraded, but the host runs k3s`,
        systemUpgradeWaits({ packages }),
      );
    }
    const upgrade: Action = {
      kind: 'run',
      what: `upgrade ${many}`,
      subject: dangerSubject('system-upgrade', String(packages.length)),
      script: sh`mkdir -p ${dirname(packagesUpgradedMarker)} && : > ${packagesUpgradedMarker} || exit 1
${upgradeAllScripts[manager]}`,
      survives: true,
      deadlineMs: 2 * 60 * 60_000,
    };
    const reboot: Action = {
      kind: 'reboot',
      because: 'its packages were upgraded',
      deadlineMs: rebootDeadlineMs(args.reboot_timeout),
    };
    const because = packages.length === 0 ? rebootReasonTexts.upgraded : `${many} can be upgraded`;
    const [first = reboot, ...rest]: readonly Action[] = [
      ...(packages.length === 0 ? [] : [...waitForPackages(upgrades.lock), upgrade]),
      ...(reboots ? [reboot] : []),
    ];
    return change(because, [first, ...rest], {
      does: [...(packages.length === 0 ? [] : [upgradeAll]), ...(reboots ? ['reboot'] : [])],
      diff: [
        { subject: 'packages to upgrade', before: packages.map((name) => `${name}\n`).join(''), after: '' },
      ],
      shortDiff: packages.map((name) => ({
        subject: 'packages to upgrade',
        syntax: 'item',
        before: name,
        after: name,
      })),
      touches: 'everything',
      after: { upgrades: { manager, packages: [] }, reboot: reboots ? [] : ['upgraded'] },
    });
  },
});
