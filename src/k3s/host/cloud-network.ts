import { posix } from 'node:path';
import { touchesOfUnit } from '../../ansible/facts/service.ts';
import { argumentsOf, choice } from '../../ansible/steps/arguments.ts';
import { run } from '../../ansible/steps/run-action.ts';
import { lines, sh } from '../../core/shell.ts';
import { ask, type Fact } from '../../engine/fact.ts';
import { change, defineStep, type Plan, unchanged } from '../../engine/step.ts';

const args = argumentsOf([], {
  state: choice(
    ['stopped', 'restored'],
    'stopped (the default), or restored: re-enables the units that fleet stopped.',
  ),
});

const units = ['nm-cloud-setup.timer', 'nm-cloud-setup.service'] as const;

/** The file in which fleet records the units that it has disabled. */
const recordPath = '/var/lib/fleet/cloud-network-disabled';

interface CloudNetwork {
  /** Units that run, or will run after the next boot. */
  readonly busy: readonly string[];
  /** The units in fleet's record. */
  readonly disabled: readonly string[];
}

/** Source: systemctl and fleet's record. */
const cloudNetwork: Fact<CloudNetwork> = {
  key: 'service:nm-cloud-setup',
  // A file test is faster than systemctl if there is no such unit.
  sh: sh`if [ -d /run/systemd/system ]; then for u in ${[...units]}; do
  [ -e "/usr/lib/systemd/system/$u" ] || [ -e "/lib/systemd/system/$u" ] || [ -e "/etc/systemd/system/$u" ] || continue
  if [ "$(systemctl is-enabled "$u" 2>/dev/null)" = enabled ] || systemctl is-active -q "$u"; then echo "busy $u"; fi
done; fi
[ ! -e ${recordPath} ] || sed 's/^/disabled /' ${recordPath} 2>/dev/null; true`,
  parse: ({ stdout }) => ({
    busy: [...stdout.matchAll(/^busy (\S+)$/gm)].map(([, unit = '']) => unit),
    disabled: [...stdout.matchAll(/^disabled (\S+)$/gm)].map(([, unit = '']) => unit),
  }),
};

/**
 * The network agent in RHEL's cloud images removes the routes of the pod network.
 * @see https://docs.k3s.io/installation/requirements#operating-systems
 */
export const k3sCloudNetworkStep = defineStep<typeof args, { readonly network: CloudNetwork }>({
  name: 'k3s_cloud_network',
  summary: 'nm-cloud-setup, which removes routes that k3s needs, is stopped and disabled.',
  args,
  examples: ['- k3s_cloud_network:\n', '- k3s_cloud_network: state=restored\n'],
  look: () => ({ network: ask(cloudNetwork) }),
  plan({ network }, args): Plan<{ readonly network: CloudNetwork }> {
    const { busy, disabled } = network;
    if (args.state === 'restored') {
      if (disabled.length === 0) return unchanged('fleet has not disabled nm-cloud-setup');
      return change(
        `fleet has disabled ${disabled.join(', ')}`,
        [
          run(
            `enable ${disabled.join(' ')}`,
            lines(
              sh`systemctl enable -q --now -- ${disabled}`,
              sh`rm -f ${recordPath}; rmdir ${posix.dirname(recordPath)} 2>/dev/null; true`,
            ),
          ),
        ],
        { touches: disabled.flatMap((unit) => touchesOfUnit(unit)) },
      );
    }
    if (busy.length === 0) return unchanged('nm-cloud-setup is not running');
    const all = [...new Set([...disabled, ...busy])];
    return change(
      `${busy.join(', ')} would remove routes of the pod network`,
      [
        run(
          `disable ${busy.join(' ')}`,
          lines(
            sh`set -e; mkdir -p ${posix.dirname(recordPath)}`,
            sh`printf '%s\\n' ${all} >${recordPath}`,
            sh`systemctl disable -q --now -- ${busy}`,
          ),
        ),
      ],
      {
        after: { network: { busy: [], disabled: all } },
        touches: busy.flatMap((unit) => touchesOfUnit(unit)),
      },
    );
  },
});
