import { join } from 'node:path';
import { type DialOptions, dialOptions } from '../core/dial-options.ts';
import { FleetError, usageError } from '../core/errors.ts';
import { urlHost } from '../core/host-address.ts';
import { expandVariables, userName } from '../core/local-system.ts';
import { kept, oncePer } from '../core/once-per.ts';
import type { Secret } from '../core/secrets/secret.ts';
import { scaled } from '../core/timeout-factor.ts';
import type { Become } from './connection.ts';
import {
  type ControlNode,
  controlNode,
  localPath,
  localUserName,
  systemSshDirectory,
  unsupportedTransport,
} from './control-node.ts';
import { jumpHostLoop } from './error-codes.ts';
import {
  becomeOf,
  type ConnectionSettings,
  enabledProxy,
  hostKeyCheckingOf,
  lastHop,
  parseHop,
  secretOf,
  timeoutOf,
  transportOf,
  words,
} from './read-settings.ts';
import {
  type HostKeyMode,
  parseSshArgs,
  portNumber,
  type SshSettings,
  withoutUndefined,
} from './ssh-args.ts';
import { SshConfigFile } from './ssh-config-file.ts';
import { agentSocket, expandHostName, expandPath, expandProxy, type Tokens } from './ssh-tokens.ts';

/** The resolved connection settings of one host. The inventory overrides ssh's config, which overrides the defaults. */
export interface Target {
  /** The inventory name. */
  readonly name: string;
  readonly transport: 'ssh2' | 'openssh' | 'local';
  /** Whether to fall back to the system's ssh if the built-in client cannot log in. Only if ssh_transport is not set. */
  readonly mayUseOpenssh: boolean;
  /** Name or address to connect to; IPv6 without brackets. */
  readonly hostName: string;
  readonly port: number;
  readonly user: string;
  readonly password?: Secret;
  /** Absolute paths, in the order to try. */
  readonly identityFiles: readonly string[];
  /** Whether the files were set by the user; a missing default file is not an error. */
  readonly hasExplicitIdentities: boolean;
  readonly identitiesOnly: boolean;
  /** Only the system's ssh can use them. */
  readonly certificateFiles: readonly string[];
  /** The agent's socket or Windows pipe; `undefined` for none. */
  readonly agentSocket?: string;
  /** Hosts to go through, the first hop first. */
  readonly jumps: readonly Target[];
  /** With its tokens expanded. Never set together with `jumps`. */
  readonly proxyCommand?: string;
  readonly hostKeyMode: HostKeyMode;
  /** The name to look up in known_hosts, if not `hostName`. */
  readonly hostKeyAlias?: string;
  readonly hashKnownHosts: boolean;
  readonly userKnownHostsFiles: readonly string[];
  readonly globalKnownHostsFiles: readonly string[];
  /** Timeout for the whole login. */
  readonly connectTimeoutMs: number;
  /** Timeout for the TCP connection; sshd then has twice as long to send its banner. Default: `connectTimeoutMs`. */
  readonly dialTimeoutMs?: number | undefined;
  readonly keepaliveIntervalMs: number;
  readonly keepaliveCountMax: number;
  readonly addressFamily: 'any' | 'inet' | 'inet6';
  /** The user that the host's commands run as; `undefined` for the login user. */
  readonly become?: Become;
  /** The inventory's ssh arguments, for the openssh transport and for the commands that errors suggest. */
  readonly sshArgs: readonly string[];
  /** The host's name in the ssh config: ansible_host, or the inventory name. */
  readonly alias: string;
  /** The inventory's ssh options that the ssh2 transport ignores. */
  readonly ignoredOptions: readonly string[];
}

/** Tests override the platform, environment and home directory. */
export interface ResolveOptions extends Partial<ControlNode> {
  /** ~/.ssh/config, read once per run. */
  readonly sshConfig?: SshConfigFile;
  readonly connectTimeoutMs?: number;
  readonly dialTimeoutMs?: number | undefined;
  /** From the command line: overrides the inventory, its ssh arguments and the ssh config. */
  readonly hostKeyMode?: HostKeyMode | undefined;
}

/** Ansible's default is 10 s for the TCP connection alone; this timeout covers the whole login. */
const CONNECT_TIMEOUT_MS = 20_000;
const KEEPALIVE_INTERVAL_MS = 15_000;
const KEEPALIVE_COUNT_MAX = 4;
const DEFAULT_KEYS = ['id_ed25519', 'id_ecdsa', 'id_rsa'];

/**
 * Decides how to reach a host. Reads the ssh config, and starts `ssh -G` only if that has relevant settings.
 * @throws FleetError `SSH_ARGS_INVALID`, `CONNECTION_SETTING_INVALID`, `SSH_CONFIG_INVALID`, naming the host.
 */
export async function resolveTarget(
  settings: ConnectionSettings,
  options: ResolveOptions = {},
): Promise<Target> {
  try {
    return await resolve(settings, options);
  } catch (error) {
    throw error instanceof FleetError ? error.within({ host: settings.name }) : error;
  }
}

async function resolve(settings: ConnectionSettings, options: ResolveOptions): Promise<Target> {
  const args = [settings.ansible_ssh_args, settings.ansible_ssh_common_args, settings.ansible_ssh_extra_args]
    .filter((text) => text !== undefined)
    .flatMap((text) => words(text));
  const parsed = parseSshArgs(args);
  const alias = (settings.ansible_host ?? settings.name).replace(/^\[(.*)\]$/, '$1');
  const machine = controlNode(options);
  const keyFile = settings.ansible_ssh_private_key_file;
  // On ssh's command line the first mention wins, and Ansible puts the user's arguments before its own variables.
  const inventory: SshSettings = withoutUndefined({
    ...parsed.settings,
    port:
      parsed.settings.port ??
      (settings.ansible_port === undefined ? undefined : portNumber(settings.ansible_port)),
    user: settings.ansible_user ?? parsed.settings.user,
    identityFiles: [
      keyFile && expandVariables(keyFile, machine.env),
      ...(parsed.settings.identityFiles ?? []),
    ].filter((file) => file !== undefined),
    strictHostKeyChecking:
      options.hostKeyMode ?? parsed.settings.strictHostKeyChecking ?? hostKeyCheckingOf(settings),
    connectTimeoutMs: parsed.settings.connectTimeoutMs ?? timeoutOf(settings),
  });
  const config =
    inventory.configFile === undefined
      ? (options.sshConfig ?? new SshConfigFile())
      : configFile(inventory.configFile, options);
  const transport = transportOf(settings);
  const problem = unsupportedTransport(transport, machine);
  if (problem !== undefined) throw usageError(problem);
  const target = await complete(settings.name, alias, inventory, transport, config, options, []);
  return {
    ...target,
    password: secretOf(settings.ansible_password),
    become: becomeOf(settings),
    sshArgs: args,
    mayUseOpenssh:
      settings.fleet_ssh_transport === undefined && unsupportedTransport('openssh', machine) === undefined,
    ignoredOptions: parsed.unknown,
  };
}

/** Shared by the hosts of one run. A later run in the same process reads the files again. */
const configFilesOf = oncePer((_run: object) => new Map<string, SshConfigFile>());

function configFile(path: string, options: ResolveOptions): SshConfigFile {
  const file = path === 'none' ? path : localPath(path, controlNode(options));
  return kept(configFilesOf(options.sshConfig ?? options), file, () => new SshConfigFile({ file }));
}

async function complete(
  name: string,
  alias: string,
  explicit: SshSettings,
  transport: Target['transport'],
  config: SshConfigFile,
  options: ResolveOptions,
  via: readonly string[],
): Promise<Target> {
  const machine = controlNode(options);
  const { home } = machine;
  const file = transport === 'local' ? {} : await config.settingsOf(alias, explicit);
  const merged: SshSettings = { ...file, ...withoutUndefined(explicit) };
  const hostName = (
    explicit.hostName === undefined ? (file.hostName ?? alias) : expandHostName(explicit.hostName, alias)
  ).replace(/^\[(.*)\]$/, '$1');
  const port = merged.port ?? 22;
  const user = merged.user ?? (transport === 'local' ? userName() : localUserName(machine));
  // As on ssh's command line, a proxy of either kind in the inventory overrides both kinds in the config.
  const proxies = explicit.proxyJump === undefined && explicit.proxyCommand === undefined ? file : explicit;
  const proxyCommand = enabledProxy(proxies.proxyCommand);
  const tokens: Tokens = {
    ...machine,
    ...{ host: hostName, alias, hostKeyAlias: merged.hostKeyAlias, port, user, jump: '' },
  };
  const proxyJump = enabledProxy(proxies.proxyJump && expandProxy('ProxyJump', proxies.proxyJump, tokens));
  const withJump = { ...tokens, jump: proxyJump === undefined ? '' : lastHop(proxyJump) };
  const named = [...(explicit.identityFiles ?? []), ...(file.identityFiles ?? [])];
  const knownHosts = merged.userKnownHostsFiles;
  const jumps =
    transport === 'openssh' || proxyJump === undefined
      ? []
      : await resolveJumps(proxyJump, name, explicit, config, options, [...via, alias]);
  return {
    name,
    transport,
    mayUseOpenssh: false,
    hostName,
    port,
    user,
    identityFiles:
      named.length > 0
        ? named.map((path) => expandPath('IdentityFile', path, withJump))
        : DEFAULT_KEYS.map((key) => join(home, '.ssh', key)),
    hasExplicitIdentities: named.length > 0,
    identitiesOnly: merged.identitiesOnly ?? false,
    certificateFiles: [...(explicit.certificateFiles ?? []), ...(file.certificateFiles ?? [])].map((path) =>
      expandPath('CertificateFile', path, withJump),
    ),
    agentSocket: agentSocket(merged.identityAgent, withJump),
    jumps,
    proxyCommand: proxyCommand && expandProxy('ProxyCommand', proxyCommand, tokens),
    hostKeyMode: merged.strictHostKeyChecking ?? 'yes',
    hostKeyAlias: merged.hostKeyAlias,
    hashKnownHosts: merged.hashKnownHosts ?? false,
    userKnownHostsFiles:
      knownHosts?.map((path) => expandPath('UserKnownHostsFile', path, withJump)) ??
      ['known_hosts', 'known_hosts2'].map((path) => join(home, '.ssh', path)),
    globalKnownHostsFiles:
      merged.globalKnownHostsFiles?.map((path) => localPath(path, machine)) ??
      ['ssh_known_hosts', 'ssh_known_hosts2'].map((name) => join(systemSshDirectory(machine), name)),
    connectTimeoutMs: scaled(merged.connectTimeoutMs || options.connectTimeoutMs || CONNECT_TIMEOUT_MS),
    dialTimeoutMs: options.dialTimeoutMs === undefined ? undefined : scaled(options.dialTimeoutMs),
    keepaliveIntervalMs: merged.keepaliveIntervalMs ?? KEEPALIVE_INTERVAL_MS,
    keepaliveCountMax: scaled(merged.keepaliveCountMax ?? KEEPALIVE_COUNT_MAX),
    addressFamily: merged.addressFamily ?? 'any',
    sshArgs: [],
    alias,
    ignoredOptions: [],
  };
}

/** `[user@]host[:port]` or `ssh://…`, several with commas. Each hop has the user, port and keys of its own ssh config. */
async function resolveJumps(
  text: string,
  name: string,
  origin: SshSettings,
  config: SshConfigFile,
  options: ResolveOptions,
  via: readonly string[],
): Promise<readonly Target[]> {
  const hops: Target[] = [];
  for (const [index, spec] of text.split(',').entries()) {
    const hop = parseHop(spec.trim());
    // Only the first hop can have its own ProxyJump: the others are reached through the hop before.
    if (index === 0 && via.includes(hop.host))
      throw usageError(jumpHostLoop({ proxyJump: text, hop: hop.host }));
    const target = await complete(
      `${name} (jump host ${hop.host})`,
      hop.host,
      withoutUndefined({
        user: hop.user,
        port: hop.port,
        // Host key checking and known_hosts apply to all hops; identities and proxies do not.
        strictHostKeyChecking: origin.strictHostKeyChecking,
        userKnownHostsFiles: origin.userKnownHostsFiles,
        proxyJump: index > 0 ? 'none' : undefined,
      }),
      'ssh2',
      config,
      options,
      via,
    );
    hops.push(...target.jumps, { ...target, jumps: [] });
  }
  return hops;
}

/** `host:port`, with IPv6 addresses in brackets. */
export function formatAddress(target: Pick<Target, 'hostName' | 'port'>): string {
  return `${urlHost(target.hostName)}:${target.port}`;
}

/** A chain of jump hosts in the form of `ssh -J`. Also the key under which hosts share it. */
export function jumpChainKey(jumps: readonly Target[]): string {
  return jumps.map((jump) => `${jump.user}@${formatAddress(jump)}`).join(',');
}

/** The host's name and port in known_hosts. */
export function knownAs({ hostKeyAlias, hostName, port }: Target): readonly [string, number] {
  return hostKeyAlias === undefined ? [hostName, port] : [hostKeyAlias, 22];
}

export function dialOptionsOf({ connectTimeoutMs, dialTimeoutMs = connectTimeoutMs }: Target): DialOptions {
  return dialOptions(Math.min(connectTimeoutMs, dialTimeoutMs));
}
