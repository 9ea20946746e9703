import { nearest } from '../../../core/nearest.ts';
import { maxTypoEdits } from '../../rules/supported-releases.ts';

/** The address of a cluster's database, without user name and password. */
export interface DatastoreEndpoint {
  /** fleet does not read the address of an `opaque` kind. An `unknown` one is in no release that fleet knows. */
  readonly kind: 'postgres' | 'mysql' | 'etcd' | 'nats' | 'sqlite' | 'memory' | 'opaque' | 'unknown';
  /** For messages: `postgres://10.0.0.5:5432/k3s`. */
  readonly shown: string;
  /** TCP addresses, of which one must answer. Empty for a socket, a file, or an address that fleet does not read. */
  readonly targets: readonly { readonly address: string; readonly port: number }[];
}

/** By scheme, with the default TCP port. Source: `drivers.Register` in pkg/drivers of kine 0.17. */
const kinds: Readonly<Record<string, { readonly kind: DatastoreEndpoint['kind']; readonly port?: number }>> =
  {
    postgres: { kind: 'postgres', port: 5432 },
    postgresql: { kind: 'postgres', port: 5432 },
    mysql: { kind: 'mysql', port: 3306 },
    etcd: { kind: 'etcd', port: 2379 },
    http: { kind: 'etcd', port: 2379 },
    https: { kind: 'etcd', port: 2379 },
    nats: { kind: 'nats', port: 4222 },
    jetstream: { kind: 'nats', port: 4222 },
    unix: { kind: 'etcd' },
    unixs: { kind: 'etcd' },
    sqlite: { kind: 'sqlite' },
    litestream: { kind: 'sqlite' },
    memory: { kind: 'memory' },
    split: { kind: 'opaque' },
    t4: { kind: 'opaque' },
  };

/**
 * Reads `datastore-endpoint`; `undefined` if it is malformed, or its scheme is misspelt.
 * @see https://docs.k3s.io/datastore#datastore-endpoint-format-and-functionality
 */
export function datastoreEndpoint(text: string): DatastoreEndpoint | undefined {
  if (text.startsWith('/')) return { kind: 'sqlite', shown: text, targets: [] };
  const [, scheme = '', rest = ''] = /^([a-z][a-z\d+.-]*):\/\/(.*)$/is.exec(text) ?? [];
  const known = Object.hasOwn(kinds, scheme) ? kinds[scheme] : undefined;
  const isTypo = nearest(scheme, Object.keys(kinds), scheme.length < 4 ? 1 : maxTypoEdits) !== undefined;
  if (known === undefined && (scheme === '' || isTypo)) return undefined;
  const kind = known?.kind ?? 'unknown';
  if (known?.port !== undefined) return kind === 'mysql' ? mysql(rest) : urls(kind, scheme, known.port, rest);
  // In an unfamiliar syntax, any part can be a password.
  const path = kind === 'opaque' || kind === 'unknown' || rest.includes('@') ? '' : rest.split('?')[0];
  const isInMemory = kind === 'sqlite' && /:memory:|[?&]mode=memory/.test(rest);
  return { kind: isInMemory ? 'memory' : kind, shown: `${scheme}://${path}`, targets: [] };
}

/** Reads `user:password@tcp(host:3306)/database?parameters`. The password can contain `@` and `/`, so the last ones count. */
function mysql(rest: string): DatastoreEndpoint | undefined {
  const slash = rest.lastIndexOf('/');
  // Without an address, kine uses the local socket.
  if (slash < 0 && rest !== '') return undefined;
  const location = rest.slice(rest.lastIndexOf('@', slash) + 1, slash);
  const [, protocol = '', address = ''] = /^(\w*)(?:\((.*)\))?$/.exec(location) ?? [];
  const database = rest.slice(slash + 1).split('?')[0];
  if (protocol === 'unix' || location === '')
    return { kind: 'mysql', shown: `mysql://${location}/${database}`, targets: [] };
  const target = targetOf(address, 3306);
  return {
    kind: 'mysql',
    shown: `mysql://${protocol}(${target.shown})/${database}`,
    targets: [target],
  };
}

/** Reads `user:password@host:port,host:port/database?parameters`. For etcd, every endpoint has its own scheme. */
function urls(
  kind: DatastoreEndpoint['kind'],
  scheme: string,
  port: number,
  rest: string,
): DatastoreEndpoint {
  const [beforeQuery = ''] = rest.split('?');
  const parts = beforeQuery.split(',').map((part) => part.trim().replace(/^[a-z]+:\/\//i, ''));
  const database =
    parts
      .at(-1)
      ?.replace(/^[^/]*/, '')
      .replace(/\/$/, '') ?? '';
  const targets = parts
    .map((part) => part.slice(part.lastIndexOf('@') + 1).split('/')[0] ?? '')
    .filter((part) => part !== '')
    .map((part) => targetOf(part, port));
  return {
    kind,
    shown: `${scheme}://${targets.map(({ shown }) => shown).join(',')}${kind === 'etcd' ? '' : database}`,
    targets,
  };
}

/** Reads `host`, `host:port`, `[::1]:port`, or `:port` for the host itself. */
function targetOf(
  text: string,
  defaultPort: number,
): DatastoreEndpoint['targets'][number] & { readonly shown: string } {
  const [, bracketed, plain, port] = /^(?:\[([^\]]*)\]|([^:]*))(?::(\d+))?$/.exec(text) ?? [];
  const address = bracketed ?? plain ?? text;
  const target = { address: address === '' ? '127.0.0.1' : address, port: Number(port ?? defaultPort) };
  return { ...target, shown: `${bracketed === undefined ? address : `[${address}]`}:${target.port}` };
}
