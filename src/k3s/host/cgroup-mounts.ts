import { posix } from 'node:path';
import { type FileState, fileAt } from '../../ansible/facts/file.ts';
import { touchesOfUnit } from '../../ansible/facts/service.ts';
import { argumentsOf, choice } from '../../ansible/steps/arguments.ts';
import { run } from '../../ansible/steps/run-action.ts';
import { sh } from '../../core/shell.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { ask } from '../../engine/fact.ts';
import { change, type Plan, unchanged } from '../../engine/step.ts';
import { k3sStep } from '../node-view/k3s-step.ts';
import { type CgroupBoot, cgroupBoot } from './facts/cgroup-boot.ts';

const args = argumentsOf([], {
  state: choice(
    ['mounted', 'restored'],
    'mounted (the default), or restored: if fleet has enabled the service, it is disabled. The mounts stay until the next boot.',
  ),
});

interface Observed {
  readonly boot?: CgroupBoot;
  readonly marker?: FileState;
}

/** Exists if fleet has added the service to a runlevel. */
const marker = '/var/lib/fleet/cgroups-service-enabled';

/** k3s' init script would start the service too, but the controllers can be checked only when they are mounted. */
export const k3sCgroupMountsStep = k3sStep<typeof args, Observed>({
  name: 'k3s_cgroup_mounts',
  nodeEffect: 'live',
  summary:
    "If no cgroups are mounted, as on a new Alpine, OpenRC's service `cgroups` is started and enabled.",
  does: ({ state }) => (state === 'restored' ? 'disable the cgroups service' : 'mount cgroups'),
  args,
  examples: ['- k3s_cgroup_mounts:\n', '- k3s_cgroup_mounts: state=restored\n'],
  look: ({ state }) => (state === 'restored' ? { marker: ask(fileAt(marker)) } : { boot: ask(cgroupBoot) }),
  plan(observed, { state }): Plan<Observed> {
    if (state === 'restored') {
      if (observed.marker?.self === undefined) return unchanged('fleet has not enabled the service cgroups');
      const script = sh`[ ! -L /etc/runlevels/boot/cgroups ] || rc-update del cgroups boot || exit 1
rm -f ${marker}; rmdir ${posix.dirname(marker)} 2> /dev/null; true`;
      return change(
        'fleet has enabled the service cgroups',
        [run('disable the service cgroups', script, dangerSubject('cgroups-service'))],
        {
          touches: touchesOfUnit('cgroups'),
        },
      );
    }
    const unmounted = observed.boot?.unmounted;
    if (unmounted === undefined) return unchanged('cgroups are mounted');
    if (unmounted.serviceMounts === undefined)
      return unchanged('the host has no service that mounts cgroups');
    const script = sh`set -e; set -- /etc/runlevels/*/cgroups
if [ ! -L "$1" ]; then mkdir -p ${posix.dirname(marker)}; : > ${marker}; rc-update add cgroups boot; fi
# OpenRC does not start a service that it takes for started.
rc-service cgroups zap > /dev/null; rc-service cgroups start`;
    return change('no cgroups are mounted', [run('start and enable the service cgroups', script)], {
      touches: touchesOfUnit('cgroups'),
    });
  },
});
