import { quote, type ShellScript, sh } from '../../core/shell.ts';
import { linesOf } from './answer-lines.ts';

/** Installs packages for the next boot of a system whose /usr is read-only: SUSE's MicroOS, or Fedora CoreOS and its relatives. */
export type NextBootInstaller = 'transactional-update' | 'rpm-ostree';

/** Prints `installer NAME` only if /usr is read-only, because other systems may also have these programs. */
export const detectNextBootInstaller: ShellScript = sh`if [ -w /usr ]; then :
elif command -v transactional-update > /dev/null 2>&1; then echo installer transactional-update
elif [ -e /run/ostree-booted ] || command -v rpm-ostree > /dev/null 2>&1; then echo installer rpm-ostree; fi`;

export function parseNextBootInstaller(stdout: string): NextBootInstaller | undefined {
  const [name] = linesOf(stdout, 'installer');
  return name === 'transactional-update' || name === 'rpm-ostree' ? name : undefined;
}

/** A clause for a fix: `run rpm-ostree install --idempotent chrony, and reboot`. */
export function manualInstallHint(
  installer: NextBootInstaller | undefined,
  packages: readonly string[],
): string {
  if (installer === undefined)
    return 'add them to the image of the system, or with a tool such as transactional-update, and reboot';
  const command = installer === 'rpm-ostree' ? 'install --idempotent' : 'pkg install';
  return `run ${installer} ${command} ${packages.map(quote).join(' ')}, and reboot`;
}
