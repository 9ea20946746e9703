import { afterAll, beforeAll, expect, test } from 'vitest';
import { endedAs } from './fleet-cli.ts';
import {
  enableFirewall,
  openedPorts,
  reachedPorts,
  startVirtualLab,
  type VirtualLab,
  withoutAddons,
} from './virtual-lab.ts';

/** What containers cannot show, on one machine with a kernel of its own. Each test continues from the one before. */

let lab: VirtualLab;
const swapAreas = async () =>
  (await lab.node.run('awk \'NR > 1 { print $1, ($5 < 0 ? "default" : $5) }\' /proc/swaps'))
    .split('\n')
    .filter(Boolean)
    .sort();

const allSwap = ['/by\\040hand 7', '/dev/vdb default', '/dev/zram0 100', '/own 5'];

beforeAll(async () => {
  lab = await startVirtualLab({
    vars: {
      manage_firewall: true,
      timezone: 'Asia/Kathmandu',
      time_sync: true,
      server_config_yaml: `protect-kernel-defaults: true\n${withoutAddons}`,
    },
  });
  // Beside the disk in fstab and zram: a unit of the administrator, and a file that nothing configures.
  await lab.node.run(`set -e
for file in /own '/by hand'; do (umask 077; dd if=/dev/zero of="$file" bs=1M count=8); mkswap "$file"; done
printf '[Swap]\\nWhat=/own\\nPriority=5\\n[Install]\\nWantedBy=multi-user.target\\n' > /etc/systemd/system/own.swap
systemctl enable --now own.swap
swapon -p 7 '/by hand'
${enableFirewall.nftables}`);
});
afterAll(() => lab?.node.stop());

async function expectPrepared(): Promise<void> {
  const state = await lab.node.run(`cd /proc/sys
echo $(grep -o -E '^(overlay|br_netfilter|nf_conntrack) ' /proc/modules | sort)
echo $(cat net/ipv4/ip_forward net/bridge/bridge-nf-call-iptables vm/overcommit_memory kernel/panic)
date +%z
echo $(systemctl is-active systemd-timesyncd k3s)`);
  expect(state.split('\n')).toEqual([
    'br_netfilter nf_conntrack overlay',
    '1 1 1 10',
    '+0545',
    'active active',
  ]);
  expect(await swapAreas()).toEqual([]);
  expect(await reachedPorts(lab.node)).toEqual(openedPorts);
}

test('the node has cgroup v2, AppArmor, a leased address and swap, and lacks what k3s needs', async () => {
  const state = await lab.node.run(`stat -f -c %T /sys/fs/cgroup; aa-enabled
ip -4 -o address show scope global | grep -o dynamic
echo $(grep -c '^br_netfilter ' /proc/modules) $(cat /proc/sys/net/ipv4/ip_forward)`);
  expect(state.split('\n')).toEqual(['cgroup2fs', 'Yes', 'dynamic', '0 0']);
  expect(await swapAreas()).toEqual(allSwap);
});

test('up switches swap off, loads modules, sets kernel parameters and the clock, and opens the firewall', async () => {
  await lab.fleet('up', '--yes');
  await expectPrepared();
});

test('after a system upgrade with its reboot all is as before', async () => {
  const boot = await lab.node.bootId();
  await lab.fleet('play', 'system-upgrade.yml');
  expect(await lab.node.bootId()).not.toBe(boot);
  expect(await lab.node.run('dpkg-query -W upgradable')).toBe('upgradable\t2');
  await expectPrepared();
});

test('swap: limited switches on again all swap that fleet switched off, and lets pods use it', async () => {
  await lab.node.run("swapon -p 7 '/by hand'");
  await lab.fleet('run', 'all', '--become', '-m', 'swap', '-a', 'state=off');
  expect(await swapAreas()).toEqual([]);
  await lab.node.writeInventory({ swap: 'limited' });
  const { events } = await lab.fleet('up', '--yes');
  expect(await swapAreas()).toEqual(allSwap);
  expect(await lab.node.run('cat /etc/rancher/k3s/fleet-kubelet.yaml')).toContain(
    'swapBehavior: LimitedSwap',
  );
  expect(endedAs(events, 'changed').join('\n')).not.toMatch(/Kernel|Forwarding|Clock|Time zone|Firewall/);
});

test('reset keeps the swap, closes the firewall, and leaves nothing for the next boot', async () => {
  await lab.fleet('reset', '--yes', '--confirm', 'k3s-ansible');
  expect(await swapAreas()).toEqual(allSwap);
  // A run that wakes up learns from this file that another has acted meanwhile.
  expect(
    await lab.node.run(
      "find /etc /run /var/lib -path '*fleet*' -o -name '*k3s*'; nft list ruleset | grep fleet || true",
    ),
  ).toBe('/run/fleet\n/run/fleet/last-owner');
});
