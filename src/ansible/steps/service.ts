import { ask } from '../../engine/fact.ts';
import { defineStep, refuse } from '../../engine/step.ts';
import { serviceInDetail } from '../facts/service.ts';
import { anything, argumentsOf, text } from './arguments.ts';
import { ignoredArgument } from './ignored-argument.ts';
import { planService, serviceArguments } from './service-change.ts';

const args = argumentsOf(['name'], {
  name: text('The service, by its name in systemd or OpenRC.'),
  ...serviceArguments,
  runlevel: text('OpenRC: the runlevel in which the service is enabled. Default: default.'),
  use: anything('Ignored: fleet detects whether the host runs systemd or OpenRC.'),
  pattern: anything('Ignored: the init system reports the state.'),
  sleep: anything('Ignored: the init system restarts services itself.'),
  arguments: anything('Ignored by systemd and OpenRC.', { aliases: ['args'] }),
});

export const serviceStep = defineStep({
  name: 'service',
  aliases: ['openrc'],
  summary: 'Starts or stops a service, and enables or disables it at boot.',
  args,
  examples: [`- service: name=chrony state=started enabled=true`],
  look: (args) => ({ service: ask(serviceInDetail(args.name)) }),
  plan(observed, args) {
    if (args.state === undefined && args.enabled === undefined)
      return refuse('neither state nor enabled is given', 'Add state: started or enabled: true.');
    const plan = planService(observed, args);
    if (plan.verdict === 'refuse' || args.runlevel === undefined || observed.service.manager !== 'systemd')
      return plan;
    return { ...plan, warning: ignoredArgument('runlevel', 'the host runs systemd') };
  },
});
