import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { raw } from '../../../src/core/shell.ts';
import { flannel } from '../../../src/k3s/node/facts/flannel.ts';
import { k3sFlannelLeftoversStep } from '../../../src/k3s/node/flannel-leftovers.ts';
import { actionsIn, decided, nodesOf, scriptsIn } from '../rules/inventory-of.ts';
import { noConfigFiles, plainInstallation, running } from '../rules/seen-of.ts';
import { MovedRoot } from './moved-root.ts';

const dataFolder = '/var/lib/rancher/k3s';
const restarted = { ...running, started: { at: Date.now() / 1000 + 3600, bootId: 'b' } };
const record = { format: 1, settings: {} };

/** A node with the interface of vxlan, a route of host-gw, a route of the user, and a pod from before. */
function nodeWith(type: string): MovedRoot {
  return new MovedRoot({
    [`${dataFolder}/agent/etc/flannel/net-conf.json`]: `{\n\t"Backend": {\n\t"Type": "${type}"\n}\n}\n`,
    '/run/flannel/subnet.env':
      'FLANNEL_NETWORK=10.42.0.0/16\nFLANNEL_SUBNET=10.42.0.1/24\nFLANNEL_MTU=1420\n',
    '/sys/class/net/flannel.1/mtu': '1450\n',
    '/sys/class/net/cni0/brif/veth1/state': '',
    '/sys/class/net/veth1/mtu': '1450\n',
    '/bin/ip': `case $* in
  '-4 route show root 10.42.0.0/16') printf '%s\\n' '10.42.0.0/16 dev flannel-wg' '10.42.0.0/24 dev cni0' '10.42.1.0/24 via 10.0.0.2 dev eth0' '10.42.128.0/17 via 10.0.0.9' ;;
  '-o link show veth1') echo '5: veth1@if2: <UP> mtu 1450 master cni0 link/ether 00:00 link-netns cni-1' ;;
  *) echo "$*" >> /run/calls ;;
esac`,
  });
}

async function planned(node: MovedRoot, more: object = {}, host = 's1') {
  const observed = {
    ...noConfigFiles,
    there: plainInstallation,
    service: { ...running, started: { at: 1, bootId: 'b' } },
    record,
    flannel: node.ask(flannel(dataFolder)),
    ...more,
  };
  return decided(k3sFlannelLeftoversStep, observed, (await nodesOf({ agents: ['a1'] }))(host));
}

describe('what an earlier flannel backend has left', () => {
  const mtu = ['-n cni-1 link set eth0 mtu 1420', 'link set veth1 mtu 1420'];

  it.each([
    ['wireguard', ['link delete flannel.1', 'route delete 10.42.1.0/24', ...mtu]],
    ['host-gw', ['link delete flannel.1', ...mtu]],
    ['vxlan', mtu],
  ])('is removed under %s', async (type, calls) => {
    const node = nodeWith(type);
    node.run(raw(scriptsIn(await planned(node))));
    expect(readFileSync(node.path('/run/calls'), 'utf8').trim().split('\n')).toEqual(calls);
  });

  it('is removed only once the new flannel runs', async () => {
    expect(actionsIn(await planned(nodeWith('host-gw'), { service: restarted }))[0]).toContain(
      'flannel to start',
    );
  });

  it('does not include an MTU without a recorded change, or the files of a flannel that k3s does not configure', async () => {
    const there = { ...plainInstallation, args: ['server', '--flannel-conf=/etc/mine.json'] };
    const plans = [
      await planned(nodeWith('vxlan'), { record: undefined }),
      await planned(nodeWith('host-gw'), { there }),
      await planned(nodeWith('host-gw'), { service: restarted }, 'a1'),
    ];
    expect(plans.map(({ verdict }) => verdict)).toEqual(['unchanged', 'unchanged', 'unchanged']);
  });
});
