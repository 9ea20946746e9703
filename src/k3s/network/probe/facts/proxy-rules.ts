import { linesOf } from '../../../../ansible/facts/answer-lines.ts';
import { sh } from '../../../../core/shell.ts';
import type { Fact } from '../../../../engine/fact.ts';
import { packagedPrograms } from './connections.ts';

/** What kube-proxy has done on a node. */
export interface ProxyRules {
  /** Those of the queried addresses that a rule names. With IPVS, only those of Services. */
  readonly addresses: readonly string[];
  readonly usesIpvs: boolean;
  /** The last error of kube-proxy in the log. */
  readonly failedSync: string | undefined;
}

/** Source: the rules of each mode of kube-proxy, and the messages in pkg/proxy of Kubernetes. */
export function proxyRules(dataFolder: string, addresses: readonly string[]): Fact<ProxyRules> {
  return {
    key: `k3s:proxy-rules:${dataFolder}:${addresses.join()}`,
    volatile: true,
    sh: sh`${packagedPrograms(dataFolder)}
[ ! -e /sys/class/net/kube-ipvs0 ] || echo 'mode ipvs'
{
  for program in xtables-nft-multi xtables-legacy-multi; do "$program" iptables-save -t nat; "$program" ip6tables-save -t nat; done
  nft list table ip kube-proxy; nft list table ip6 kube-proxy; ip address show kube-ipvs0
} 2> /dev/null | grep -owF ${addresses.flatMap((address) => ['-e', address])} | sort -u | sed 's/^/rule /'
{ if [ -d /run/systemd/system ]; then journalctl -u k3s.service -u k3s-agent.service --since -10min -o cat --no-pager; else tail -qn 2000 /var/log/k3s.log /var/log/k3s-agent.log; fi; } 2> /dev/null |
  grep -E '^E.* proxier\\.go|"Sync failed"' | tail -n 1 | cut -c 1-300 | sed 's/^/sync /'`,
    parse: ({ stdout }) => ({
      addresses: linesOf(stdout, 'rule'),
      usesIpvs: linesOf(stdout, 'mode').length > 0,
      failedSync: linesOf(stdout, 'sync')[0]?.replace(/^.*?\] /, ''),
    }),
  };
}
