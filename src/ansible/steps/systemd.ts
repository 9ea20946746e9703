import { ask } from '../../engine/fact.ts';
import { change, defineStep, type Plan, refuse, unchanged } from '../../engine/step.ts';
import { type ServiceState, serviceInDetail } from '../facts/service.ts';
import { argumentsOf, choice, flag, text } from './arguments.ts';
import { planService, type Reload, reloadAction, serviceArguments } from './service-change.ts';

const args = argumentsOf(
  [],
  {
    name: text('The unit. `.service` may be omitted.', { aliases: ['service', 'unit'] }),
    ...serviceArguments,
    masked: flag('Whether the unit is masked, so that nothing can start it.'),
    daemon_reload: flag('Reloads the unit files first, in every run. This alone counts as no change.', {
      aliases: ['daemon-reload'],
    }),
    daemon_reexec: flag('Restarts systemd itself first, in every run. This alone counts as no change.', {
      aliases: ['daemon-reexec'],
    }),
    no_block: flag('Does not wait until the service has started or stopped.'),
    force: flag('Overwrites conflicting symlinks when the unit is enabled or masked.'),
    scope: choice(['system'], 'Only system units are supported.'),
  },
  'Not supported: `scope: user` and `scope: global`; use `command: systemctl --user …`.',
);

export const systemdStep = defineStep<typeof args, { service?: ServiceState }>({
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
  ],
  look: (args) => (args.name === undefined ? {} : { service: ask(serviceInDetail(args.name)) }),
  plan({ service }, args): Plan<{ service?: ServiceState }> {
    const { name, state, enabled, masked } = args;
    const reloads: readonly Reload[] = [
      ...(args.daemon_reload === true ? (['daemon-reload'] as const) : []),
      ...(args.daemon_reexec === true ? (['daemon-reexec'] as const) : []),
    ];
    if (name === undefined || service === undefined) {
      if ((state ?? enabled ?? masked) !== undefined)
        return refuse('state, enabled and masked need a name', 'Add the unit: name: chrony.');
      return planReloads(reloads);
    }
    if (service.manager !== 'systemd')
      return refuse('the host does not run systemd', 'Use the service step, which supports OpenRC too.');
    const flags = [
      ...(args.no_block === true ? ['--no-block'] : []),
      ...(args.force === true ? ['--force'] : []),
    ];
    return planService({ service }, { name, state, enabled, masked, reloads, flags });
  },
});

function planReloads<Observed>(reloads: readonly Reload[]): Plan<Observed> {
  const result = { name: null, status: {} };
  const [first, ...rest] = reloads.map(reloadAction);
  if (first === undefined) return unchanged('neither a unit nor a reload is given', result);
  return change(`${reloads.join(' and ')} is requested`, [first, ...rest], {
    imperative: true,
    changesNothing: true,
    after: {},
    result: () => result,
  });
}
