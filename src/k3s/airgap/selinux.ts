import { dirname } from 'node:path/posix';
import { inEnglish } from '../../ansible/facts/english.ts';
import { type HostFacts, hostFacts } from '../../ansible/facts/host.ts';
import { argumentsOf, flag } from '../../ansible/steps/arguments.ts';
import { waitForPackageLockScript } from '../../ansible/steps/package-scripts.ts';
import { raw, type ShellScript, sh } from '../../core/shell.ts';
import { scaled } from '../../core/timeout-factor.ts';
import type { Action, Reboot } from '../../engine/action.ts';
import { ask, askStable } from '../../engine/fact.ts';
import { change, type Plan, refuse, unchanged } from '../../engine/step.ts';
import { type AirgapFile, baseName, selinuxFilesIn } from '../facts/airgap-folder.ts';
import { hasBinary } from '../facts/traces.ts';
import {
  isLoaded,
  nextBootMark,
  type SelinuxPolicy,
  selinuxPolicy,
  withLoaded,
} from '../host/facts/selinux-policy.ts';
import { rebootDeadlineMs, rebootTimeout } from '../host/reboot-timeout.ts';
import { loadActions, planLoading, touchedByPolicy } from '../host/selinux-modules.ts';
import { hasPolicyPackage, installerOf, readOnlyNotice, withoutPolicy } from '../host/selinux-obstacles.ts';
import { k3sStep } from '../node-view/k3s-step.ts';
import { k3sNode } from '../node-view/node.ts';
import { askAirgapFolder } from '../node-view/queries.ts';
import { type SystemNames, selinuxTarget } from '../rules/selinux-source.ts';

const args = argumentsOf([], {
  allow_reboot: flag(
    'If the root file system is read-only, installs the packages for the next boot and reboots the host. Default false: only reports that a reboot is needed.',
  ),
  reboot_timeout: rebootTimeout,
});

interface Observed {
  readonly policy: SelinuxPolicy;
  readonly runsK3s: boolean;
  readonly facts: HostFacts;
  readonly folder: readonly AirgapFile[];
}

/** On such systems new packages take effect after a reboot, which must be allowed. */
export const transactionalProblem =
  "its root file system is read-only, so that k3s' SELinux policy needs a reboot, but allow_reboot is not set";
const transactionalFix =
  'Set allow_reboot: true. Or run transactional-update pkg install on the host with the packages of airgap_dir, and reboot.';

const installPolicy = 'install the SELinux policy of k3s';
export const rebootForPolicy = 'reboot to activate the SELinux policy of k3s';

/** On a tmpfs, only for the transaction. */
const packagesFolder = '/run/fleet/airgap-rpms';
/**
 * A snapshot has separate /run and /tmp, but shares this directory with the host in all versions of transactional-update that have
 * `--continue`.
 */
const snapshotPackagesFolder = '/var/cache/fleet-airgap-rpms';

/** Uses rpm without a package manager, which would contact repositories. */
export const k3sAirgapSelinuxStep = k3sStep<typeof args, Observed>({
  name: 'k3s_airgap_selinux',
  nodeEffect: 'reboot',
  summary:
    "If SELinux is on, k3s' policy and its dependencies are installed from the RPM packages in airgap_dir, in one transaction that is tested first, and loaded. Installed packages with a newer version stay. If the root file system is read-only, the packages are installed for the next boot: a host without k3s is rebooted at once, one with k3s by k3s_policy_boot when it is its turn.",
  does: installPolicy,
  args,
  examples: ['- k3s_airgap_selinux:\n', '- k3s_airgap_selinux: allow_reboot=true\n'],
  look(_args, host) {
    const node = k3sNode(host);
    return {
      policy: ask(selinuxPolicy),
      runsK3s: ask(hasBinary),
      facts: askStable(hostFacts),
      folder: askAirgapFolder(node),
    };
  },
  plan(observed, args, host): Plan<Observed> {
    const { policy, runsK3s, facts, folder } = observed;
    if (k3sNode(host).settings.airgapDir === undefined) return unchanged('airgap_dir is not set');
    if (policy.mode === 'disabled') return unchanged('SELinux is off');
    if (isLoaded(policy)) return unchanged("k3s' policy is installed");
    const packages = packagesFor(folder, facts.os);
    const transaction = installation(folder, packages, facts, packagesFolder, rpmTransaction(packagesFolder));
    if (policy.installed.includes('k3s-selinux')) {
      // The package that the modules lacked may be in airgap_dir by now.
      const canInstall = packages.length > 0 && installerOf(policy, facts) === undefined;
      return planLoading(policy, canInstall ? transaction : [], true);
    }
    if (!hasPolicyPackage(facts)) return unchanged('k3s has no SELinux policy for this system');
    const obstacle = readOnlyNotice(policy, facts, { isOffline: true });
    if (obstacle !== undefined) return withoutPolicy(policy, obstacle);
    if (!packages.some(isPolicy)) {
      return policy.mode === 'permissive'
        ? unchanged('SELinux is permissive, and airgap_dir has no k3s-selinux for this system')
        : refuse(
            `SELinux is enforcing, and airgap_dir has no k3s-selinux for ${facts.os.prettyName}`,
            'Add k3s-selinux to airgap_dir, with container-selinux and selinux-policy if the node lacks them.',
          );
    }
    if (policy.isTransactional !== true) {
      return change(
        `SELinux is ${policy.mode}, and k3s-selinux is not installed`,
        [...transaction, ...loadActions(policy, true)],
        {
          diff: [{ subject: 'package k3s-selinux', before: undefined, after: 'installed' }],
          after: { policy: withLoaded(policy) },
          touches: touchedByPolicy,
        },
      );
    }
    if (policy.isInNextBoot === true && runsK3s)
      return unchanged("k3s' policy is installed for the next boot; the host reboots when it is its turn");
    if (args.allow_reboot !== true) {
      if (policy.mode === 'enforcing') return refuse(transactionalProblem, transactionalFix);
      return unchanged(`SELinux is permissive, and ${transactionalProblem}`);
    }
    const install =
      policy.isInNextBoot === true
        ? []
        : installation(
            folder,
            packages,
            facts,
            snapshotPackagesFolder,
            snapshotTransaction(snapshotPackagesFolder),
          );
    const [first, ...rest] = runsK3s ? install : [...install, policyReboot(args.reboot_timeout)];
    if (first === undefined) return unchanged("k3s' policy is installed for the next boot");
    return change(
      policy.isInNextBoot === true
        ? `SELinux is ${policy.mode}, and k3s-selinux is installed for the next boot`
        : `SELinux is ${policy.mode}, k3s-selinux is not installed, and the root file system is read-only`,
      [first, ...rest],
      {
        does: runsK3s ? undefined : install.length === 0 ? [rebootForPolicy] : [installPolicy, 'reboot'],
        diff: [
          {
            subject: 'package k3s-selinux',
            before: undefined,
            after: runsK3s ? 'installed for the next boot' : 'installed',
          },
        ],
        after: {
          policy: runsK3s ? { ...policy, isInNextBoot: true } : withLoaded(policy),
        },
        touches: runsK3s ? [] : 'everything',
      },
    );
  },
});

/** The reboot that makes the policy take effect. */
export function policyReboot(timeoutS: number | undefined): Reboot {
  return {
    kind: 'reboot',
    because: "k3s' SELinux policy is installed for the next boot",
    deadlineMs: rebootDeadlineMs(timeoutS),
  };
}

/** Uploads the packages and keys to a directory on the host, and installs them with a script. */
function installation(
  folder: readonly AirgapFile[],
  packages: readonly AirgapFile[],
  { os }: HostFacts,
  to: string,
  script: ShellScript,
): [Action, ...Action[]] {
  const keys = keysFor(folder, os);
  const upload = (file: AirgapFile, name = baseName(file)): Action => ({
    kind: 'upload',
    source: { from: 'file', path: file.path },
    path: `${to}/${name}`,
    mode: '0600',
    owner: 'root',
    group: 'root',
  });
  const checked = keys.length > 0 ? 'signatures checked' : 'signatures not checked: airgap_dir has no key';
  return [
    {
      kind: 'run',
      what: `make ${to}`,
      danger: 'none',
      script: sh`umask 077; rm -rf ${to} && mkdir -p ${to}`,
    },
    ...packages.map((file) => upload(file)),
    ...keys.map((file, index) => upload(file, `${index}.key`)),
    {
      kind: 'run',
      what: `install ${packages.map(baseName).join(', ')} (${checked})`,
      danger: 'none',
      survives: true,
      deadlineMs: 30 * 60_000,
      script,
    },
  ];
}

/** The bundle's keys for this system, and the keys at the top level of airgap_dir. */
function keysFor(folder: readonly AirgapFile[], os: SystemNames): readonly AirgapFile[] {
  const shared = folder.filter(({ name }) => !name.includes('/'));
  return [...selinuxFilesIn(folder, selinuxTarget(os)), ...shared].filter((file) =>
    /^RPM-GPG-KEY|\.(asc|gpg)$/.test(baseName(file)),
  );
}

/**
 * The packages for this system: the bundle's, else RPMs with a matching dist tag (`.el9`, `.fc40`, `.sle`) or with none. k3s' policy
 * is built for few systems, so its dist tag can differ from the other packages': Fedora uses `el8`.
 */
export function packagesFor(folder: readonly AirgapFile[], os: SystemNames): readonly AirgapFile[] {
  const { id, like, version } = os;
  const major = version.split('.')[0] ?? '';
  const isSuse = id.startsWith('sle') || id.startsWith('sl-') || id.includes('suse') || like.includes('suse');
  const own = isSuse ? 'suse' : id === 'fedora' ? `fc${major}` : `el${major}`;
  const target = selinuxTarget(os);
  const chosen = selinuxFilesIn(folder, target).filter(({ name }) => name.endsWith('.rpm'));
  if (chosen.length > 0) return chosen;
  const packages = folder.filter(({ name }) => !name.includes('/') && name.endsWith('.rpm'));
  const policies = packages.filter((file) => isPolicy(file) && releaseOf(file) === target);
  return packages.filter((file) => {
    if (isPolicy(file) && policies.length > 0) return policies.includes(file);
    const release = releaseOf(file);
    if (release === undefined) return true;
    return isSuse ? /^(sle|suse)/.test(release) : release === own;
  });
}

function isPolicy(file: AirgapFile): boolean {
  return baseName(file).startsWith('k3s-selinux-');
}

/** The system in the release of a package: `k3s-selinux-1.6-1.el9.noarch.rpm` is for `el9`. */
function releaseOf({ name }: AirgapFile): string | undefined {
  return /\.(el\d+|fc\d+|sle\w*|suse\w*|coreos|microos)[._]/.exec(name)?.[1];
}

/**
 * `is_signed KEYRING FILE`: whether a package has a valid signature from a key in the keyring. `$said` holds rpm's output. The summary
 * without -v differs between versions (`rsa sha1 (md5) pgp md5 OK`, `digests signatures OK`), and rpm also accepts unsigned packages.
 */
export const isSigned: ShellScript = raw(`is_signed() {
  # Header V3 RSA/SHA256 Signature, key ID f4a80eb5: OK
  said=$(rpmkeys --dbpath "$1" -v -K "$2" 2>&1) && printf '%s\\n' "$said" | grep -q 'ignature, key .*: OK$'
}`);

/**
 * Installs the packages in a directory that are missing or older on the host, in one transaction that is tested first. If there are
 * keys (`*.key`), each package must be signed by one of them or by a key of the distribution. The keys go to a separate keyring, so
 * that the host's keyring does not change. rpm 6 would refuse them for that reason, so it checks only their digests after fleet's check.
 */
export function rpmTransaction(folder: string): ShellScript {
  return sh`folder=${folder}; cd "$folder" || exit 1
trap 'cd /; rm -rf "$folder"' EXIT; trap 'exit 1' HUP INT TERM
${inEnglish}
${isSigned}
# The macros for policies on SUSE need this folder, which no package creates.
mkdir -p /var/lib/rpm-state
install_rpms() { rpm -U "$@"; }
set -- *.key
if [ -e "$1" ]; then
  ring=$PWD/ring; mkdir -p "$ring" && rpmkeys --dbpath "$ring" --import "$@" || exit 1
  # Packages of the distribution are signed with its own keys.
  for own in /etc/pki/rpm-gpg/* /usr/lib/rpm/gnupg/keys/*; do if [ -f "$own" ]; then rpmkeys --dbpath "$ring" --import "$own" 2> /dev/null || :; fi; done
  for file in *.rpm; do
    is_signed "$ring" "$file" || { echo "not signed by a key of airgap_dir: $said" >&2; exit 1; }
  done
  install_rpms() { rpm -U --define '_pkgverify_level digest' "$@"; }
fi
wanted=
for file in *.rpm; do
  if install_rpms --test --nodeps "$file" 2>&1 | grep -q 'already installed'; then echo "$file is there, or a newer one"
  else wanted="$wanted ./$file"; fi
done
[ -n "$wanted" ] || exit 0
${waitForPackageLockScript}
set -f; set -- $wanted
install_rpms --test "$@" && install_rpms "$@"`;
}

/**
 * Installs the packages for the next boot. `--continue` keeps changes that are already waiting for a reboot. `--no-selfupdate` and
 * `run` (not `pkg install`) keep transactional-update from contacting repositories. The exit status of `run` differs between versions,
 * so the new snapshot prints a success line instead. That line must not appear literally in the script, which transactional-update
 * echoes.
 * @see https://kubic.opensuse.org/documentation/man-pages/transactional-update.8.html
 */
function snapshotTransaction(folder: string): ShellScript {
  const inside = sh`( ${rpmTransaction(folder)}
) && echo "it has $(rpm -q --qf '%{NAME}' k3s-selinux)."`;
  return sh`trap 'rm -rf ${folder}' EXIT; trap 'exit 1' HUP INT TERM
tries=0
while :; do
  said=$(transactional-update --non-interactive --quiet --no-selfupdate --continue run sh -c ${inside.text} 2>&1); status=$?
  case $said in *"Couldn't get lock"*) ;; *) break ;; esac
  # Another update is in progress, most likely the nightly one.
  tries=$((tries + 1)); [ "$tries" -lt ${scaled(60)} ] || break; sleep 10
done
case $status,$said in
  0,*'it has k3s-selinux.'*) mkdir -p ${dirname(nextBootMark)} && : > ${nextBootMark} ;;
  *) printf '%s\n' "$said" | tail -n 20 >&2; exit 1 ;;
esac`;
}
