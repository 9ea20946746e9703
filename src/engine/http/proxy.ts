import { BlockList, isIP } from 'node:net';
import { usageError } from '../../core/errors.ts';
import { proxyInvalid, proxyUnsupported } from './error-codes.ts';

/** A proxy from the environment. */
export interface WebProxy {
  /** `http://10.0.0.9:3128`, always with a port and never with a password. */
  readonly origin: string;
  /** `10.0.0.9:3128`. */
  readonly host: string;
  /** Without brackets. */
  readonly hostname: string;
  readonly port: number;
  /** The value of `proxy-authorization`, if its address has a user. */
  readonly authorization: string | undefined;
  /** The environment variable that sets this proxy. */
  readonly variable: string;
}

type Environment = Readonly<Record<string, string | undefined>>;

/** curl's default proxy ports. */
const defaultPorts = { http: 1080, https: 443 } as const;

/**
 * The proxy that curl would use for an address; `undefined` if it would connect directly. Unlike curl, this also reads HTTP_PROXY in
 * upper case: curl ignores it only because web servers set it from a request header.
 * @throws FleetError PROXY_ADDRESS
 * @see https://curl.se/docs/manpage.html#ENVIRONMENT
 */
export function proxyFor(
  { protocol, hostname }: URL,
  environment: Environment = process.env,
): WebProxy | undefined {
  const own = `${protocol.slice(0, -1)}_proxy`;
  // curl treats an empty variable as unset.
  const variable = [own, own.toUpperCase(), 'all_proxy', 'ALL_PROXY'].find((name) => environment[name]);
  const address = variable === undefined ? undefined : environment[variable];
  if (variable === undefined || address === undefined) return undefined;
  const noProxy = environment.no_proxy || environment.NO_PROXY || '';
  return matchesNoProxy(hostname, noProxy) ? undefined : proxyIn(address, variable);
}

/**
 * An entry of NO_PROXY that is meant to match a host but does not, because curl takes it literally: `mirror.lan:8080`, `[::1]`, `*.lan`.
 * @returns the entry, and how to write it
 */
export function misreadEntry(
  { hostname }: URL,
  environment: Environment = process.env,
): readonly [entry: string, better: string] | undefined {
  const entries = (environment.no_proxy || environment.NO_PROXY || '').split(/[\s,]+/);
  return entries
    .map(
      (entry) =>
        [
          entry,
          entry
            .replace(/^\*\.?/, '')
            .replace(/:\d+$/, '')
            .replace(/^\[(.*)\]$/, '$1'),
        ] as const,
    )
    .find(([entry, better]) => entry !== better && matchesNoProxy(hostname, better));
}

/** Whether a host matches a list in the format of NO_PROXY. */
function matchesNoProxy(hostname: string, list: string): boolean {
  if (list === '*') return true;
  const host = hostname.replace(/^\[|\]$/g, '');
  const name = dotless(host);
  return list.split(/[\s,]+/).some((entry) => {
    if (isIP(host) !== 0) return holds(entry, host);
    const domain = dotless(entry).replace(/^\./, '');
    return domain !== '' && (name === domain || name.endsWith(`.${domain}`));
  });
}

function dotless(name: string): string {
  return name.toLowerCase().replace(/\.$/, '');
}

/** Whether an address is the entry or in its network. As in curl, `/0` is the address alone. */
function holds(entry: string, address: string): boolean {
  const family = isIP(address) === 4 ? 'ipv4' : 'ipv6';
  const [, network = '', prefix] = /^([^/]+)(?:\/(\d+))?$/.exec(entry) ?? [];
  const bits = family === 'ipv4' ? 32 : 128;
  if (isIP(network) !== isIP(address) || Number(prefix ?? 0) > bits) return false;
  const block = new BlockList();
  block.addSubnet(network, Number(prefix ?? 0) || bits, family);
  return block.check(address, family);
}

function proxyIn(address: string, variable: string): WebProxy {
  const [, scheme = 'http', user, host = '', port] =
    /^(?:([a-z][a-z0-9+.-]*):\/{1,3})?(?:([^@/?#\s]*)@)?(\[[0-9a-f:.]+\]|[^@/?#:\s[\]]+)(?::(\d{1,5}))?(?:[/?#].*)?$/i.exec(
      address,
    ) ?? [];
  const kind = scheme.toLowerCase();
  if (host === '' || Number(port ?? 1) > 65_535) {
    throw usageError(proxyInvalid({ variable }));
  }
  if (kind !== 'http' && kind !== 'https') {
    throw usageError(proxyUnsupported({ variable, scheme: kind }));
  }
  const number = port === undefined ? defaultPorts[kind] : Number(port);
  return {
    origin: `${kind}://${host}:${number}`,
    host: `${host}:${number}`,
    hostname: host.replace(/^\[|\]$/g, ''),
    port: number,
    authorization: user === undefined ? undefined : basic(user),
    variable,
  };
}

function basic(user: string): string {
  const colon = user.indexOf(':');
  const [name, password] = colon < 0 ? [user, ''] : [user.slice(0, colon), user.slice(colon + 1)];
  return `Basic ${Buffer.from(`${unescaped(name)}:${unescaped(password)}`, 'latin1').toString('base64')}`;
}

/** Percent-decodes a string into one character per byte. A percent sign that escapes nothing stays. */
function unescaped(text: string): string {
  return Buffer.from(text)
    .toString('latin1')
    .replace(/%([0-9a-f]{2})/gi, (_all, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)));
}
