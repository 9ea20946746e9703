import { lines, sh } from '../../core/shell.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { ask } from '../../engine/fact.ts';
import { change, defineStep, refuse, unchanged } from '../../engine/step.ts';
import { timezone } from '../facts/clock.ts';
import { hostFacts } from '../facts/host.ts';
import { setupFacts } from '../facts/setup-facts.ts';
import { argumentsOf, choice, ignored, text } from './arguments.ts';
import { run } from './run-action.ts';

const args = argumentsOf(['name'], {
  name: text('The time zone, for instance Europe/Berlin.'),
  hwclock: ignored(
    choice(['UTC', 'local'], 'Ignored: the hardware clock does not change.', { aliases: ['rtc'] }),
  ),
});

export const timezoneStep = defineStep({
  name: 'timezone',
  summary: 'Sets the time zone of the host.',
  args,
  freeForm: 'name',
  examples: [`- timezone: name=Etc/UTC`],
  look: (args) => ({ zone: ask(timezone(args.name)) }),
  plan(observed, args) {
    const { zone } = observed;
    const desired = args.name;
    const noted = zone.noted === undefined || zone.noted === desired;
    if (zone.name === desired && noted) return unchanged(`the time zone is ${desired}`);
    if (!zone.known)
      return refuse(`the host has no time zone ${desired}`, 'Correct the name, or install tzdata first.');
    return change(
      zone.name === desired
        ? `/etc/timezone contains ${zone.noted}`
        : `the time zone is ${zone.name || 'not set'}`,
      [
        run(
          `set the time zone to ${desired}`,
          lines(
            sh`set -e`,
            sh`ln -s -- ${`/usr/share/zoneinfo/${desired}`} /etc/localtime.fleet~`,
            sh`mv -f /etc/localtime.fleet~ /etc/localtime`,
            sh`if [ -f /etc/timezone ]; then printf '%s\\n' ${desired} >/etc/timezone; fi`,
          ),
          dangerSubject('time-zone', desired),
        ),
      ],
      {
        diff: [{ subject: 'time zone', before: zone.name, after: desired }],
        after: { zone: { ...zone, name: desired, noted: zone.noted === undefined ? undefined : desired } },
        touches: [
          'clock:*',
          hostFacts.key,
          setupFacts.key,
          'file:/etc/localtime',
          'file:/etc/timezone',
          'content:/etc/timezone',
        ],
      },
    );
  },
});
