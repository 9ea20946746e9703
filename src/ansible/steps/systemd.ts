import { ask } from '../../engine/fact.ts';
import { change, defineStep, type Plan, refuse, unchanged } from '../../engine/step.ts';
import { type ServiceState, serviceInDetail, type UnitScope } from '../facts/service.ts';
import { argumentsOf, choice, flag, text } from './arguments.ts';
import { planService, type Reload, reloadAction, serviceArguments } from './service-change.ts';

/** The arguments that only systemd has; `service` passes them on. */
export const systemdArguments = {
  masked: flag('Whether the unit is masked, so that nothing can start it.'),
  daemon_reload: flag('Reloads the unit files first, in every run. This alone counts as no change.', {
    aliases: ['daemon-reload'],
  }),
  daemon_reexec: flag('Restarts systemd itself first, in every run. This alone counts as no change.', {
    aliases: ['daemon-reexec'],
  }),
  no_block: flag('Does not wait until the service has started or stopped.'),
  force: flag('Overwrites conflicting symlinks when the unit is enabled or masked.'),
  scope: choice(
    ['system', 'user', 'global'],
    "Default system. `user`: a unit of the task's user, whose systemd must be running. `global`: enables or masks a unit for all users.",
  ),
};

const args = argumentsOf([], {
  name: text('The unit. `.service` may be omitted.', { aliases: ['service', 'unit'] }),
  ...serviceArguments,
  ...systemdArguments,
});

/** A task that only reloads has no unit. */
export type ObservedUnit = { service?: ServiceState };

export const systemdStep = defineStep<typeof args, ObservedUnit>({
  name: 'systemd',
  aliases: ['systemd_service'],
  summary: 'Starts, stops, enables or masks a systemd unit, and reloads unit files.',
  args,
  examples: [
    `- systemd:
    name: k3s
    state: started
    enabled: true
    daemon_reload: true`,
    `- systemd: daemon_reload=true`,
    `- systemd: name=syncthing state=started enabled=true scope=user`,
  ],
  look: ({ name, scope }) => (name === undefined ? {} : { service: ask(serviceInDetail(name, scope)) }),
  plan({ service }, args): Plan<ObservedUnit> {
    const { name, state, enabled, masked, scope } = args;
    const reloads: readonly Reload[] = [
      ...(args.daemon_reload === true ? (['daemon-reload'] as const) : []),
      ...(args.daemon_reexec === true ? (['daemon-reexec'] as const) : []),
    ];
    if (name === undefined || service === undefined) {
      if ((state ?? enabled ?? masked) !== undefined)
        return refuse('state, enabled and masked need a name', 'Add the unit: name: chrony.');
      return planReloads(reloads, scope);
    }
    if (service.manager !== 'systemd')
      return refuse('the host does not run systemd', 'Use the service step, which supports OpenRC too.');
    if (scope === 'global' && state !== undefined)
      return refuse(`scope: global cannot make a unit ${state}`, 'Use scope: user with become_user.');
    const flags = [
      ...(args.no_block === true ? ['--no-block'] : []),
      ...(args.force === true ? ['--force'] : []),
    ];
    return planService({ service }, { name, state, enabled, masked, reloads, flags, scope });
  },
});

function planReloads<Observed>(reloads: readonly Reload[], scope: UnitScope | undefined): Plan<Observed> {
  const result = { name: null, status: {} };
  const [first, ...rest] = reloads.map((verb) => reloadAction(verb, scope));
  if (first === undefined) return unchanged('neither a unit nor a reload is given', result);
  return change(`${reloads.join(' and ')} is requested`, [first, ...rest], {
    imperative: true,
    changesNothing: true,
    after: {},
    result: () => result,
  });
}
