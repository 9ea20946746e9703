import { isIP } from 'node:net';
import { type FleetError, usageError } from '../core/errors.ts';
import { orElse } from '../core/or-else.ts';
import { Secret } from '../core/secrets/secret.ts';
import { invalidQueueUrl, type UrlFlaw } from './error-codes.ts';

export interface QueueAddress {
  /** Without user and password. */
  readonly shown: string;
  readonly host: string;
  readonly port: number;
  readonly database: number;
  readonly user?: string;
  readonly password?: Secret;
  /** Set for TLS. A server name for SNI must not be an IP address. */
  readonly tls?: { readonly servername?: string };
}

const DEFAULT_PORT = 6379;

/** @param origin the flag or variable that has the URL. @throws FleetError QUEUE_ADDRESS, which quotes no part of the URL */
export function parseQueueAddress(text: string, origin: string): QueueAddress {
  const wrong = (flaw: UrlFlaw): FleetError => usageError(invalidQueueUrl({ origin, flaw }));
  if (!/^rediss?:\/\//i.test(text.trim())) throw wrong('scheme');
  const url = orElse(() => new URL(text.trim()), undefined);
  if (url === undefined || url.hostname === '') throw wrong('host');
  if (url.search !== '' || url.hash !== '') throw wrong('query');
  if (!/^(?:\/\d{0,5})?$/.test(url.pathname)) throw wrong('path');
  const login = orElse(() => [url.username, url.password].map(decodeURIComponent), undefined);
  if (login === undefined) throw wrong('escape');
  // As for redis-cli, a single word before the @ is the password.
  const [user = '', password = ''] = url.password === '' ? ['', ...login] : login;
  const host = url.hostname.replace(/^\[|\]$/g, '');
  const port = url.port === '' ? DEFAULT_PORT : Number(url.port);
  const database = Number(url.pathname.slice(1));
  return {
    shown: `${url.protocol}//${url.hostname}:${port}${database === 0 ? '' : `/${database}`}`,
    host,
    port,
    database,
    ...(user === '' ? {} : { user }),
    ...(password === '' ? {} : { password: new Secret(password) }),
    ...(url.protocol === 'rediss:' ? { tls: isIP(host) === 0 ? { servername: host } : {} } : {}),
  };
}
