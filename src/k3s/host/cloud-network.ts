import { posix } from 'node:path';
import { type HostFacts, hostFacts } from '../../ansible/facts/host.ts';
import { touchesOfUnit } from '../../ansible/facts/service.ts';
import { argumentsOf, choice } from '../../ansible/steps/arguments.ts';
import { run } from '../../ansible/steps/run-action.ts';
import { orElse } from '../../core/or-else.ts';
import { lines, sh } from '../../core/shell.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { ask, askControl, askStable, type ControlFact, type Fact } from '../../engine/fact.ts';
import { change, type Plan, unchanged } from '../../engine/step.ts';
import { airgapFolder, installScriptIn } from '../facts/airgap-folder.ts';
import { installScript } from '../facts/install-script.ts';
import { type NodeSettings, settingsOf } from '../inventory/settings.ts';
import { k3sStep } from '../node-view/k3s-step.ts';
import { officialInstallUrl } from '../rules/paths.ts';
import { cloudRoutesRemain } from './error-codes.ts';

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
  /** The installed unit of k3s refuses to start beside nm-cloud-setup. */
  readonly isCheckedByUnit?: boolean;
}

/** Source: systemctl and fleet's record. */
const cloudNetwork: Fact<CloudNetwork> = {
  key: 'service:nm-cloud-setup',
  // A file test is faster than systemctl if there is no such unit.
  sh: sh`if [ -d /run/systemd/system ]; then for u in ${[...units]}; do
  [ -e "/usr/lib/systemd/system/$u" ] || [ -e "/lib/systemd/system/$u" ] || [ -e "/etc/systemd/system/$u" ] || continue
  if [ "$(systemctl is-enabled "$u" 2>/dev/null)" = enabled ] || systemctl is-active -q "$u"; then
    echo "busy $u"
    if systemctl cat k3s.service k3s-agent.service 2>/dev/null | grep -q '^ExecStartPre=.*nm-cloud-setup'; then echo checked; fi
  fi
done; fi
[ ! -e ${recordPath} ] || sed 's/^/disabled /' ${recordPath} 2>/dev/null; true`,
  parse: ({ stdout }) => ({
    busy: [...stdout.matchAll(/^busy (\S+)$/gm)].map(([, unit = '']) => unit),
    disabled: [...stdout.matchAll(/^disabled (\S+)$/gm)].map(([, unit = '']) => unit),
    isCheckedByUnit: /^checked$/m.test(stdout),
  }),
};

/**
 * Whether the install script may write a unit that refuses to start beside nm-cloud-setup, as scripts before September 2025 do. A
 * mirror's script counts as one of these: only a run that installs k3s downloads it.
 */
function scriptChecks(settings: NodeSettings): ControlFact<boolean> {
  const { k3sInstallScript, k3sInstallUrl, airgapDir } = settings;
  // The step also prepares hosts that are in no cluster yet, and have no version.
  const k3sVersion = orElse(() => settings.k3sVersion, '');
  const read = async (): Promise<boolean> => {
    const from =
      k3sInstallScript ??
      (airgapDir === undefined
        ? k3sInstallUrl
        : installScriptIn(await airgapFolder(airgapDir).read(), k3sVersion)?.path);
    if (from === undefined || /^https?:/.test(from)) return from !== officialInstallUrl;
    return (await installScript({ from }).read()).includes('nm-cloud-setup');
  };
  return {
    key: `k3s:script-checks-cloud-setup:${[k3sInstallScript, k3sInstallUrl, airgapDir, k3sVersion]}`,
    lasts: 'until-local-action',
    // The step k3s_install reports a script that cannot be used.
    read: () => read().catch(() => true),
  };
}

/** NetworkManager 1.32.12 has the fix, which RHEL got with 8.6. CentOS 8 does not name its minor version. */
function breaksPodRoutes({ os }: HostFacts): boolean {
  const [major = 0, minor = 0] = os.version.split('.').map(Number);
  const isRhel = [os.id, ...os.like].some((name) => name === 'rhel' || name === 'ol');
  return isRhel && major === 8 && minor < 6;
}

interface Observed {
  readonly network: CloudNetwork;
  /** Only for `stopped`. */
  readonly facts?: HostFacts;
  readonly isCheckedByScript?: boolean;
}

/**
 * nm-cloud-setup configures the secondary addresses of a cloud's machines, so it stays on unless k3s cannot work beside it.
 * @see https://docs.k3s.io/installation/requirements#operating-systems
 * @see https://github.com/k3s-io/k3s/issues/12888
 */
export const k3sCloudNetworkStep = k3sStep<typeof args, Observed>({
  name: 'k3s_cloud_network',
  nodeEffect: 'live',
  summary:
    'nm-cloud-setup is stopped and disabled where it harms k3s: on RHEL before 8.6, and with an install script or unit of k3s that checks for it.',
  does: ({ state }) => (state === 'restored' ? 'enable nm-cloud-setup' : 'disable nm-cloud-setup'),
  args,
  examples: ['- k3s_cloud_network:\n', '- k3s_cloud_network: state=restored\n'],
  alters: ['network'],
  look: (args, host) => ({
    network: ask(cloudNetwork),
    ...(args.state === 'restored'
      ? {}
      : { facts: askStable(hostFacts), isCheckedByScript: askControl(scriptChecks(settingsOf(host))) }),
  }),
  plan({ network, facts, isCheckedByScript }, args): Plan<Observed> {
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
            dangerSubject('cloud-network-units', ...disabled),
          ),
        ],
        { touches: disabled.flatMap((unit) => touchesOfUnit(unit)) },
      );
    }
    if (busy.length === 0) return unchanged('nm-cloud-setup is not running');
    const breaksRoutes = facts !== undefined && breaksPodRoutes(facts);
    if (!breaksRoutes && isCheckedByScript !== true && network.isCheckedByUnit !== true)
      return unchanged('this nm-cloud-setup does not disturb k3s');
    const all = [...new Set([...disabled, ...busy])];
    return change(
      `${busy.join(', ')} ${breaksRoutes ? 'would cut the host off from its pods' : 'may keep the unit of k3s from starting'}`,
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
        warning: breaksRoutes ? cloudRoutesRemain() : undefined,
      },
    );
  },
});
