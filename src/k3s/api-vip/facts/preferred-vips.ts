import { withSbin } from '../../../ansible/facts/sbin.ts';
import { sh } from '../../../core/shell.ts';
import { scaled } from '../../../core/timeout-factor.ts';
import type { Fact } from '../../../engine/fact.ts';
import { vipConfigPath } from '../../facts/keepalived.ts';

/** An IPv4 address that keepalived has assigned to this host, and has not marked as deprecated. */
export interface PreferredVip {
  readonly address: string;
  readonly device: string;
}

/** Source: `ip addr`. keepalived sets the mark just after it has taken an address, so one without it is asked again for two seconds. */
export function preferredVips(addresses: readonly string[]): Fact<readonly PreferredVip[]> {
  return {
    key: `address:preferred-vips ${addresses.join(' ')}`,
    sh: sh`${withSbin}
[ -e ${vipConfigPath} ] || exit 0
for address in ${addresses}; do
  turn=0
  while line=$(ip -o -4 addr show to "$address/32" | grep -v deprecated); do
    turn=$((turn + 1)); [ "$turn" -le ${scaled(2)} ] || { printf '%s\\n' "$line"; break; }
    sleep 1
  done
done`,
    parse: ({ stdout }) =>
      [...stdout.matchAll(/^\d+: (\S+)\s+inet ([\d.]+)\/32 /gm)].map(([, device = '', address = '']) => ({
        address,
        device,
      })),
    volatile: true,
  };
}
