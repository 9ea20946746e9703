import { sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';

/** A route of a host to a network that k3s would use. */
export interface RouteInto {
  readonly network: string;
  readonly interface: string;
  /** `undefined` for directly connected networks. */
  readonly gateway: string | undefined;
}

/** The routes that lead to networks or parts of them, such as those of a VPN. Source: `ip route show root`. */
export function routesInto(networks: readonly string[]): Fact<readonly RouteInto[]> {
  return {
    key: `address:routes-into ${networks.join(' ')}`,
    // A router can have thousands.
    sh: sh`for n in ${networks}; do case $n in *:*) ip -6 route show root "$n" ;; *) ip -4 route show root "$n" ;; esac; done 2>/dev/null | head -n 200; true`,
    parse: ({ stdout }) => parseRoutesInto(stdout),
  };
}

export function parseRoutesInto(stdout: string): readonly RouteInto[] {
  // 10.42.8.0/24 via 10.8.0.1 dev tun0 proto static metric 50
  // 10.42.0.0/23 dev eth0 proto kernel scope link src 10.42.0.5
  return stdout.split('\n').flatMap((line) => {
    const [, network, gateway, name] =
      /^([0-9a-fA-F.:]+(?:\/\d+)?) (?:via (\S+) )?dev (\S+)/.exec(line) ?? [];
    return network === undefined || name === undefined ? [] : [{ network, interface: name, gateway }];
  });
}
