import { freeSpace } from '../facts/preflight.ts';
import { isFresh } from './checked-host.ts';
import { defineCheck } from './define-check.ts';
import { error, warning } from './finding.ts';

const GIB = 1024 * 1024;

const memoryCheck = defineCheck({
  name: 'memory',
  seen: 'The host has less than 512 MiB of memory (an error), or a server has less than 2 GiB (a warning). The part that firmware and graphics reserve is allowed for.',
  why: 'The kernel kills k3s, or etcd becomes too slow to keep its leader.',
  fix: 'Add memory, or make the host an agent.',
  onRunningNode: 'warning',
  judge({ host, role, facts }) {
    // A machine with 2 GiB reports less, because the kernel and the graphics reserve a part.
    const memoryGiB = facts.memoryTotalKiB / GIB;
    const evidence = `it has ${memoryGiB.toFixed(1)} GiB of memory`;
    if (memoryGiB < 0.4) return [error(host, evidence, 'k3s needs at least 512 MiB.')];
    return role === 'server' && memoryGiB < 1.7
      ? [warning(host, evidence, 'A server should have 2 GiB.')]
      : [];
  },
});

const diskCheck = defineCheck({
  name: 'disk',
  seen: 'Less than 1 GiB (an error) or 10 GiB (a warning) are free in the k3s data directory.',
  why: 'Images and etcd need space, and the kubelet evicts pods when the disk is nearly full.',
  fix: 'Free some space, or set `k3s_server_location` to a directory on another disk. With SELinux, mount that disk at /var/lib/rancher instead.',
  onRunningNode: 'warning',
  queries: { freeKiB: ({ settings }) => freeSpace(settings.k3sServerLocation) },
  judge(observed) {
    const { host, facts, freeKiB } = observed;
    if (freeKiB === undefined || freeKiB >= 10 * GIB) return [];
    const evidence = `${(freeKiB / GIB).toFixed(1)} GiB are free for k3s' data`;
    if (freeKiB >= GIB)
      return [
        warning(
          host,
          evidence,
          'The kubelet evicts pods when less than a tenth is free: 10 GiB is recommended.',
        ),
      ];
    const fix = `Free up space, or ${!isFresh(observed) ? 'enlarge the file system' : facts.selinux === 'enforcing' ? 'mount another disk at the data directory' : 'set k3s_server_location to a directory on another disk'}: k3s needs at least 1 GiB, and 10 GiB is recommended.`;
    return [error(host, evidence, fix)];
  },
});

const rebootCheck = defineCheck({
  name: 'reboot',
  seen: 'A reboot is pending, or the modules of the running kernel have been removed. A warning.',
  why: 'br_netfilter and vxlan can no longer be loaded.',
  fix: 'Reboot the host.',
  onRunningNode: 'warning',
  judge(observed) {
    const fix =
      observed.preparation.allowReboot && isFresh(observed)
        ? 'Nothing to do: fleet up reboots it if modules of the running kernel are missing (allow_reboot).'
        : `Reboot it${isFresh(observed) ? ' before k3s is installed, or set allow_reboot: true' : ' with fleet reboot'}. Modules of the running kernel may be missing.`;
    return observed.facts.rebootPending ? [warning(observed.host, 'a reboot is pending', fix)] : [];
  },
});

export const resourceChecks = [memoryCheck, diskCheck, rebootCheck];
