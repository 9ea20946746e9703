import { defineStep, type Plan, refuse } from '../../engine/step.ts';
import { anything, argumentsOf, ignored, text } from './arguments.ts';
import { runlevelIgnored } from './error-codes.ts';
import { planService, serviceArguments } from './service-change.ts';
import { type ObservedUnit, systemdArguments, systemdStep } from './systemd.ts';

const args = argumentsOf(
  [],
  {
    name: text('The service, by its name in systemd or OpenRC.', { aliases: ['service', 'unit'] }),
    ...serviceArguments,
    ...systemdArguments,
    runlevel: text('OpenRC: the runlevel in which the service is enabled. Default: default.'),
    use: ignored(anything('Ignored: fleet detects whether the host runs systemd or OpenRC.')),
    pattern: ignored(anything('Ignored: the init system reports the state.')),
    sleep: ignored(anything('Ignored: the init system restarts services itself.')),
    arguments: ignored(anything('Ignored by systemd and OpenRC.', { aliases: ['args'] })),
  },
  'The arguments from `masked` to `scope` are passed on to the step `systemd`; with OpenRC they are refused.',
);

export const serviceStep = defineStep<typeof args, ObservedUnit>({
  name: 'service',
  aliases: ['openrc'],
  summary: 'Starts or stops a service, and enables or disables it at boot.',
  args: { ...args, dependencies: { state: ['name'], enabled: ['name'], masked: ['name'] } },
  examples: [`- service: name=chrony state=started enabled=true`],
  look: systemdStep.look,
  plan({ service }, args, host): Plan<ObservedUnit> {
    const { name, state, enabled, runlevel } = args;
    if (name === undefined || service === undefined || service.manager === 'systemd') {
      const plan = systemdStep.plan({ service }, args, host);
      if (plan.verdict === 'refuse' || runlevel === undefined) return plan;
      return { ...plan, warning: runlevelIgnored() };
    }
    const forSystemd = Object.keys(systemdArguments).find((argument) => argument in args);
    if (forSystemd !== undefined)
      return refuse(
        `${forSystemd} needs systemd, which the host does not run`,
        "Move it to a task with when: ansible_service_mgr == 'systemd'.",
      );
    if (state === undefined && enabled === undefined)
      return refuse('neither state nor enabled is given', 'Add state: started or enabled: true.');
    return planService({ service }, { name, state, enabled, runlevel });
  },
});
