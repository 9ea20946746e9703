import { execFile } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import pLimit from 'p-limit';
import SSHConfig from 'ssh-config';
import { usageError } from '../core/errors.ts';
import { homeFolder, passwdHome } from '../core/local-system.ts';
import { cacheByString, kept } from '../core/once-per.ts';
import { scaled } from '../core/timeout-factor.ts';
import {
  type ControlNode,
  controlNode,
  isLocalUserName,
  printedPaths,
  systemSshDirectory,
} from './control-node.ts';
import { sshConfigRefused, sshConfigTimedOut } from './error-codes.ts';
import { collect, type SshSettings } from './ssh-args.ts';
import { ConfigScan } from './ssh-config-scan.ts';

/** Not `runProgram`: loading execa would add 35 ms to the start of every run of a user with an ssh config. */
const run = promisify(execFile);

/** `ssh -G` queries DNS if the config sets CanonicalizeHostname, and runs the commands of `Match exec`. */
const SSH_G_TIMEOUT_MS = scaled(30_000);

/** `ssh -G` needs 6 ms of processor time, so more processes at once are not faster. */
const resolving = pLimit(4);

export interface SshConfigOptions {
  /** Replaces ~/.ssh/config and the system-wide config (as `ssh -F`); `none` for no file at all. */
  readonly file?: string;
  /** For tests. */
  readonly machine?: ControlNode;
}

/** Settings that override the ssh config, and so are known before it is read. */
export type ConfigOverrides = Pick<SshSettings, 'hostName' | 'hostKeyAlias' | 'user' | 'port' | 'tag'>;

/** Results by host group, with the host that `ssh -G` was run for. */
type Results = Map<string, { readonly queriedHost: string; readonly settings: Promise<SshSettings> }>;

/** Each run reads the config again. As long as it is the same, the runs of many clusters share the results. */
const resultsByConfig = cacheByString((): Results => new Map());

/**
 * The settings of hosts in ~/.ssh/config, read by `ssh -G` (which knows Include and Match) or, if no ssh is installed, by the
 * ssh-config package. Starts no ssh if no config has a relevant setting, and only one for all hosts that get the same settings.
 */
export class SshConfigFile {
  readonly #file: string | undefined;
  readonly #explicit: boolean;
  readonly #scan: ConfigScan;
  readonly #machine: ControlNode;
  readonly #results: Results;

  constructor(options: SshConfigOptions = {}) {
    this.#explicit = options.file !== undefined && options.file !== 'none';
    // Unlike fleet's other files, ssh's do not depend on HOME.
    this.#machine = options.machine ?? controlNode({ home: passwdHome() || homeFolder() });
    const user = join(this.#machine.home, '.ssh', 'config');
    const sources =
      options.file === 'none'
        ? []
        : options.file !== undefined
          ? [options.file]
          : [user, join(systemSshDirectory(this.#machine), 'ssh_config')];
    this.#file =
      options.file === 'none' ? undefined : (options.file ?? (existsSync(user) ? user : undefined));
    this.#scan = new ConfigScan(sources, this.#machine);
    const identity = options.machine === undefined ? this.#scan.identity : undefined;
    this.#results =
      identity === undefined
        ? new Map()
        : resultsByConfig([this.#explicit, process.env.PATH, identity].join('\0'));
  }

  /** @throws FleetError `SSH_CONFIG_INVALID` with ssh's error message. */
  async settingsOf(host: string, overrides: ConfigOverrides = {}): Promise<SshSettings> {
    if (this.#scan.isIrrelevant) return {};
    const args = this.#scan.dependsOnLogin ? argumentsFor(overrides) : [];
    const group = [this.#scan.groupOf(host), ...args].join('\0');
    const cached = kept(this.#results, group, () => ({
      queriedHost: host,
      settings: this.#resolve(host, args),
    }));
    const settings = await cached.settings;
    if (cached.queriedHost === host || settings.hostName === undefined) return settings;
    // ssh expanded HostName for the host that it was run for. Find the HostName line that produced the value.
    const written = [...this.#scan.hostNames].filter(
      (name) => name.includes('%') && expandedHostName(name, cached.queriedHost) === settings.hostName,
    );
    const [template] = written;
    if (template === undefined) return settings;
    if (written.length === 1 && !this.#scan.hostNames.has(settings.hostName))
      return { ...settings, hostName: expandedHostName(template, host) };
    return kept(this.#results, `${host}\0${group}`, () => ({
      queriedHost: host,
      settings: this.#resolve(host, args),
    })).settings;
  }

  #resolve(host: string, login: readonly string[]): Promise<SshSettings> {
    const settings = resolving(() => this.#run(host, login));
    // A later run may succeed.
    settings.catch(() => this.#results.clear());
    return settings;
  }

  async #run(host: string, login: readonly string[]): Promise<SshSettings> {
    const args = [
      '-G',
      ...(this.#explicit && this.#file !== undefined ? ['-F', this.#file] : []),
      ...login,
      '--',
      host,
    ];
    try {
      const { stdout } = await run('ssh', args, { timeout: SSH_G_TIMEOUT_MS });
      return readDump(stdout, host, this.#machine);
    } catch (error) {
      const failure = error as { code?: unknown; killed?: boolean; stderr?: string; message: string };
      if (failure.code === 'ENOENT') return this.#withoutClient(host);
      const problem =
        failure.killed === true
          ? sshConfigTimedOut({ host, args, timeoutMs: SSH_G_TIMEOUT_MS })
          : sshConfigRefused({ host, args, output: (failure.stderr || failure.message).trim() });
      throw usageError({ ...problem, cause: error });
    }
  }

  #withoutClient(host: string): SshSettings {
    if (this.#file === undefined || !existsSync(this.#file)) return {};
    const computed = SSHConfig.parse(readFileSync(this.#file, 'utf8')).compute(host, { ignoreCase: true });
    const pairs = Object.entries(computed).flatMap(([keyword, value]) =>
      (Array.isArray(value) ? value : [value]).map((one) => [keyword.toLowerCase(), String(one)] as const),
    );
    const { settings } = collect(pairs);
    return settings.hostName === undefined
      ? settings
      : { ...settings, hostName: settings.hostName.replaceAll('%h', host).replaceAll('%%', '%') };
  }
}

/** Expands `%h` and `%%` in a HostName. ssh refuses other tokens. */
function expandedHostName(hostName: string, host: string): string {
  return hostName.replace(/%([%h])/g, (_all, token) => (token === 'h' ? host : '%')).toLowerCase();
}

function argumentsFor({ hostName, hostKeyAlias, user, port, tag }: ConfigOverrides): readonly string[] {
  return [
    ...(hostName === undefined ? [] : [`-oHostName=${hostName}`]),
    ...(hostKeyAlias === undefined ? [] : [`-oHostKeyAlias=${hostKeyAlias}`]),
    ...(user === undefined ? [] : ['-l', user]),
    ...(port === undefined ? [] : ['-p', String(port)]),
    ...(tag === undefined ? [] : ['-P', tag]),
  ];
}

/** `ssh -G` also prints the options that are not set, with ssh's defaults, which must not override fleet's. */
function readDump(dump: string, host: string, machine: ControlNode): SshSettings {
  const pairs = dump
    .split(/\r?\n/)
    .map((line) => {
      const space = line.indexOf(' ');
      return [line.slice(0, space).toLowerCase(), line.slice(space + 1)] as const;
    })
    .filter(([keyword, value]) => keyword !== '' && !isDefault(keyword, value, host, machine))
    .map(([keyword, value]) => [keyword, PRINTED[keyword]?.(value, machine) ?? value] as const);
  return collect(pairs).settings;
}

/** Values that `ssh -G` prints in another form than a config has: without quotes, and with the tokens replaced. */
const PRINTED: Readonly<Record<string, (value: string, machine: ControlNode) => string>> = {
  userknownhostsfile: (paths, machine) => quotedPaths(paths.replaceAll('%', '%%'), machine),
  globalknownhostsfile: quotedPaths,
  identityagent: (path) => path.replaceAll('%', '%%'),
};

function quotedPaths(paths: string, machine: ControlNode): string {
  return printedPaths(paths, machine)
    .map((path) => `"${path.replace(/["\\]/g, '\\$&')}"`)
    .join(' ');
}

/** ssh's defaults, as `ssh -G` prints them. */
const DEFAULTS: Readonly<Record<string, RegExp>> = {
  port: /^22$/,
  identityfile: /^~\/\.ssh\/id_(rsa|dsa|ecdsa|ecdsa_sk|ed25519|ed25519_sk|xmss|mldsa\w*)$/,
  stricthostkeychecking: /^ask$/,
  userknownhostsfile: /(^|\s)~?\S*\/\.ssh\/known_hosts\s.*known_hosts2/,
  globalknownhostsfile: /^\/etc\/ssh\/ssh_known_hosts /,
  addressfamily: /^any$/,
  serveraliveinterval: /^0$/,
  serveralivecountmax: /^3$/,
  identitiesonly: /^no$/,
  hashknownhosts: /^no$/,
  proxyjump: /^(none)?$/,
  proxycommand: /^(none)?$/,
};

function isDefault(keyword: string, value: string, host: string, machine: ControlNode): boolean {
  if (keyword === 'hostname') return value === host.toLowerCase();
  if (keyword === 'user') return isLocalUserName(value, machine);
  return DEFAULTS[keyword]?.test(value) === true;
}
