import { decidesDomain, k3sDomain, type WrongDomain } from '../facts/selinux-domain.ts';
import { describeLabels, type WrongLabel } from '../facts/selinux-labels.ts';
import { isLoaded, notLoadedMessage, type SelinuxPolicy } from './facts/selinux-policy.ts';

/** What `fleet check` and `fleet status` report about SELinux on a node. */
export interface SelinuxProblem {
  readonly message: string;
  /** What `fleet up` does about it, as a clause. Without one, `domainFix` applies. */
  readonly repair?: string;
}

interface Observed {
  readonly policy: SelinuxPolicy | undefined;
  readonly labels: readonly WrongLabel[] | undefined;
  readonly domain: WrongDomain | undefined;
}

export const domainFix =
  'Check that the unit starts /usr/local/bin/k3s itself and has no SELinuxContext=, and that the policy labels the data directory. Then run fleet restart.';

/** None unless SELinux is enforcing. A host that has neither the policy nor a running k3s is only not installed yet. */
export function selinuxProblems({ policy, labels = [], domain }: Observed): readonly SelinuxProblem[] {
  if (policy?.mode !== 'enforcing') return [];
  const runsAs = domain && `k3s runs in the SELinux domain ${domain.domain} instead of ${k3sDomain}`;
  if (!isLoaded(policy)) {
    if (runsAs === undefined && !policy.installed.includes('k3s-selinux')) return [];
    const message = [notLoadedMessage(policy), runsAs].filter((part) => part !== undefined).join('; ');
    return [{ message, repair: "it loads k3s' policy, or fails with the reason why it cannot" }];
  }
  const labelled = describeLabels(labels);
  const restarts = domain?.needsRestart === true || decidesDomain(labels);
  return [
    ...(labelled === undefined ? [] : [{ message: labelled, repair: 'it restores the labels' }]),
    ...(runsAs === undefined
      ? []
      : [{ message: runsAs, ...(restarts ? { repair: 'it restarts k3s' } : {}) }]),
  ];
}
