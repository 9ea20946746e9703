import { usageError } from '../core/errors.ts';
import { Secret } from '../core/secrets/secret.ts';
import { splitWords } from '../core/words.ts';
import type { Become } from './connection.ts';
import { invalidConnectionVariable, invalidJumpHost, unclosedQuoteInSshArgs } from './error-codes.ts';
import { type HostKeyMode, hostKeyMode, portNumber } from './ssh-args.ts';

export type Transport = 'ssh2' | 'openssh' | 'local';

/** The connection settings of one host in the inventory, with all templates resolved. */
export interface ConnectionSettings {
  /** The inventory name. */
  readonly name: string;
  readonly ansible_host?: string;
  readonly ansible_port?: number | string;
  readonly ansible_user?: string;
  /** `ssh` (also under Ansible's other names for it, `smart` and `paramiko`), `local`, or `openssh` for the system's ssh. */
  readonly ansible_connection?: string;
  readonly ansible_ssh_private_key_file?: string;
  readonly ansible_password?: string | Secret;
  readonly ansible_become?: boolean;
  readonly ansible_become_method?: string;
  readonly ansible_become_user?: string;
  readonly ansible_become_password?: string | Secret;
  readonly ansible_ssh_args?: string;
  readonly ansible_ssh_common_args?: string;
  readonly ansible_ssh_extra_args?: string;
  readonly ansible_ssh_host_key_checking?: boolean | string;
  /** Seconds. */
  readonly ansible_ssh_timeout?: number | string;
  /** `ssh2` (the default) or `openssh`: the system's ssh, for certificates, FIDO keys, GSSAPI and post-quantum-only servers. */
  readonly fleet_ssh_transport?: string;
}

export function transportOf(settings: ConnectionSettings): Transport {
  const connection = settings.ansible_connection ?? 'ssh';
  const transport = settings.fleet_ssh_transport ?? 'ssh2';
  if (transport !== 'ssh2' && transport !== 'openssh') {
    throw usageError(invalidConnectionVariable({ variable: 'ssh_transport', value: transport }));
  }
  switch (connection.replace(/^ansible\.builtin\./, '')) {
    case 'local':
      return 'local';
    case 'openssh':
      return 'openssh';
    case 'ssh':
    case 'smart':
    case 'paramiko':
    case 'paramiko_ssh':
      return transport;
    default:
      throw usageError(invalidConnectionVariable({ variable: 'ansible_connection', value: connection }));
  }
}

export function hostKeyCheckingOf(settings: ConnectionSettings): HostKeyMode | undefined {
  const value = settings.ansible_ssh_host_key_checking;
  if (value === undefined) return undefined;
  return typeof value === 'boolean' ? (value ? 'yes' : 'no') : hostKeyMode(value);
}

export function timeoutOf(settings: ConnectionSettings): number | undefined {
  const value = settings.ansible_ssh_timeout;
  if (value === undefined) return undefined;
  const seconds = Number(value);
  if (Number.isFinite(seconds) && seconds > 0) return seconds * 1000;
  throw usageError(invalidConnectionVariable({ variable: 'ansible_ssh_timeout', value }));
}

export function words(text: string): readonly string[] {
  const split = splitWords(text, 'python');
  if (split !== undefined) return split;
  throw usageError(unclosedQuoteInSshArgs({ args: text }));
}

export function secretOf(value: string | Secret | undefined): Secret | undefined {
  return typeof value === 'string' ? new Secret(value) : value;
}

export function parseHop(spec: string): { host: string; user?: string; port?: number } {
  const match =
    /^(?:ssh:\/\/)?(?:([^@]*)@)?(?:\[([^\]]+)\]|([^:]+|[0-9a-fA-F:]*:[0-9a-fA-F:]*:[0-9a-fA-F:.]*))(?::(\d+))?\/?$/.exec(
      spec,
    );
  const host = match?.[2] ?? match?.[3];
  if (host === undefined) throw usageError(invalidJumpHost({ spec }));
  return {
    host,
    user: match?.[1],
    port: match?.[4] === undefined ? undefined : portNumber(match[4]),
  };
}

/** The host name of the last hop in a ProxyJump. */
export function lastHop(proxyJump: string): string {
  return parseHop(proxyJump.split(',').at(-1)?.trim() ?? '').host;
}

/** In ssh's config `none` switches a proxy off. */
export function enabledProxy(proxy: string | undefined): string | undefined {
  return proxy === undefined || proxy === '' || proxy.toLowerCase() === 'none' ? undefined : proxy;
}

/** The become settings in a host's variables; `undefined` for the login user. @throws FleetError CONNECTION_SETTING_INVALID */
export function becomeOf(settings: Omit<ConnectionSettings, 'name'>): Become | undefined {
  if (settings.ansible_become !== true) return undefined;
  const method = (settings.ansible_become_method ?? 'sudo').replace(
    /^(ansible\.builtin|community\.general)\./,
    '',
  );
  if (method !== 'sudo' && method !== 'doas' && method !== 'su') {
    throw usageError(invalidConnectionVariable({ variable: 'ansible_become_method', value: method }));
  }
  const password = secretOf(settings.ansible_become_password);
  return {
    method,
    user: settings.ansible_become_user ?? 'root',
    password,
  };
}
