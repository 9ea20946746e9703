import { sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';

/**
 * Whether the last start of a server has changed `cred/passwd`, which then differs from the copy in the datastore. k3s serves that copy
 * only with embedded etcd, so the timestamps decide. Each start writes `service.current.key` before the passwords and the egress
 * configuration after them; the first start of a cluster also writes `ipsec.psk` after them. probes/start-guard.sh has the same test.
 * Source: `GenServerDeps` in pkg/daemons/control/deps of k3s.
 */
export function hasRewrittenPasswords(dataFolder: string): Fact<boolean> {
  return {
    key: `k3s:rewritten-passwords:${dataFolder}`,
    sh: sh`cd ${dataFolder}/server 2> /dev/null && [ -e etc/egress-selector-config.yaml ] || exit 0
if [ cred/passwd -nt cred/ipsec.psk ] && ! [ cred/passwd -ot tls/service.current.key ] &&
  ! [ cred/passwd -nt etc/egress-selector-config.yaml ]; then echo yes; fi`,
    parse: ({ stdout }) => stdout.trim() === 'yes',
  };
}
