import { listed } from '../../core/words.ts';
import { error, type Found, type PreflightHost, warning } from './finding.ts';
import { fapolicydVerdict } from './rules/fapolicyd-rules.ts';

/**
 * fapolicyd denies programs that no package has installed. Its rules are the host's security policy, so fleet does not change them.
 * @see https://github.com/k3s-io/k3s/issues/9008
 */
export function fapolicydFindings({ host, security }: PreflightHost): readonly Found[] {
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
  return [
    (stopsK3s ? error : warning)(
      'fapolicyd',
      host,
      `fapolicyd ${stopsK3s ? 'denies' : 'may deny'} the programs of k3s in ${listed(blocked)}`,
      `Write these lines to /etc/fapolicyd/rules.d/25-k3s.rules, then run systemctl restart fapolicyd: ${rules.join(', ')}.`,
    ),
  ];
}
