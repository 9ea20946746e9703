import { isFresh } from './checked-host.ts';
import { defineCheck } from './define-check.ts';
import { diskChecks } from './disk-findings.ts';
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

export const resourceChecks = [memoryCheck, ...diskChecks, rebootCheck];
