import { afterAll, beforeAll, expect, test } from 'vitest';
import { clusterNodes, type Lab, on, startLab } from './lab.ts';

/** A cluster with IPv6 networks on a machine that has IPv6 switched off for new interfaces. */

let lab: Lab;
const switches = '/proc/sys/net/ipv6/conf';

beforeAll(async () => {
  lab = await startLab({
    servers: 1,
    vars: { cluster_cidr: '10.42.0.0/16,fd42::/48', service_cidr: '10.43.0.0/16,fd43::/112' },
  });
  await on(
    lab,
    'server-1',
    `echo 1 > ${switches}/default/disable_ipv6; echo 0 > ${switches}/eth0/disable_ipv6
ip -6 addr add fd12::2/64 dev eth0 nodad
echo net.ipv6.conf.default.disable_ipv6=1 > /etc/sysctl.d/99-no-ipv6.conf`,
  );
});

afterAll(async () => {
  await lab?.stop();
});

test('fleet up switches it on, also for the next boot', async () => {
  const check = await lab.cli.run(['check', '--output', 'json'], { expect: 0 });
  expect(check.stdout).toContain('fleet up will fix this: it switches IPv6 on');
  expect(check.stdout).toContain('it has no route to the service network fd43::/112');
  await lab.cli.up();
  expect(await clusterNodes(lab.cli)).toMatchObject({ 'server-1': { ready: true } });
  await lab.cli.plan({ expect: 0 });
  await lab.nodes.restart(lab.nodes.node('server-1'));
  expect(await on(lab, 'server-1', `cat ${switches}/default/disable_ipv6`)).toBe('0');
  // Only IPv4 has a default route.
  expect(
    await on(
      lab,
      'server-1',
      'timeout 60 sh -c "until ip -6 route | grep -q fd43; do sleep 0.1; done"; ip -6 route get fd43::1',
    ),
  ).toContain('kube-fleet0');
  expect(await on(lab, 'server-1', 'ip route get 10.43.0.1')).toContain('eth0');
});
