import { afterAll, beforeAll, expect, test } from 'vitest';
import { snapshotDifferences } from '../fleet/filesystem-snapshot.ts';
import { variant } from '../fleet/variants.ts';
import { endedAs, ofKind } from './fleet-cli.ts';
import { type Lab, on, startLab, untilListening } from './lab.ts';

/** A host that has other work: a default route from router advertisements, a listener, rules for sudo, and a disk with files. */

const confirmed = ['--yes', '--confirm', 'k3s-ansible', '--output', 'json'];
const ipv6 = '/proc/sys/net/ipv6/conf';

/**
 * A router in a network namespace of its own, on a VLAN-like name. It must forward: otherwise it answers the first packet with a neighbor
 * advertisement that says "no router", and the host drops the route. RFC 4861, 7.2.5.
 */
const plugIn = `ip netns add router; ip link add lan0.7 type veth peer name up0 netns router
echo 0 > ${ipv6}/lan0.7/disable_ipv6; echo 0 > ${ipv6}/lan0.7/accept_dad
ip netns exec router sh -c 'echo 0 > ${ipv6}/up0/disable_ipv6; echo 0 > ${ipv6}/up0/accept_dad; echo 1 > ${ipv6}/all/forwarding'
ip link set lan0.7 up; ip -n router link set up0 up`;

/** Sends advertisements with a lifetime of 30 minutes until the host has the route. RFC 4861, 4.2. */
const advertise = `for try in $(seq 50); do
  ip netns exec router perl -MSocket=:all -e 'socket(S, AF_INET6, SOCK_RAW, 58); setsockopt(S, 41, 18, 255); setsockopt(S, 41, 17, $ARGV[0] + 0);
    send(S, pack("CCnCCnNN", 134, 0, 0, 64, 0, 1800, 0, 0), 0, pack_sockaddr_in6(0, inet_pton(AF_INET6, "ff02::1")))' "$(ip netns exec router cat /sys/class/net/up0/ifindex)"
  if ip -6 route | grep -q 'proto ra'; then exit 0; fi; sleep 0.1
done; exit 1`;

const routes = `{ ip route; ip -6 route; } | sed 's/ expires [0-9]*sec//' | grep -v 'cni0\\|flannel'`;

let lab: Lab;
const host = (script: string): Promise<string> => on(lab, 'server-1', script);

beforeAll(async () => {
  lab = await startLab({ servers: 1, family: 'rocky', vars: { k3s_server_location: '/mnt/data' } });
  await host(`set -e; ${plugIn}
echo 'Defaults secure_path = /opt/site/bin:/sbin:/bin:/usr/sbin:/usr/bin' > /etc/sudoers.d/50-site
mkdir -p /srv/disk/photos /srv/rancher /srv/kubelet /mnt/data /var/lib/rancher; echo precious > /srv/disk/photos/a.jpg
mount --bind /srv/disk /mnt/data; mount --bind /srv/rancher /var/lib/rancher; ln -s /srv/kubelet /var/lib/kubelet
systemd-run --quiet systemd-socket-activate -l 8080 /bin/true; ${untilListening(8080)}`);
  await host(advertise);
});

afterAll(async () => {
  await lab?.stop();
});

async function stateOfHost() {
  return {
    routes: await host(routes),
    listeners: await host('ss -Htuln | sort'),
    sudo: await host('sudo -l -U debian'),
    rules: await host('iptables -S; ip -o link | cut -d" " -f2'),
    files: await lab.nodes.snapshotFilesystem(lab.nodes.node('server-1')),
  };
}

test('it keeps its routes and its path for sudo during up, and is as before after a reset', async () => {
  const { files, ...before } = await stateOfHost();
  await lab.cli.up();
  expect(await host(routes)).toBe(before.routes);
  expect(await host(`cat ${ipv6}/all/forwarding`)).toBe('0');
  expect(await host('sudo printenv PATH')).toBe('/opt/site/bin:/sbin:/bin:/usr/sbin:/usr/bin:/usr/local/bin');
  await host(`mkdir -p /mnt/data/storage/pvc-1_shop_data; ip link add cilium_host type veth peer name cilium_net
iptables -N CILIUM_INPUT; iptables -A INPUT -j CILIUM_INPUT`);

  const reset = await lab.cli.run(['reset', ...confirmed], { expect: 0 });
  expect(reset.stdout).toContain('delete the data of the claim shop/data');
  expect(reset.stdout).toMatch(/; keep [^;]*\/mnt\/data\/photos/);
  expect(ofKind(reset.events, 'warning')).toMatchObject([
    { code: 'LEFT_BEHIND', message: expect.stringContaining('/mnt/data/photos') },
  ]);
  const { files: filesAfter, ...after } = await stateOfHost();
  expect(after).toEqual(before);
  expect(
    snapshotDifferences(files, filesAfter).filter(
      (line) => !/\(mtime [^,]+\)$|^~ \/var\/lib\/rpm\//.test(line),
    ),
  ).toEqual([]);
  expect(await host('find /srv -mindepth 2')).toBe('/srv/disk/photos\n/srv/disk/photos/a.jpg');
  expect(endedAs((await lab.cli.run(['reset', ...confirmed], { expect: 0 })).events, 'changed')).toEqual([]);
});

test('with IPv6 networks it forwards and keeps the route, also after a boot', variant, async () => {
  await host(`echo 0 > ${ipv6}/eth0/disable_ipv6; ip -6 addr add fd12::2/64 dev eth0 nodad`);
  await lab.nodes.writeInventory({
    cluster_cidr: '10.42.0.0/16,fd42::/48',
    service_cidr: '10.43.0.0/16,fd43::/112',
  });
  await lab.cli.up();
  expect(await host(`cat ${ipv6}/all/forwarding; ip -6 route`)).toMatch(
    /^1\n.*default via \S+ dev lan0\.7 proto ra/s,
  );
  await lab.cli.plan({ expect: 0 });
  await lab.nodes.restart(lab.nodes.node('server-1'));
  // What udev does for a new interface.
  await host(`set -e; ${plugIn}; /lib/systemd/systemd-sysctl --prefix=/net/ipv6/conf/lan0.7`);
  expect(await host(`cat ${ipv6}/lan0.7/forwarding`)).toBe('1');
  await host(advertise);
});
