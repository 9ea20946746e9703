import { noContent, noFile, touchesOfPath } from '../../ansible/facts/file.ts';
import { type SysctlSetting, sysctlSettings } from '../../ansible/facts/sysctl-files.ts';
import { argumentsOf, choice } from '../../ansible/steps/arguments.ts';
import { ChangeParts } from '../../ansible/steps/change-parts.ts';
import { type FileTarget, fileTargetQueries, planFileWrite } from '../../ansible/steps/file-write.ts';
import { run } from '../../ansible/steps/run-action.ts';
import { sh } from '../../core/shell.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { ask } from '../../engine/fact.ts';
import { type Plan, unchanged } from '../../engine/step.ts';
import { needsIpv6 } from '../network/cluster-networks.ts';
import { k3sStep } from '../node-view/k3s-step.ts';
import { type Ipv6Forwarding, ipv6Forwarding } from './facts/ipv6-forwarding.ts';

const args = argumentsOf([], {
  state: choice(
    ['present', 'absent'],
    "present (the default): enables forwarding if the cluster needs it; absent: fleet's file is removed, and the kernel keeps its values until the next boot.",
  ),
});

interface Observed extends FileTarget {
  readonly kernel: Ipv6Forwarding;
  /** The sysctl files that set forwarding. */
  readonly settings: readonly SysctlSetting[];
}

/** The name sorts after other sysctl files, which may set `accept_ra=1`. */
export const forwardingFile = '/etc/sysctl.d/zz-fleet-k3s-ipv6-forwarding.conf';

/** Older fleet versions switched forwarding on here, for every cluster. */
const formerFile = '/etc/sysctl.d/90-fleet-k3s.conf';

const enableForwarding = 'enable IPv6 forwarding';
const removeSettings = 'remove the IPv6 forwarding settings';

/**
 * A host that forwards IPv6 drops the default route that it has from router advertisements and ignores further ones, except on interfaces
 * with `accept_ra=2`. k3s switches forwarding on by itself if the cluster has IPv6 networks.
 * Source: `kernelSysctls` in pkg/agent/syssetup of k3s.
 */
export const k3sIpv6ForwardingStep = k3sStep<typeof args, Observed>({
  name: 'k3s_ipv6_forwarding',
  nodeEffect: 'live',
  summary:
    'The host forwards IPv6 if the cluster has IPv6 networks, now and after a reboot. Interfaces that accepted router advertisements still do.',
  does: ({ state }) => (state === 'absent' ? removeSettings : enableForwarding),
  args,
  examples: ['- k3s_ipv6_forwarding:\n'],
  look: () => ({
    kernel: ask(ipv6Forwarding),
    settings: ask(sysctlSettings('net.ipv6.conf.all.forwarding')),
    ...fileTargetQueries(forwardingFile),
  }),
  plan(observed, args, host): Plan<Observed> {
    const { kernel } = observed;
    const isNeeded =
      args.state !== 'absent' && kernel.isOn !== undefined && (needsIpv6(host) || kernel.isIpv6Only);
    const listed = interfacesIn(observed.content.text ?? '');
    const isByFleet = isSwitchedOnByFleet(observed.settings);
    // On a host that the administrator configured as a router, `accept_ra=1` means that advertisements are ignored.
    const affected = kernel.interfaces
      .filter(({ acceptRa }) => acceptRa === 1)
      .filter(({ name, forwards }) => (forwards ? isByFleet || listed.includes(name) : isNeeded))
      .map(({ name }) => name);
    const parts = new ChangeParts<Observed>();
    const does: string[] = [];
    if (isNeeded) {
      const ignoring = kernel.interfaces.filter(({ acceptRa }) => acceptRa === 0).map(({ name }) => name);
      const accepting = [...new Set([...listed, ...affected])].filter((name) => !ignoring.includes(name));
      const content = contentFor(accepting.sort());
      const write = planFileWrite(observed, { path: forwardingFile, content, owner: 'root', group: 'root' });
      parts.join(write);
      if (write.verdict === 'change')
        does.push(
          observed.file.self === undefined
            ? `${enableForwarding} at boot`
            : 'update the IPv6 forwarding settings',
        );
    }
    if (affected.length > 0) {
      const script = sh`for name in ${affected}; do echo 2 > "/proc/sys/net/ipv6/conf/$name/accept_ra" || exit 1; done`;
      parts.add(
        `${affected.join(', ')} would ignore router advertisements while the host forwards IPv6`,
        run(`set accept_ra to 2 for ${affected.join(', ')}`, script, dangerSubject('accept-ra', ...affected)),
      );
      does.push('allow IPv6 router advertisements');
    }
    const switchesOn = isNeeded && kernel.isOn === false;
    if (switchesOn) {
      const script = sh`echo 1 > /proc/sys/net/ipv6/conf/all/forwarding`;
      parts.add('IPv6 is not forwarded', run('set net.ipv6.conf.all.forwarding to 1', script));
    }
    if (!isNeeded && observed.file.self !== undefined) {
      parts.add('IPv6 need not be forwarded', { kind: 'remove', path: forwardingFile, danger: 'none' });
      parts.after = { file: noFile, content: noContent };
      does.push(removeSettings);
    }
    const interfaces = kernel.interfaces.map((one) =>
      affected.includes(one.name) ? { ...one, acceptRa: 2 } : one,
    );
    return parts.plan(unchanged(isNeeded ? 'IPv6 is forwarded' : 'IPv6 need not be forwarded'), {
      does: switchesOn ? undefined : does,
      after: { ...parts.after, kernel: { ...kernel, isOn: isNeeded || kernel.isOn, interfaces } },
      touches: touchesOfPath(forwardingFile),
    });
  },
});

function isSwitchedOnByFleet(settings: readonly SysctlSetting[]): boolean {
  const paths = settings.filter(({ value }) => value === '1').map(({ path }) => path);
  return paths.length > 0 && paths.every((path) => path === forwardingFile || path === formerFile);
}

/** With slashes, because the name of a VLAN has a dot. */
function contentFor(interfaces: readonly string[]): string {
  return [
    '# Written by fleet: the cluster has IPv6 networks. With accept_ra=2 a host that forwards still accepts router advertisements.',
    ...interfaces.map((name) => `net/ipv6/conf/${name}/accept_ra=2`),
    'net.ipv6.conf.all.forwarding=1\n',
  ].join('\n');
}

function interfacesIn(content: string): readonly string[] {
  return [...content.matchAll(/^net\/ipv6\/conf\/(.+)\/accept_ra=2$/gm)].map(([, name = '']) => name);
}
