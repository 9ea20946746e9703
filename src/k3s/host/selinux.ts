import { type HostFacts, hostFacts } from '../../ansible/facts/host.ts';
import { type PackageState, packages, packagesWhere } from '../../ansible/facts/package.ts';
import { argumentsOf, text } from '../../ansible/steps/arguments.ts';
import { dnf, zypper } from '../../ansible/steps/package-scripts.ts';
import { lines, sh } from '../../core/shell.ts';
import type { Action } from '../../engine/action.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { ask, askStable } from '../../engine/fact.ts';
import { change, type Plan, refuse, unchanged, unchangedBut } from '../../engine/step.ts';
import { k3sStep } from '../node-view/k3s-step.ts';
import { k3sNode } from '../node-view/node.ts';
import { policyKeyUrl, policyRepository, selinuxTarget } from '../rules/selinux-source.ts';
import { isLoaded, type SelinuxPolicy, selinuxPolicy, withLoaded } from './facts/selinux-policy.ts';
import { planRequiredPackages } from './required-packages.ts';
import { loadActions, planLoading, touchedByPolicy } from './selinux-modules.ts';
import { hasPolicyPackage, noPolicyNotice, readOnlyNotice, withoutPolicy } from './selinux-obstacles.ts';

const args = argumentsOf([], {
  repo_url: text("The repository of the policy. Default: Rancher's repository for the system."),
  repo_key: text("The key that signs its packages. Default: Rancher's; `none` for unsigned packages."),
});

interface Observed {
  readonly policy: SelinuxPolicy;
  readonly facts: HostFacts;
  readonly packages: PackageState;
}

/**
 * SELinux is never turned off. The repository is removed after the installation.
 * @see https://docs.k3s.io/advanced#selinux-support
 */
export const k3sSelinuxStep = k3sStep<typeof args, Observed>({
  name: 'k3s_selinux',
  nodeEffect: 'live',
  summary: "If SELinux is on, k3s' policy and its dependencies are installed and loaded.",
  does: 'install the SELinux policy of k3s',
  args,
  examples: [
    '- k3s_selinux:\n',
    '- k3s_selinux:\n    repo_url: https://mirror.example.org/k3s/el9\n    repo_key: none\n',
  ],
  look: () => ({
    policy: ask(selinuxPolicy),
    facts: askStable(hostFacts),
    packages: askStable(
      packagesWhere(sh`[ -r /sys/fs/selinux/enforce ]`, packages(['policycoreutils'], undefined, false)),
    ),
  }),
  plan(observed, args, host): Plan<Observed> {
    const { policy, facts, packages: state } = observed;
    if (policy.mode === 'disabled') return unchanged('SELinux is off');
    if (isLoaded(policy)) return unchanged("k3s' policy is installed");
    const isOffline = k3sNode(host).settings.airgapDir !== undefined;
    if (policy.installed.includes('k3s-selinux') && !isOffline) return planLoading(policy, [], isOffline);
    const system = { os: facts.os, packageManager: state.manager };
    if (!hasPolicyPackage(system)) {
      // k3s' install script labels files with restorecon, if the host has it.
      if (state.manager === 'apt' && !isOffline) {
        const plan = planRequiredPackages(state, ['policycoreutils']);
        if (plan.verdict === 'change') return { ...plan, does: ['install policycoreutils'] };
        if (plan.verdict === 'refuse') return plan;
      }
      return unchangedBut('k3s has no SELinux policy for this system', noPolicyNotice(policy, facts));
    }
    if (isOffline) return unchanged('with airgap_dir, k3s_airgap_selinux installs the policy');
    const obstacle = readOnlyNotice(policy, facts, { isOffline, url: args.repo_url, key: args.repo_key });
    if (obstacle !== undefined) return withoutPolicy(policy, obstacle);
    const script = installScript(
      observed,
      args.repo_url ?? policyRepository(selinuxTarget(facts.os)),
      args.repo_key ?? policyKeyUrl,
    );
    if (script === undefined) {
      return refuse(
        `SELinux is ${policy.mode}, and fleet cannot install k3s' policy on ${facts.os.prettyName}`,
        'Install container-selinux and k3s-selinux by hand.',
      );
    }
    return change(
      `SELinux is ${policy.mode}, and k3s-selinux is not installed`,
      [script, ...loadActions(policy, isOffline)],
      {
        diff: [{ subject: 'package k3s-selinux', before: undefined, after: 'installed' }],
        after: { policy: withLoaded(policy) },
        touches: touchedByPolicy,
      },
    );
  },
});

/** Rancher signs its packages, but not the metadata of its repositories, which zypper checks by default and dnf on request. */
function installScript(observed: Observed, url: string, key: string): Action | undefined {
  const { manager } = observed.packages;
  const isSigned = key !== 'none';
  const run = {
    kind: 'run',
    what: `install k3s-selinux from ${url}`,
    subject: dangerSubject('selinux-policy-repository', url),
    survives: true,
    deadlineMs: 30 * 60_000,
  } as const;
  if (manager === 'dnf') {
    return {
      ...run,
      script: lines(
        sh`set -e`,
        ...(isSigned ? [sh`rpm --import ${key}`] : []),
        dnf('dnf', 'install', [
          `--repofrompath=fleet-k3s,${url}`,
          `--setopt=fleet-k3s.gpgcheck=${isSigned ? 1 : 0}`,
          '--setopt=fleet-k3s.repo_gpgcheck=0',
          'k3s-selinux',
        ]),
      ),
    };
  }
  if (manager === 'yum' || manager === 'zypper') {
    const folder = manager === 'yum' ? '/etc/yum.repos.d' : '/etc/zypp/repos.d';
    const file = `${folder}/fleet-k3s.repo`;
    const text = `[fleet-k3s]\nname=fleet-k3s\nbaseurl=${url}\nenabled=1\ngpgcheck=${isSigned ? 1 : 0}\nrepo_gpgcheck=0\n`;
    const install =
      manager === 'yum'
        ? dnf('yum', 'install', ['k3s-selinux'])
        : lines(
            sh`mkdir -p /var/lib/rpm-state`,
            zypper([
              ...(isSigned ? [] : ['--no-gpg-checks']),
              ...['install', '--auto-agree-with-licenses', 'k3s-selinux'],
            ]),
          );
    return {
      ...run,
      script: lines(
        sh`set -e; trap 'rm -f ${file}' EXIT`,
        ...(isSigned ? [sh`rpm --import ${key}`] : []),
        sh`printf %s ${text} >${file}`,
        install,
      ),
    };
  }
  return undefined;
}
