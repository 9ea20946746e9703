import { isIP } from 'node:net';

export interface HostAddress {
  readonly interface: string;
  readonly family: 'ipv4' | 'ipv6';
  readonly address: string;
  readonly prefixLength: number;
  readonly scope: string;
}

export interface DefaultRoute {
  readonly interface: string;
  readonly gateway: string | undefined;
  /** The source address of packets on this route. */
  readonly address: string | undefined;
}

/** An address with the other words of its line, among them its flags: `secondary`, `temporary`, `tentative`, `peer`. */
export interface ListedAddress extends HostAddress {
  readonly words: readonly string[];
}

/** Addresses enter the firewalls and hosts files of other nodes, where a name would be resolved and `0.0.0.0` may mean everyone. */
function isHostAddress(text = ''): boolean {
  return isIP(text) !== 0 && !/^[0.:]+$/.test(text);
}

/** Reads the output of `ip -o addr show`. */
export function parseAddresses(lines: readonly string[]): ListedAddress[] {
  return lines.flatMap((line) => {
    // 2: eth0    inet 10.0.0.5/24 brd 10.0.0.255 scope global eth0\       valid_lft forever preferred_lft forever
    const match = /^\d+:\s+(\S+)\s+(inet6?)\s+([0-9a-fA-F.:]+)(?:\/(\d+))?(.*?\bscope (\S+).*)/.exec(line);
    if (match === null) return [];
    const [, name = '', kind, address = '', prefix, rest = '', scope = ''] = match;
    if (!isHostAddress(address)) return [];
    const family = kind === 'inet6' ? 'ipv6' : 'ipv4';
    const prefixLength = Number(prefix ?? (family === 'ipv4' ? 32 : 128));
    return [{ interface: name, family, address, prefixLength, scope, words: rest.split(/[\s\\]+/) }];
  });
}

// /sys/class/net/eth0 1500
export function parseInterfaceValue(line: string): readonly [string, string] {
  const [path = '', value = ''] = line.split(' ');
  return [path.slice('/sys/class/net/'.length), value];
}

// default via 10.0.0.1 dev eth0 proto dhcp src 10.0.0.5 metric 100
// 1.1.1.1 via 10.0.0.1 dev eth0 src 10.0.0.5 uid 0
export function parseRoute(rows: readonly string[]): DefaultRoute | undefined {
  const route = rows.find((line) => line.startsWith('default'));
  const taken = rows.find((line) => / src /.test(line) && !line.startsWith('default'));
  const line = taken ?? route;
  if (line === undefined || /unreachable|prohibit/.test(line)) return undefined;
  const word = (key: string, text: string | undefined) =>
    new RegExp(`\\b${key} (\\S+)`).exec(text ?? '')?.[1];
  const device = word('dev', line);
  if (device === undefined) return undefined;
  return {
    interface: device,
    gateway: word('via', line) ?? word('via', route),
    address: [word('src', line), word('src', route)].find(isHostAddress),
  };
}
