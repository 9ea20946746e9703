import { execFile } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import pLimit from 'p-limit';
import SSHConfig from 'ssh-config';
import { usageError } from '../core/errors.ts';
import { homeFolder, listedHome } from '../core/local-system.ts';
import { kept } from '../core/once-per.ts';
import { quote } from '../core/shell.ts';
import { scaled } from '../core/timeout-factor.ts';
import { isOwnName, type OwnMachine, ownMachine, printedPaths, sharedSshFolder } from './own-machine.ts';
import { collect, type SshSettings } from './ssh-args.ts';
import { ConfigScan } from './ssh-config-scan.ts';

/** Not `runProgram`: loading execa would add 35 ms to the start of every run of a user with an ssh config. */
const run = promisify(execFile);

/** `ssh -G` asks the name server if the config wants canonical names, and runs the commands of `Match exec`. */
const ANSWER_WITHIN_MS = scaled(30_000);

/** `ssh -G` needs 6 ms of processor time, so more processes at once are not faster. */
const resolving = pLimit(4);

export interface SshConfigOptions {
  /** Another file than ~/.ssh/config and the system's (as `ssh -F`); `none` for no file at all. */
  readonly file?: string;
  /** For tests. */
  readonly machine?: OwnMachine;
}

/** What is known of a host before its ssh config is read, because it outranks the config. */
export type KnownBefore = Pick<SshSettings, 'hostName' | 'hostKeyAlias' | 'user' | 'port' | 'tag'>;

/**
 * The settings of hosts in ~/.ssh/config, read by `ssh -G` (which knows Include and Match) or, if no ssh is installed, by the
 * ssh-config package. Starts no ssh if no config has a relevant setting, and only one for all hosts that get the same settings.
 */
export class SshConfigFile {
  readonly #file: string | undefined;
  readonly #explicit: boolean;
  readonly #scan: ConfigScan;
  readonly #machine: OwnMachine;
  /** By the group of hosts, with the one that ssh was asked for. */
  readonly #answers = new Map<string, { readonly asked: string; readonly settings: Promise<SshSettings> }>();

  constructor(options: SshConfigOptions = {}) {
    this.#explicit = options.file !== undefined && options.file !== 'none';
    // Unlike fleet's other files, ssh's do not depend on HOME.
    this.#machine = options.machine ?? ownMachine({ home: listedHome() || homeFolder() });
    const user = join(this.#machine.home, '.ssh', 'config');
    const sources =
      options.file === 'none'
        ? []
        : options.file !== undefined
          ? [options.file]
          : [user, join(sharedSshFolder(this.#machine), 'ssh_config')];
    this.#file =
      options.file === 'none' ? undefined : (options.file ?? (existsSync(user) ? user : undefined));
    this.#scan = new ConfigScan(sources, this.#machine);
  }

  /** @throws FleetError `SSH_CONFIG_INVALID` with ssh's own complaint. */
  async settingsOf(host: string, before: KnownBefore = {}): Promise<SshSettings> {
    if (this.#scan.isSilent) return {};
    const args = this.#scan.dependsOnLogin ? argumentsFor(before) : [];
    const group = [this.#scan.groupOf(host), ...args].join('\0');
    const answer = kept(this.#answers, group, () => ({ asked: host, settings: this.#ask(host, args) }));
    const settings = await answer.settings;
    if (answer.asked === host || settings.hostName === undefined) return settings;
    // ssh has put the name of the host that was asked for into the HostName. Its lines tell which of them that was.
    const written = [...this.#scan.hostNames].filter(
      (name) => name.includes('%') && madeFrom(name, answer.asked) === settings.hostName,
    );
    const [template] = written;
    if (template === undefined) return settings;
    if (written.length === 1 && !this.#scan.hostNames.has(settings.hostName))
      return { ...settings, hostName: madeFrom(template, host) };
    return kept(this.#answers, `${host}\0${group}`, () => ({ asked: host, settings: this.#ask(host, args) }))
      .settings;
  }

  #ask(host: string, login: readonly string[]): Promise<SshSettings> {
    return resolving(() => this.#run(host, login));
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
      const { stdout } = await run('ssh', args, { timeout: ANSWER_WITHIN_MS });
      return readDump(stdout, host, this.#machine);
    } catch (error) {
      const failure = error as { code?: unknown; killed?: boolean; stderr?: string; message: string };
      if (failure.code === 'ENOENT') return this.#withoutClient(host);
      const why =
        failure.killed === true
          ? `it gave no answer within ${ANSWER_WITHIN_MS / 1000} s (a name server, or a command of \`Match exec\`)`
          : (failure.stderr || failure.message).trim();
      throw usageError({
        code: 'SSH_CONFIG_INVALID',
        message: `ssh cannot read its config for ${host}: ${why}`,
        fix: `Correct it; \`${['ssh', ...args].map(quote).join(' ')}\` shows how ssh reads it.`,
        cause: error,
      });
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

/** What a HostName makes of the name of a host. ssh refuses other tokens. */
function madeFrom(hostName: string, host: string): string {
  return hostName.replace(/%([%h])/g, (_all, token) => (token === 'h' ? host : '%')).toLowerCase();
}

function argumentsFor({ hostName, hostKeyAlias, user, port, tag }: KnownBefore): readonly string[] {
  return [
    ...(hostName === undefined ? [] : [`-oHostName=${hostName}`]),
    ...(hostKeyAlias === undefined ? [] : [`-oHostKeyAlias=${hostKeyAlias}`]),
    ...(user === undefined ? [] : ['-l', user]),
    ...(port === undefined ? [] : ['-p', String(port)]),
    ...(tag === undefined ? [] : ['-P', tag]),
  ];
}

/** `ssh -G` also prints the options that are not set, with ssh's defaults, which must not override fleet's. */
function readDump(dump: string, host: string, machine: OwnMachine): SshSettings {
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
const PRINTED: Readonly<Record<string, (value: string, machine: OwnMachine) => string>> = {
  userknownhostsfile: (paths, machine) => quotedPaths(paths.replaceAll('%', '%%'), machine),
  globalknownhostsfile: quotedPaths,
  identityagent: (path) => path.replaceAll('%', '%%'),
};

function quotedPaths(paths: string, machine: OwnMachine): string {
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

function isDefault(keyword: string, value: string, host: string, machine: OwnMachine): boolean {
  if (keyword === 'hostname') return value === host.toLowerCase();
  if (keyword === 'user') return isOwnName(value, machine);
  return DEFAULTS[keyword]?.test(value) === true;
}
