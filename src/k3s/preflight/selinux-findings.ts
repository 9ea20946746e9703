import { quote } from '../../core/shell.ts';
import { isLoaded } from '../host/facts/selinux-policy.ts';
import { hasPolicyPackage, noPolicyNotice, readOnlyNotice } from '../host/selinux-obstacles.ts';
import { domainFix, selinuxProblems } from '../host/selinux-problems.ts';
import type { SecurityRules } from './facts/security-rules.ts';
import { autoFixed, error, type Found, type PreflightHost, warning } from './finding.ts';
import type { NodeDirectory } from './rules/node-directories.ts';

/** Whether a host that enforces SELinux can install k3s' policy, whether it is in force, and whether it labels the host's directories. */
export function selinuxFindings({
  host,
  facts,
  policy,
  isOffline = false,
  security,
  labels,
  domain,
}: PreflightHost): readonly Found[] {
  if (facts.selinux !== 'enforcing') return [];
  const isInstalled = policy !== undefined && (isLoaded(policy) || policy.installed.includes('k3s-selinux'));
  if (!isInstalled && !hasPolicyPackage(facts)) {
    const { message, fix = '' } = noPolicyNotice({ mode: facts.selinux }, facts);
    return [warning('selinux', host, message, fix)];
  }
  const obstacle =
    policy === undefined || isInstalled ? undefined : readOnlyNotice(policy, facts, { isOffline });
  const unlabelled = security?.directories.filter((one) => !isLabelled(one, security)) ?? [];
  return [
    ...(obstacle === undefined ? [] : [error('selinux', host, obstacle.message, obstacle.fix ?? '')]),
    ...selinuxProblems({ policy, labels, domain }).map(({ message, repair }) =>
      repair === undefined
        ? warning('selinux', host, message, domainFix)
        : autoFixed('selinux', host, message, repair),
    ),
    ...unlabelled.map(({ path, defaultPath }) =>
      warning(
        'selinux',
        host,
        `SELinux is enforcing, and its policy labels ${defaultPath} but not ${path}: containers may be denied access`,
        `On the host, once k3s-selinux is installed: semanage fcontext -a -e ${defaultPath} ${quote(path)} && mkdir -p ${quote(path)} && restorecon -R ${quote(path)}.`,
      ),
    ),
  ];
}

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
