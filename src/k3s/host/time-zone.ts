import { type Timezone, timezone } from '../../ansible/facts/clock.ts';
import { argumentsOf, text } from '../../ansible/steps/arguments.ts';
import { timezoneStep } from '../../ansible/steps/timezone.ts';
import { ask, type Queries } from '../../engine/fact.ts';
import { type Plan, unchanged } from '../../engine/step.ts';
import { k3sStep } from '../node-view/k3s-step.ts';

const args = argumentsOf(['name'], {
  name: text('The time zone, for example Europe/Berlin. Empty: leaves the time zone unchanged.'),
});

interface Observed {
  readonly zone?: Timezone;
}

/** The step `timezone` for an optional setting. */
export const k3sTimeZoneStep = k3sStep<typeof args, Observed>({
  name: 'k3s_time_zone',
  nodeEffect: 'live',
  summary: 'The host has this time zone.',
  does: ({ name }) => (name ? `set the time zone to ${name}` : 'set the time zone'),
  args,
  freeForm: 'name',
  examples: ['- k3s_time_zone: name="{{ timezone | default(\'\') }}"\n'],
  look: (args): Queries<Observed> => (args.name === '' ? {} : { zone: ask(timezone(args.name)) }),
  plan({ zone }, args, host): Plan<Observed> {
    if (zone === undefined) return unchanged('timezone is not set');
    return timezoneStep.plan({ zone }, { name: args.name }, host) as Plan<Observed>;
  },
});
