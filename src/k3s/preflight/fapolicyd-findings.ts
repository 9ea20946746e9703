import { listed } from '../../core/words.ts';
import { defineCheck } from './define-check.ts';
import { error, warning } from './finding.ts';
import { fapolicydVerdict } from './rules/fapolicyd-rules.ts';
import { securityQuery } from './selinux-findings.ts';

/**
 * fapolicyd denies programs that no package has installed. Its rules are the host's security policy, so fleet does not change them.
 * @see https://github.com/k3s-io/k3s/issues/9008
 */
export const fapolicydCheck = defineCheck({
  name: 'fapolicyd',
  seen: 'fapolicyd runs or is enabled, and its rules deny untrusted programs in the data directory (an error), or in the directory of the kubelet, /run/k3s or /opt/cni (a warning). Also a warning if a rule that fleet cannot evaluate may allow them.',
  why: 'k3s unpacks its programs into the data directory, and fapolicyd trusts only those of packages. k3s exits with "operation not permitted". The STIG profile of RHEL enables fapolicyd.',
  fix: 'Write `allow perm=any all : dir=DIRECTORY/` for each directory to /etc/fapolicyd/rules.d/25-k3s.rules, and run `systemctl restart fapolicyd`. fleet does not change these rules.',
  onRunningNode: 'warning',
  queries: { security: securityQuery },
  judge({ host, security }) {
    if (security === undefined) return [];
    const verdictOf = (path: string) => fapolicydVerdict(security.fapolicydRules, `${path}/`);
    const programDirectories = security.directories.filter(({ purpose }) => purpose !== 'volumes');
    const blocked = [...programDirectories.map(({ path }) => path), '/run/k3s', '/opt/cni'].filter(
      (path) => verdictOf(path) !== 'allowed',
    );
    if (blocked.length === 0) return [];
    // k3s unpacks itself and containerd into the data directory. The others matter only for some pods and plugins.
    const stopsK3s =
      !security.trustsK3s &&
      programDirectories.some(({ purpose, path }) => purpose === 'data' && verdictOf(path) === 'denied');
    const rules = blocked.map((path) => `"allow perm=any all : dir=${path}/"`);
    const evidence = `fapolicyd ${stopsK3s ? 'denies' : 'may deny'} the programs of k3s in ${listed(blocked)}`;
    const fix = `Write these lines to /etc/fapolicyd/rules.d/25-k3s.rules, then run systemctl restart fapolicyd: ${rules.join(', ')}.`;
    return [(stopsK3s ? error : warning)(host, evidence, fix)];
  },
});
