import { familyOf } from '../../ansible/facts/ansible-facts.ts';
import { duplicatesRules, iptables } from '../../ansible/facts/iptables.ts';
import { manualInstallHint } from '../../ansible/facts/read-only-system.ts';
import { readOnlySystem } from '../facts/preflight.ts';
import { selinuxPolicy } from '../host/facts/selinux-policy.ts';
import { installerOf } from '../host/selinux-obstacles.ts';
import { k3sSetting } from '../node-view/written-settings.ts';
import { firstWithFeature, hasFeature } from '../rules/k3s-features.ts';
import { archOf } from '../rules/version.ts';
import { isFresh } from './checked-host.ts';
import { defineCheck } from './define-check.ts';
import { error, warning } from './finding.ts';

const architectureCheck = defineCheck({
  name: 'architecture',
  seen: '`uname -m` is none of x86_64, aarch64 and armv7.',
  why: 'k3s is published only for these three. A 64-bit machine may be running a 32-bit system (i686), and a Pi Zero is armv6.',
  fix: 'Install a 64-bit system, or remove the host from the inventory.',
  onRunningNode: 'warning',
  judge({ host, facts }) {
    if (archOf(facts.architecture) !== undefined) return [];
    const evidence = `its processor architecture is ${facts.architecture}, which k3s does not support`;
    const fix = 'Use an x86_64, aarch64 or armv7 system. A 64-bit machine may be running a 32-bit system.';
    return [error(host, evidence, fix)];
  },
});

const initCheck = defineCheck({
  name: 'init',
  seen: 'The host runs neither systemd nor OpenRC.',
  why: 'One of them must start k3s at boot, and again if it exits.',
  fix: 'Boot the host with one of them. In WSL: write `[boot]` and `systemd=true` to /etc/wsl.conf, then run `wsl --shutdown`.',
  onRunningNode: 'warning',
  judge({ host, facts }) {
    const fix =
      'k3s needs one of them to start it. In WSL: write [boot] and systemd=true to /etc/wsl.conf and restart WSL.';
    return facts.init === 'other' ? [error(host, 'it runs neither systemd nor OpenRC', fix)] : [];
  },
});

/** The OS families whose packages and settings fleet knows. */
const preparedFamilies: ReadonlySet<string> = new Set(['Debian', 'RedHat', 'Suse', 'Archlinux', 'Alpine']);

const systemCheck = defineCheck({
  name: 'system',
  seen: 'ID and ID_LIKE in /etc/os-release match no known OS family (Debian, Red Hat, SUSE, Arch, Alpine). A warning, only on hosts without k3s.',
  why: 'fleet uses the package manager and the init system that it finds, but does not know the names of the packages of such a system.',
  fix: 'Read `fleet plan` before `fleet up`. Make sure that the kernel has overlay, br_netfilter, nf_conntrack and vxlan.',
  onRunningNode: 'warning',
  judge(observed) {
    const { host, facts } = observed;
    if (!isFresh(observed) || preparedFamilies.has(familyOf(facts) ?? '')) return [];
    const name = facts.os.prettyName || `${facts.os.name} ${facts.os.version}`.trim();
    const evidence = `${name} is not in a known OS family: fleet uses the tools that it detected (${facts.packageManager ?? 'no package manager'}, ${facts.init})`;
    const fix = 'Check with fleet plan what fleet would do. Install anything else that k3s needs yourself.';
    return [warning(host, evidence, fix)];
  },
});

const readOnlyCheck = defineCheck({
  name: 'read-only-system',
  seen: '/usr is read-only (MicroOS, SLE Micro, Fedora CoreOS, Flatcar). A warning, only on hosts without k3s.',
  why: 'fleet cannot install packages into the running system. `fleet up` stops if a package such as k3s-selinux is missing.',
  fix: 'Install the package with `transactional-update pkg install` or `rpm-ostree install`, and reboot. On SUSE you can instead put k3s-selinux into `airgap_dir` and set `allow_reboot: true`: then fleet installs it and reboots.',
  onRunningNode: 'warning',
  queries: { isReadOnly: readOnlySystem, policy: selinuxPolicy },
  judge(observed) {
    if (!isFresh(observed) || observed.isReadOnly !== true) return [];
    const installer = installerOf(observed.policy, observed.facts);
    const evidence =
      installer !== 'rpm-ostree'
        ? 'its /usr is read-only: new packages need a reboot, and fleet installs only k3s-selinux, from airgap_dir'
        : 'its /usr is read-only: fleet cannot install packages there';
    const fix = `If fleet plan names missing packages, ${manualInstallHint(installer, ['PACKAGE'])}.`;
    return [warning(observed.host, evidence, fix)];
  },
});

const iptablesCheck = defineCheck({
  name: 'iptables',
  seen: 'iptables is version 1.8.0 to 1.8.4 in nf_tables mode. A warning, on hosts without k3s and on those that set `prefer-bundled-bin: false`.',
  why: 'These versions add the same rules again and again until the node becomes unusable. See https://docs.k3s.io/known-issues#iptables.',
  fix: 'Nothing, unless you set `prefer-bundled-bin: false`: fleet makes k3s use its own iptables. To use the iptables of the host, install 1.8.5 or newer.',
  onRunningNode: 'warning',
  queries: { iptables },
  judge(observed) {
    const { host, node, release, iptables: found } = observed;
    const prefersBundled = k3sSetting(node, 'prefer-bundled-bin');
    if (found === undefined || !duplicatesRules(found) || prefersBundled === 'true') return [];
    const evidence = `its iptables ${found.version} (${found.flavour}) adds the same rules again and again, until the node becomes unusable`;
    if (
      release !== undefined &&
      node.configText === undefined &&
      !hasFeature(release, 'dropInsWithoutConfig')
    ) {
      const first = firstWithFeature(release, 'dropInsWithoutConfig');
      return [warning(host, evidence, `Use k3s ${first} or later, or install iptables 1.8.5 or newer.`)];
    }
    // If fleet has written prefer-bundled-bin, k3s does not use the host's iptables.
    if (prefersBundled === undefined && !isFresh(observed)) return [];
    const fix =
      prefersBundled === undefined
        ? 'Nothing to do: fleet makes k3s use its own iptables (prefer-bundled-bin). iptables 1.8.5 or newer can be used.'
        : 'Remove prefer-bundled-bin: false from its configuration, or install iptables 1.8.5 or newer.';
    return [warning(host, evidence, fix)];
  },
});

export const osChecks = [architectureCheck, initCheck, systemCheck, readOnlyCheck, iptablesCheck];
