import { linesOf } from '../../../ansible/facts/answer-lines.ts';
import { parseAddresses } from '../../../ansible/facts/host-network.ts';
import { sh } from '../../../core/shell.ts';
import { scaled } from '../../../core/timeout-factor.ts';
import type { Fact } from '../../../engine/fact.ts';
import { normalAddresses } from '../../network/rules/cidr.ts';

/**
 * The virtual IPs that a host currently holds. Another server may hold them a second later.
 * @param addresses `apiVip` of the cluster
 */
export function heldApiVips(addresses: readonly string[]): Fact<readonly string[]> {
  return {
    key: `address:api-vip ${addresses.join(' ')}`,
    sh: sh`ip -o addr show 2> /dev/null; true`,
    parse: ({ stdout }) => parseHeldApiVips(addresses, stdout),
    volatile: true,
  };
}

export function parseHeldApiVips(addresses: readonly string[], stdout: string): readonly string[] {
  const own = new Set(parseAddresses(stdout.split('\n')).map(({ address }) => address));
  return addresses.filter((address) => own.has(normalAddresses(address)));
}

/**
 * The owner of each virtual IP: `own` for the host itself, else a MAC address. Unassigned IPs are omitted; they take one second,
 * in parallel.
 * Source: `ip neigh`, after a connection attempt has triggered neighbour discovery, which works through any firewall. A cached
 * neighbour, such as the router, is probed only after 5 s (DELAY) and dropped 3 s later (PROBE): see arp(7). That wait is skipped
 * if the neighbour accepted or refused the connection.
 */
export function vipResponders(addresses: readonly string[]): Fact<ReadonlyMap<string, string>> {
  return {
    key: `address:api-vip-answers ${addresses.join(' ')}`,
    sh: sh`for address in ${addresses}; do
  ( if [ -n "$(ip -o addr show to "$address" 2> /dev/null)" ]; then echo "answers $address own"; exit; fi
    if command -v bash > /dev/null 2>&1; then timeout ${scaled(1)} bash -c 'exec 3<>"/dev/tcp/$0/6443"' "$address"
    else timeout ${scaled(1)} nc "$address" 6443 < /dev/null; fi > /dev/null 2>&1
    status=$?
    for turn in $(seq ${scaled(10)}); do
      entry=$(ip neigh show to "$address" 2> /dev/null)
      case $status:$entry in
      *REACHABLE* | [01]:*DELAY* | [01]:*PROBE*) echo "$entry" | sed -n "s/.* lladdr \\([^ ]*\\).*/answers $address \\1/p"; break ;;
      *DELAY* | *PROBE*) sleep 1 ;;
      *) break ;;
      esac
    done ) &
done
wait`,
    parse: ({ stdout }) =>
      new Map(
        linesOf(stdout, 'answers').map((line): [string, string] => {
          const [address = '', who = ''] = line.split(' ');
          return [address, who];
        }),
      ),
    volatile: true,
  };
}
