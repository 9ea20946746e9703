import { execFileSync } from 'node:child_process';
import { expect, onTestFinished, test } from 'vitest';
import { realReleases } from '../fleet/k3s-artifacts.ts';
import { provideProgram } from '../fleet/machine.ts';
import { companyHost, startDockerHost } from './docker-host.ts';

const kubectl = '/opt/k3s-stand-in/kubectl --context fleet-try';

/** Docker's volumes on btrfs on a device-mapper device, as with Fedora's encrypted disks. */
const btrfsScript = `truncate -s 12G /var/btrfs.img; loop=$(losetup --find --show /var/btrfs.img)
LD_LIBRARY_PATH=/mnt/shared /mnt/shared/dmsetup --noudevsync --noudevrules create data --table "0 $(blockdev --getsz $loop) linear $loop 0"
udevadm settle; ln -s ../dm-0 /dev/mapper/data; mkfs.btrfs -q /dev/mapper/data
mkdir -p /var/lib/docker/volumes; mount /dev/mapper/data /var/lib/docker/volumes`;

/** This machine's dmsetup with its library: the virtual node has none. */
async function dmsetupFiles(): Promise<readonly string[]> {
  await provideProgram('dmsetup', 'dmsetup', 'the test puts btrfs on a device-mapper device');
  const script = `program=$(command -v dmsetup); echo "$program"; ldd "$program" | awk '/libdevmapper/ { print $3 }'`;
  return execFileSync('sh', ['-c', script], { encoding: 'utf8' }).trim().split('\n');
}

test.skipIf(realReleases() === undefined)(
  "a real k3s runs a pod that resolves the host's names, on btrfs and cgroup v2, and leaves the kernel parameters alone",
  async () => {
    const host = await startDockerHost({ files: await dmsetupFiles(), beforeDocker: btrfsScript });
    onTestFinished(() => host.stop());
    await host.node.run('[ ! -d /sys/module/br_netfilter ] || rmmod br_netfilter');
    const { code, stdout, stderr } = await host.fleet(`try ${host.source}`);
    expect(code, `${stdout}${stderr}`).toBe(0);

    const asUser = (script: string): Promise<string> => host.node.run(script, 'debian');
    const waiting = { timeout: 900_000, interval: 20_000 };
    const busybox = `${kubectl} get nodes -o jsonpath='{..images[*].names[*]}' | tr ' ' '\\n' | grep -m 1 busybox:`;
    await expect
      .poll(() => asUser(`${busybox} && ${kubectl} get serviceaccount default`), waiting)
      .toContain('default');
    const lookup = `until nslookup -type=a ${companyHost.name}.; do sleep 10; done`;
    await asUser(
      `${kubectl} run lookup --restart=Never --image=$(${busybox}) --command -- sh -c '${lookup}'`,
    );
    await expect
      .poll(() => asUser(`${kubectl} logs lookup`), waiting)
      .toContain(`Address: ${companyHost.address}`);

    expect(await host.changedKernelParameters()).toEqual([]);
    expect(await host.fleet('try down')).toMatchObject({ code: 0 });
    expect(await host.changedKernelParameters()).toEqual([]);
  },
  // Software emulation on a busy machine has needed more than an hour.
  3 * 3_600_000,
);
