import { quote } from '../../core/shell.ts';
import { wrongDomain } from '../facts/selinux-domain.ts';
import { wrongLabels } from '../facts/selinux-labels.ts';
import { isLoaded, selinuxPolicy } from '../host/facts/selinux-policy.ts';
import { hasPolicyPackage, noPolicyNotice, readOnlyNotice } from '../host/selinux-obstacles.ts';
import { domainFix, selinuxProblems } from '../host/selinux-problems.ts';
import { writtenSettings } from '../node-view/written-settings.ts';
import { perNode } from './check-query.ts';
import { defineCheck } from './define-check.ts';
import { type SecurityRules, securityRules } from './facts/security-rules.ts';
import { autoFixed, error, warning } from './finding.ts';
import { type NodeDirectory, nodeDirectories } from './rules/node-directories.ts';

export const securityQuery = perNode((node) =>
  securityRules(nodeDirectories(writtenSettings(node), node.settings.k3sServerLocation)),
);

/** Whether a host that enforces SELinux can install k3s' policy, whether it is in force, and whether it labels the host's directories. */
export const selinuxCheck = defineCheck({
  name: 'selinux',
  seen: 'SELinux is enforcing, and k3s has no policy for the system (a warning), or the policy is missing and /usr is read-only (an error), or the data directory, `root-dir` of the kubelet or `default-local-storage-path` is moved by a setting or a symlink (a warning). Also warnings: the policy is installed but not loaded, a file of fleet or k3s has a wrong label, or k3s runs in another domain than container_runtime_t.',
  why: 'The policy exists only as an RPM package, and labels only the default directories. SELinux denies containers access to files with other labels. The package installs even if its module fails to load. With a wrong label on its binary, k3s fails at its next start.',
  fix: '`fleet up` loads the policy, restores the labels and restarts k3s. On a read-only system, install k3s-selinux with the command in the finding. For another disk, mount it at /var/lib/rancher, or run `semanage fcontext -a -e /var/lib/rancher/k3s DIRECTORY` and `restorecon -R DIRECTORY`.',
  onRunningNode: 'warning',
  queries: {
    policy: selinuxPolicy,
    security: securityQuery,
    labels: perNode(({ settings }) => wrongLabels(settings)),
    domain: perNode(({ role }) => wrongDomain(role)),
  },
  judge({ host, node, facts, policy, security, labels, domain }) {
    if (facts.selinux !== 'enforcing') return [];
    const isInstalled =
      policy !== undefined && (isLoaded(policy) || policy.installed.includes('k3s-selinux'));
    if (!isInstalled && !hasPolicyPackage(facts)) {
      const { message, fix = '' } = noPolicyNotice({ mode: facts.selinux }, facts);
      return [warning(host, message, fix)];
    }
    const isOffline = node.settings.airgapDir !== undefined;
    const obstacle =
      policy === undefined || isInstalled ? undefined : readOnlyNotice(policy, facts, { isOffline });
    const unlabelled = security?.directories.filter((one) => !isLabelled(one, security)) ?? [];
    return [
      ...(obstacle === undefined ? [] : [error(host, obstacle.message, obstacle.fix ?? '')]),
      ...selinuxProblems({ policy, labels, domain }).map(({ message, repair }) =>
        repair === undefined ? warning(host, message, domainFix) : autoFixed(host, message, repair),
      ),
      ...unlabelled.map(({ path, defaultPath }) =>
        warning(
          host,
          `SELinux is enforcing, and its policy labels ${defaultPath} but not ${path}: containers may be denied access`,
          `On the host, once k3s-selinux is installed: semanage fcontext -a -e ${defaultPath} ${quote(path)} && mkdir -p ${quote(path)} && restorecon -R ${quote(path)}.`,
        ),
      ),
    ];
  },
});

function isLabelled(
  { path, defaultPath }: NodeDirectory,
  { equivalences, localContexts }: SecurityRules,
): boolean {
  const aliases = equivalences
    .filter(([alias]) => `${path}/`.startsWith(`${alias}/`))
    .map(([alias, original]) => `${original}${path.slice(alias.length)}`);
  // Custom file contexts are not evaluated: any that covers the path is accepted.
  const hasCustomContext = localContexts.some((pattern) => {
    const start = pattern.replaceAll('\\', '').replace(/\/?[(*].*|\/?\.\*.*/, '');
    return start !== '' && (`${path}/`.startsWith(`${start}/`) || start.startsWith(`${path}/`));
  });
  return hasCustomContext || [path, ...aliases].includes(defaultPath);
}
