import type { SpawnOptions } from 'node:child_process';
import { join } from 'node:path';
import { usageError } from '../core/errors.ts';
import { expandHome, homeFolder, listedName, portablePath, userName } from '../core/local-system.ts';
import { quote } from '../core/shell.ts';

/**
 * The machine on which fleet runs. What SSH does differently on Linux, macOS and Windows is decided in this file. Its facts about
 * Windows are from the source of Microsoft's OpenSSH: "Other programs" in docs/architecture.md.
 */
export interface OwnMachine {
  readonly platform: NodeJS.Platform;
  readonly env: NodeJS.ProcessEnv;
  /** The folder for `~`, the default keys and known_hosts. */
  readonly home: string;
}

/** This machine, or what a test says of another one. */
export function ownMachine(given: Partial<OwnMachine> = {}): OwnMachine {
  const { platform = process.platform, env = process.env, home = homeFolder() } = given;
  return { platform, env, home };
}

/** The folder with ssh's files for all users. */
export function sharedSshFolder(machine: OwnMachine): string {
  return machine.platform === 'win32' ? join(programData(machine), 'ssh') : '/etc/ssh';
}

function programData({ env }: OwnMachine): string {
  return env.ProgramData ?? 'C:\\ProgramData';
}

/** The agent that ssh asks if its config names none. */
export function usualAgent({ platform, env }: OwnMachine): string | undefined {
  return env.SSH_AUTH_SOCK || (platform === 'win32' ? '\\\\.\\pipe\\openssh-ssh-agent' : undefined);
}

/** Whether an agent is reached through a file that has its port and a password: that of Git for Windows and Cygwin. */
export function isCygwinAgent(agent: string, platform = process.platform): boolean {
  return platform === 'win32' && !/^[\\/]{2}\.[\\/]pipe[\\/]/.test(agent);
}

/**
 * The user who runs fleet, as users are named on Linux hosts: Windows keeps capitals and does not tell them apart.
 * @throws FleetError LOGIN_USER for a user without a name, as containers may have
 */
export function ownName({ platform }: Pick<OwnMachine, 'platform'>): string {
  const name = listedName();
  if (name !== '') return platform === 'win32' ? name.toLowerCase() : name;
  throw usageError({
    code: 'LOGIN_USER',
    message: `nothing says as whom to log in, and ${userName()}, who runs fleet, has no name on this machine`,
    fix: 'Set ansible_user in the inventory, or name the user with -u.',
  });
}

/** Whether `ssh -G` prints this user if none is set. Windows' ssh puts the domain before the name. */
export function isOwnName(printed: string, machine: OwnMachine): boolean {
  const name = machine.platform === 'win32' ? printed.toLowerCase().replace(/^.*\\/, '') : printed;
  return listedName() !== '' && name === ownName(machine);
}

/** A path with its `~` replaced, as Node opens it: on Windows some programs write `__PROGRAMDATA__\ssh` or `/c/Users`. */
export function ownPath(path: string, machine: OwnMachine): string {
  const { platform, home } = machine;
  const expanded = expandHome(path, platform, home);
  if (platform !== 'win32') return expanded;
  return expanded
    .replace(/^__PROGRAMDATA__/, () => programData(machine))
    .replace(/^(?:\/cygdrive)?\/([A-Za-z])(?=\/)/, '$1:');
}

/** The path of an `Include`, which may have backslashes on Windows. */
export function includePath(word: string, { platform }: OwnMachine): string {
  return portablePath(word, platform);
}

/** The paths in a line of `ssh -G`, which may have spaces and no quotes. */
export function printedPaths(line: string, { platform }: OwnMachine): readonly string[] {
  return line.split(platform === 'win32' ? / (?=[/~\\]|[A-Za-z]:[\\/]|__PROGRAMDATA__)/ : / (?=[/~])/);
}

/** Why a transport does not work on this machine, and what to do instead; `undefined` if it works. */
export function obstacle(
  transport: 'ssh2' | 'openssh' | 'local',
  { platform }: OwnMachine,
): { readonly message: string; readonly fix: string } | undefined {
  if (platform !== 'win32' || transport === 'ssh2') return undefined;
  return transport === 'local'
    ? {
        message: 'fleet cannot run tasks on this machine itself, because Windows has no POSIX shell',
        fix: 'Run fleet in WSL, or name a Linux machine that it reaches by SSH.',
      }
    : {
        message:
          'ssh_transport: openssh does not work on Windows, whose ssh cannot share one login (no ControlMaster)',
        fix: "Remove ssh_transport, so that fleet's own SSH logs in, or run fleet in WSL.",
      };
}

/** A program with its arguments, for `spawn`. */
interface Start {
  readonly file: string;
  readonly args: readonly string[];
  readonly options: SpawnOptions;
}

/** Keeps Ctrl-C on the terminal from a program whose streams are pipes: by a process group, or a console, of its own. */
function apart(platform = process.platform): SpawnOptions {
  return platform === 'win32' ? { windowsHide: true } : { detached: true };
}

/** Starts a `ProxyCommand` as ssh does: by `sh` with `exec` in front, and on Windows without a shell. */
export function proxyStart(command: string, platform = process.platform): Start {
  if (platform !== 'win32')
    return { file: '/bin/sh', args: ['-c', `exec ${command}`], options: apart(platform) };
  // A path may have spaces without quotes if it ends with .exe.
  const [, quoted, plain = '', rest = ''] =
    /^\s*(?:"([^"]*)"|((?:[a-z]:)?[\\/].*?\.exe(?=\s|$)|\S+))\s*(.*)$/is.exec(command) ?? [];
  const file = quoted ?? plain;
  const options = { ...apart(platform), windowsVerbatimArguments: true };
  // Node starts these by no other way.
  if (/\.(bat|cmd)$/i.test(file))
    return { file: 'cmd.exe', args: ['/d', '/s', '/c', `"${command}"`], options };
  return { file, args: rest === '' ? [] : [rest], options: { ...options, argv0: `"${file}"` } };
}

/** Runs a command in a terminal: by `script` of util-linux, or that of BSD on a Mac. */
export function terminalStart(command: string): Omit<Start, 'options'> {
  return process.platform === 'darwin'
    ? { file: 'script', args: ['-q', '/dev/null', '/bin/sh', '-c', command] }
    : { file: 'script', args: ['-qefc', command, '/dev/null'] };
}

/** A key with a passphrase, as an argument of `ssh-add`. On a Mac the keychain can keep the passphrase. */
export function keyToAdd(key: string): string {
  return process.platform === 'darwin' ? `--apple-use-keychain ${key}` : key;
}

/** Names an agent to the command after it, in a POSIX shell or in PowerShell. */
export function withAgent(agent: string): string {
  return process.platform === 'win32' ? `$env:SSH_AUTH_SOCK = '${agent}';` : `SSH_AUTH_SOCK=${quote(agent)}`;
}
