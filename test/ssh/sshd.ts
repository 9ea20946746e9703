import { execFileSync, spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { chmodSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { raw } from '../../src/core/shell.ts';
import type { ConnectionSettings } from '../../src/ssh/read-settings.ts';
import { untilSaid } from '../fleet/awaited.ts';
import { hasProgram } from '../fleet/programs.ts';

/** Its path in Debian; sshd must be started by its full path. */
const SSHD = '/usr/sbin/sshd';

/** A real OpenSSH server on 127.0.0.1 with its own keys and config. */
export interface Sshd {
  readonly port: number;
  readonly dir: string;
  /** Path of a private key that lets the current user in. */
  readonly key: string;
  /** A known_hosts file that knows this server. */
  readonly knownHosts: string;
  /** The path of its /etc on this machine, if it has its own users. */
  readonly etc: string;
  /** `type base64` of one of its host keys. */
  hostKey(type: string): string;
  /** Lets another public key in; may be a whole authorized_keys line. */
  authorize(publicKeyLine: string): void;
  log(): string;
  /** Settings of an inventory host that is this server. */
  settings(more?: Partial<ConnectionSettings>): ConnectionSettings;
  stop(): Promise<void>;
}

export interface SshdOptions {
  /** More lines for sshd_config; the first mention of a keyword wins, so these go first. */
  readonly config?: readonly string[];
  readonly hostKeyTypes?: readonly string[];
  /** Passwords of users that exist for this server alone: it has an /etc, a /home and a /tmp that no other test or run sees. */
  readonly users?: Readonly<Record<string, string>>;
  /** Besides `users`: the language of the server, such as `fr_FR.UTF-8`, which need not be installed. See `haveLocale`. */
  readonly locale?: string;
}

/** Whether a locale can be made here, and PAM and sudo are translated: Debian's `locales`, and no image without translations. */
export function haveLocale(locale: string): boolean {
  const [name = ''] = locale.split('.');
  const [language = ''] = name.split('_');
  const catalogues = [name, language].map((each) => `/usr/share/locale/${each}/LC_MESSAGES/Linux-PAM.mo`);
  return hasProgram('/usr/sbin/locale-gen') && catalogues.some((path) => existsSync(path));
}

/** Arguments of unshare(1) to run a command with the users and passwords that stdin lists. */
const amongOwnUsers = [
  ...['--mount', '--propagation', 'private', 'sh', '-ec'],
  // Files come and go in /etc while another test installs packages: cp fails for one that is gone, and copies the others.
  `cp -a /etc "$1" || true; mount --bind "$1" /etc; shift
mount -t tmpfs -o mode=755 none /home; mount -t tmpfs none /tmp
locale=$1; shift
if [ -n "$locale" ]; then
  mount -t tmpfs -o mode=755 none /usr/lib/locale
  localedef --no-archive -i "\${locale%%.*}" -f "\${locale#*.}" "$locale"
fi
while IFS= read -r line; do useradd -m -s /bin/sh "\${line%%:*}"; printf '%s\\n' "$line" | chpasswd; done
exec "$@"`,
  'sh',
];

/** Whether the tests that need a real server can run here; it takes Debian's openssh-server (`apt-get install openssh-server`). */
export function haveSshd(): boolean {
  return userInfo().uid === 0 && hasProgram(SSHD);
}

/** Makes a key pair with ssh-keygen and returns the private key's path. */
export function makeKey(dir: string, name: string, ...args: readonly string[]): string {
  const path = join(dir, name);
  const kind = args.includes('-t') ? [] : ['-t', 'ed25519'];
  const passphrase = args.includes('-N') ? [] : ['-N', ''];
  execFileSync('ssh-keygen', ['-q', ...kind, ...passphrase, ...args, '-f', path], { stdio: 'pipe' });
  return path;
}

/** Seconds for `sleep`, longer than any test. The number is unique, so that a test finds its own processes by it. */
export const ownNapS = 1_000_000 + process.pid;

/** Ends when none of these sleeps is left: a killed process is listed until it gets the processor again. */
export const untilNoneSleeps = raw(`while ps -eo args | grep -q '^sleep ${ownNapS}'; do sleep 0.05; done`);

export async function startSshd(options: SshdOptions = {}): Promise<Sshd> {
  // Not in /tmp, because the server may have another /tmp.
  const dir = mkdtempSync('/run/fleet-sshd-');
  // sshd reads authorized_keys as the user who logs in.
  chmodSync(dir, 0o755);
  mkdirSync('/run/sshd', { recursive: true });
  const types = options.hostKeyTypes ?? ['ed25519'];
  const hostKeys = types.map((type) => makeKey(dir, `host_${type}`, '-t', type));
  const key = makeKey(dir, 'user_key');
  const authorized = join(dir, 'authorized_keys');
  writeFileSync(authorized, readFileSync(`${key}.pub`, 'utf8'));
  const port = await freePort();
  const config = join(dir, 'sshd_config');
  writeFileSync(
    config,
    [
      ...(options.config ?? []),
      ...(options.locale === undefined ? [] : [`SetEnv LANG=${options.locale}`]),
      `Port ${port}`,
      'ListenAddress 127.0.0.1',
      ...hostKeys.map((path) => `HostKey ${path}`),
      `AuthorizedKeysFile ${authorized}`,
      'StrictModes no',
      'PermitRootLogin yes',
      'PidFile none',
      'UseDNS no',
      'UsePAM no',
      'PrintMotd no',
      'LogLevel VERBOSE',
      '',
    ].join('\n'),
  );
  const etc = join(dir, 'etc');
  const users = Object.entries(options.users ?? {}).map(([name, password]) => `${name}:${password}\n`);
  const [program = '', ...args] = [
    ...(users.length === 0 ? [] : ['unshare', ...amongOwnUsers, etc, options.locale ?? '']),
    ...[SSHD, '-D', '-e', '-f', config],
  ];
  const child = spawn(program, args, { stdio: ['pipe', 'ignore', 'pipe'] });
  child.stdin.end(users.join(''));
  let log = '';
  child.stderr.on('data', (chunk: Buffer) => {
    log += chunk.toString();
  });
  // Once for each address, and in its own order.
  const addresses = 1 + (options.config ?? []).filter((line) => line.startsWith('ListenAddress ')).length;
  await untilSaid(child, child.stderr, new RegExp(`(?:Server listening[^]*?){${addresses}}`));
  const gone = new Promise<void>((resolve) => {
    child.on('exit', () => resolve());
  });
  const hostKey = (type: string) =>
    readFileSync(join(dir, `host_${type}.pub`), 'utf8')
      .split(' ')
      .slice(0, 2)
      .join(' ')
      .trim();
  const knownHosts = join(dir, 'known_hosts');
  writeFileSync(knownHosts, types.map((type) => `[127.0.0.1]:${port} ${hostKey(type)}\n`).join(''));
  return {
    port,
    dir,
    key,
    knownHosts,
    etc,
    hostKey,
    authorize: (line) => writeFileSync(authorized, `${line.trim()}\n`, { flag: 'a' }),
    log: () => log,
    settings: (more = {}) => ({
      name: 'node1',
      ansible_host: '127.0.0.1',
      ansible_port: port,
      ansible_user: userInfo().username,
      ansible_ssh_private_key_file: key,
      ansible_ssh_common_args: `-o UserKnownHostsFile=${knownHosts} -o IdentityAgent=none`,
      ...more,
    }),
    stop: async () => {
      child.kill('SIGTERM');
      await gone;
      rmSync(dir, { recursive: true, force: true });
    },
  };
}

/** A free port of 127.0.0.1, outside the range that the kernel assigns, so that it stays free. */
export async function freePort(): Promise<number> {
  const port = randomInt(10_000, 32_768);
  const server = createServer();
  const isFree = await new Promise<boolean>((resolve) => {
    server.once('error', () => resolve(false));
    server.listen(port, '127.0.0.1', () => resolve(true));
  });
  if (!isFree) return freePort();
  await new Promise((resolve) => server.close(resolve));
  return port;
}
