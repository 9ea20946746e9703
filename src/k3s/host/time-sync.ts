import { type PackageManager, type PackageState, packages } from '../../ansible/facts/package.ts';
import { touchesOfUnit } from '../../ansible/facts/service.ts';
import { type TimeService, timeService } from '../../ansible/facts/time-service.ts';
import { argumentsOf, flag } from '../../ansible/steps/arguments.ts';
import { lines, sh } from '../../core/shell.ts';
import { type Action, waitUntil } from '../../engine/action.ts';
import { ask, askEach, askStable, type Queries } from '../../engine/fact.ts';
import { change, type Plan, refuse, unchanged } from '../../engine/step.ts';
import { clockReading } from '../facts/clock-reading.ts';
import { k3sStep } from '../node-view/k3s-step.ts';
import { agreedTime, type ClockReading, clockError, differenceText } from '../rules/agreed-time.ts';
import { askNodes, companions } from './companions.ts';
import { planRequiredPackages } from './required-packages.ts';

const args = argumentsOf([], { wanted: flag('Whether the step does anything. Default true.') });

interface Observed {
  readonly time?: TimeService;
  readonly packages?: PackageState;
  /** By host, for the nodes in the play. */
  readonly clocks: ReadonlyMap<string, ClockReading | undefined>;
}

/** A service that was just started queries its time servers at once. */
const setWithinMs = 60_000;

/** The usual package of each package manager, and the service in it. */
const defaultServices: Readonly<
  Record<PackageManager, { readonly package: string; readonly service: string }>
> = {
  apt: { package: 'systemd-timesyncd', service: 'systemd-timesyncd' },
  dnf: { package: 'chrony', service: 'chronyd' },
  yum: { package: 'chrony', service: 'chronyd' },
  zypper: { package: 'chrony', service: 'chronyd' },
  // On Arch it is part of systemd.
  pacman: { package: 'systemd', service: 'systemd-timesyncd' },
  apk: { package: 'chrony', service: 'chronyd' },
};

/** Certificates and etcd need synchronized clocks. A service that already runs is kept. */
export const k3sTimeSyncStep = k3sStep<typeof args, Observed>({
  name: 'k3s_time_sync',
  nodeEffect: 'live',
  summary:
    'A time service runs, and the clock agrees with those of the other nodes. If there is no service, the distribution default is installed and started. If the clock is wrong, the service is restarted, which lets it set the clock at once.',
  does: 'synchronize the clock',
  args,
  examples: ['- k3s_time_sync:\n'],
  look(args, host): Queries<Observed> {
    if (args.wanted === false) return { clocks: askEach([], clockReading) };
    const names = [...new Set(Object.values(defaultServices).map((each) => each.package))];
    return {
      time: ask(timeService),
      packages: askStable(packages(names, undefined, false)),
      clocks: askNodes(companions(host), clockReading),
    };
  },
  plan(observed, _args, host): Plan<Observed> {
    const { time, packages: state, clocks = new Map() } = observed;
    if (time === undefined || state === undefined) return unchanged('time_sync is false');
    if (time.guest) return unchanged('the host is a guest and uses the clock of the underlying machine');
    const skew = clockSkew(clocks, host.name);
    const waitForSync = skew === undefined ? [] : [waitForClock(host.name, skew.referenceS)];
    const after = {
      clocks:
        skew === undefined
          ? clocks
          : new Map(clocks).set(host.name, { fromS: skew.referenceS, toS: skew.referenceS }),
    };
    const [active] = time.active;
    if (active !== undefined) {
      if (skew === undefined) return unchanged(`${active} runs`);
      return change(
        `its clock is ${differenceText(skew.offsetS)}, though ${active} runs`,
        [restartOf(active), ...waitForSync],
        { after, touches: touchesOfUnit(active) },
      );
    }
    const [installed] = time.installed;
    if (installed !== undefined) {
      return change(`${installed} is not running`, [enableAndStart(installed), ...waitForSync], {
        after: { ...after, time: { ...time, active: [installed] } },
        touches: touchesOfUnit(installed),
      });
    }
    const { manager } = state;
    if (manager === undefined) {
      return refuse(
        'no time service runs, and the host has no supported package manager',
        'Install chrony or another time service by hand.',
      );
    }
    const { package: name, service } = defaultServices[manager];
    const plan = planRequiredPackages(state, [name]);
    if (plan.verdict === 'refuse') return plan;
    const [first, ...rest] = [
      ...(plan.verdict === 'change' ? plan.actions : []),
      enableAndStart(service),
      ...waitForSync,
    ];
    if (first === undefined) return unchanged('a time service runs');
    return change('no time service is installed', [first, ...rest], {
      ...(plan.verdict === 'change' && plan.diff !== undefined ? { diff: plan.diff } : {}),
      touches: touchesOfUnit(service),
    });
  },
});

/** The host's clock skew and the reference time; `undefined` if the clock is in sync. */
function clockSkew(
  clocks: ReadonlyMap<string, ClockReading | undefined>,
  name: string,
): { readonly offsetS: number; readonly referenceS: number } | undefined {
  const known = [...clocks.values()].flatMap((clock) => clock ?? []);
  const own = clocks.get(name);
  // With a single node there is no way to decide whether its clock or the control node's is right.
  if (own === undefined || known.length < 2) return undefined;
  const referenceS = agreedTime(known);
  const offsetS = clockError(own, referenceS);
  return offsetS === undefined ? undefined : { offsetS, referenceS };
}

/** Also accepts a clock that agrees with the control node, because the other nodes may be the ones that are wrong. */
function waitForClock(name: string, referenceS: number): Action {
  return waitUntil({
    what: `the clock of ${name} to be set`,
    fact: clockReading,
    holds: (clock) => {
      const offsetS = clockError(clock, referenceS);
      if (offsetS === undefined || clockError(clock, 0) === undefined) return true;
      return `it is still ${differenceText(offsetS)}. The time service must reach its servers (123/udp)`;
    },
    deadlineMs: setWithinMs,
    everyMs: 1000,
  });
}

/** A time service steps a badly skewed clock only at startup; later it only slews it. */
function restartOf(service: string): Action {
  return {
    kind: 'run',
    what: `restart ${service}`,
    script: sh`if [ -d /run/systemd/system ]; then systemctl restart ${`${service}.service`}; else rc-service ${service} restart; fi`,
  };
}

export function enableAndStart(service: string): Action {
  return {
    kind: 'run',
    what: `start ${service}, now and at boot`,
    script: lines(
      sh`if [ -d /run/systemd/system ]; then systemctl enable -q --now ${`${service}.service`}`,
      sh`else rc-update add ${service} default >/dev/null && rc-service ${service} start; fi`,
    ),
  };
}
