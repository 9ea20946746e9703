import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type FakeFleet, startNodes } from '../fleet/nodes.ts';
import { startReleaseServer } from '../fleet/release-server.ts';
import { type ArmArchitecture, piDisk } from '../fleet/virtual-disk.ts';
import { startVirtualNode, type VirtualNode } from '../fleet/virtual-node.ts';
import { crossCompiledStandIn } from '../fleet/virtual-releases.ts';
import { type Ended, endedAs, FleetCli, ofKind } from './fleet-cli.ts';

/**
 * A Raspberry Pi in QEMU as the server, and an amd64 container as its agent, with the stand-in for k3s. Each test continues from the one
 * before. FLEET_TEST_PI names the architectures of userland and kernel: `armhf/armhf`, or `armhf/arm64` as on a Pi 4 with a 32-bit system.
 */

const [userland = 'arm64', kernel = userland] = (process.env.FLEET_TEST_PI?.split('/') ??
  []) as ArmArchitecture[];
const k3sArch = kernel === 'arm64' ? 'arm64' : 'arm';
const [first, patch] = ['v1.33.9+k3s1', 'v1.33.10+k3s1'] as const;
const cmdline = '/boot/firmware/cmdline.txt';
const options = 'cgroup_enable=cpuset cgroup_memory=1 cgroup_enable=memory';

let containers: FakeFleet;
let pi: VirtualNode;
let cli: FleetCli;
let bundle: string;

const fleet = (args: readonly string[], code = 0): Promise<Ended> =>
  cli.run([...args, '--output', 'json'], { env: { FLEET_TIMEOUT_FACTOR: '10' }, expect: code });
const changedBy = async (...args: readonly string[]): Promise<string[]> =>
  endedAs((await fleet(args)).events, 'changed');
const hasMemoryCgroup = async (): Promise<boolean> =>
  (await pi.run('cat /sys/fs/cgroup/cgroup.controllers')).includes('memory');
const withAgent = (vars: Record<string, unknown>): Promise<void> =>
  pi.writeInventory(
    { allow_reboot: true, ...vars },
    {
      'agent-1': {
        ansible_host: containers.node('agent-1').address,
        ansible_ssh_private_key_file: containers.key,
        ansible_ssh_common_args: `-o UserKnownHostsFile=${containers.knownHostsFile} -o StrictHostKeyChecking=yes`,
      },
    },
  );
const nodes = async (): Promise<string[]> =>
  (
    await pi.run(
      `k3s kubectl get nodes -o jsonpath='{range .items[*]}{.metadata.name} {.status.nodeInfo.architecture} {.status.nodeInfo.kubeletVersion} {.status.conditions[?(@.type=="Ready")].status}{"\\n"}{end}'`,
    )
  ).split('\n');

beforeAll(async () => {
  const [disk, artifacts] = await Promise.all([
    piDisk(userland, kernel),
    crossCompiledStandIn([first, patch]),
  ]);
  containers = await startNodes({ servers: 0, agents: 1 });
  bundle = path.join(containers.directory, 'bundle');
  pi = await startVirtualNode({
    disk,
    beside: containers,
    vars: {
      airgap_dir: bundle,
      k3s_version: first,
      hostname: '{{ inventory_hostname }}',
      hosts_entries: true,
    },
  });
  cli = await FleetCli.make(pi.directory, pi.inventoryPath);
  await using releases = await startReleaseServer({ artifacts, https: true });
  await cli.run(
    ['airgap', 'pull', '--out', bundle, '--version', `${first},${patch}`, '--arch', `amd64,${k3sArch}`]
      .concat(['--artifact-url', `${releases.releasesUrl}/download`, '--ca-file', releases.caFile ?? ''])
      .concat(['--install-script', releases.installScriptUrl]),
    { inventory: null, expect: 0 },
  );
});
afterAll(async () => {
  await pi?.stop();
  await containers?.stop();
});

test('without allow_reboot, the missing memory cgroup is named with the line for cmdline.txt', async () => {
  const state = await pi.run('uname -m; getconf LONG_BIT; stat -f -c %T /boot/firmware');
  expect(state.split('\n')).toEqual([
    kernel === 'arm64' ? 'aarch64' : 'armv7l',
    userland === 'arm64' ? '64' : '32',
    'msdos',
  ]);
  expect(await hasMemoryCgroup()).toBe(false);
  expect((await fleet(['facts'])).stdout).toMatch(new RegExp(`userspace_bits": ?"${state.split('\n')[1]}"`));
  const line = await pi.run(`cat ${cmdline}`);
  const { stdout, events } = await fleet(['up', '--yes'], 1);
  expect(stdout).toContain('no cgroup controller memory (Raspberry Pi 4 Model B Rev 1.4)');
  expect(stdout).toContain(`${cmdline} to this one and reboot: ${line} ${options}`);
  expect(endedAs(events, 'changed')).toEqual([]);
});

test('up saves cmdline.txt, edits it, reboots and installs k3s; a second run changes nothing', async () => {
  const [line, boot] = [await pi.run(`cat ${cmdline}`), await pi.bootId()];
  await pi.writeInventory({ allow_reboot: true });
  await fleet(['up', '--yes']);
  expect(await pi.bootId()).not.toBe(boot);
  expect(await hasMemoryCgroup()).toBe(true);
  expect(await pi.run(`cat ${cmdline}`)).toBe(`${line} ${options}`);
  expect(await pi.run(`cat ${cmdline}.*~`)).toBe(line);
  expect(await nodes()).toEqual([`server-1 ${k3sArch} ${first} True`]);
  expect(await changedBy('up', '--yes')).toEqual([]);
});

test('an amd64 agent joins from the same bundle, and both are upgraded with their own binary and images', async () => {
  await withAgent({});
  await fleet(['up', '--yes']);
  await withAgent({ k3s_version: patch });
  await fleet(['up', '--yes']);
  expect(await nodes()).toEqual([`agent-1 amd64 ${patch} True`, `server-1 ${k3sArch} ${patch} True`]);
  const images = 'ls /var/lib/rancher/k3s/agent/images';
  expect(await pi.run(images)).toBe(`k3s-airgap-images-${k3sArch}.tar.zst`);
  expect((await containers.exec(containers.node('agent-1'), images)).stdout).toBe(
    'k3s-airgap-images-amd64.tar.zst\n',
  );
  expect(await changedBy('up', '--yes')).toEqual([]);
  await fleet(['check']);
  await fleet(['status']);
});

test.each(['defaults', 'uid=1000,gid=1000'])(
  'steps write to FAT that is mounted with %s',
  async (mountOptions) => {
    await pi.run(`set -e; umount /boot/firmware; mount -o ${mountOptions} /dev/vda1 /boot/firmware; cd /boot/firmware
rm -rf made config.txt.*~; echo '[all]' > config.txt; mkdir made; echo old > made/copied`);
    await writeFile(path.join(cli.folder, 'large'), Buffer.alloc(2_000_000, 'overlay '));
    await writeFile(
      path.join(cli.folder, 'boot.yml'),
      `- hosts: server
  become: true
  gather_facts: false
  tasks:
    - lineinfile: { path: /boot/firmware/config.txt, line: gpu_mem=16, mode: '0644', backup: true }
    - copy: { content: new, dest: /boot/firmware/made/new, mode: '0644' }
    - copy: { src: large, dest: /boot/firmware/made/large, mode: '0644' }
    - copy: { src: /etc/hostname, remote_src: true, dest: /boot/firmware/made/copied, backup: true }
    - file: { path: /boot/firmware/made/below, state: directory, mode: '0700' }
    - file: { path: /boot/firmware/made, state: directory, mode: '0750', recurse: true }
`,
    );
    expect(await changedBy('play', 'boot.yml')).toHaveLength(5);
    expect(await changedBy('play', 'boot.yml')).toEqual([]);
    const files = await pi.run(
      'cd /boot/firmware; cat config.txt.*~ made/copied.*~; ls -A made | grep -v ^copied.',
    );
    expect(files.split('\n')).toEqual(['[all]', 'old', 'below', 'copied', 'large', 'new']);
  },
);

test('a backup for which FAT has no room stops the write', async () => {
  await pi.run(`cd /boot/firmware; seq 20000 > made/list
fallocate -l $(($(df -B1 --output=avail . | tail -n 1) - 16384)) made/filler`);
  const copy = ['-m', 'copy', '-a', 'content=new dest=/boot/firmware/made/list backup=true'];
  const { events } = await fleet(['run', 'server', '--become', ...copy], 1);
  expect(JSON.stringify(ofKind(events, 'host-failed'))).toContain('No space left on device');
  expect(await pi.run('cd /boot/firmware/made; rm filler; wc -l list*')).toBe('20000 list');
});

test('reset removes k3s, and keeps the memory cgroup', async () => {
  await fleet(['reset', '--yes', '--confirm', 'k3s-ansible']);
  expect(await pi.run("find /etc /usr/local /var/lib -name '*fleet*' -o -name '*k3s*'")).toBe('');
  expect(await pi.run(`cat ${cmdline}`)).toContain(options);
});
