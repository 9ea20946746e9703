import type { SpawnOptions } from 'node:child_process';
import { join } from 'node:path';
import type { DeclaredProblem } from '../core/declare-error.ts';
import { usageError } from '../core/errors.ts';
import { expandHome, homeFolder, passwdName, userName } from '../core/local-system.ts';
import { quote } from '../core/shell.ts';
import { localConnectionOnWindows, noLoginUser, opensshOnWindows } from './error-codes.ts';

/**
 * The control node. This file has all SSH differences between Linux, macOS and Windows. Its facts about
 * Windows are from the source of Microsoft's OpenSSH: docs/reference/other-programs.md.
 */
export interface ControlNode {
  readonly platform: NodeJS.Platform;
  readonly env: NodeJS.ProcessEnv;
  /** The directory for `~`, the default keys and known_hosts. */
  readonly home: string;
}

/** The real control node, unless a test overrides its properties. */
export function controlNode(given: Partial<ControlNode> = {}): ControlNode {
  const { platform = process.platform, env = process.env, home = homeFolder() } = given;
  return { platform, env, home };
}

/** The directory of the system-wide ssh config and known hosts. */
export function systemSshDirectory(machine: ControlNode): string {
  return machine.platform === 'win32' ? join(programData(machine), 'ssh') : '/etc/ssh';
}

function programData({ env }: ControlNode): string {
  return env.ProgramData ?? 'C:\\ProgramData';
}

/** The agent that ssh uses if its config has no IdentityAgent. */
export function defaultAgent({ platform, env }: ControlNode): string | undefined {
  return env.SSH_AUTH_SOCK || (platform === 'win32' ? '\\\\.\\pipe\\openssh-ssh-agent' : undefined);
}

/** Whether an agent is reached through a file with its port and a password, as in Git for Windows and Cygwin. */
export function isCygwinAgent(agent: string, platform = process.platform): boolean {
  return platform === 'win32' && !/^[\\/]{2}\.[\\/]pipe[\\/]/.test(agent);
}

/**
 * The local user name as a Linux login name: lower-cased on Windows, where names preserve case but are case-insensitive.
 * @throws FleetError LOGIN_USER for a user without a name, as containers may have
 */
export function localUserName({ platform }: Pick<ControlNode, 'platform'>): string {
  const name = passwdName();
  if (name !== '') return platform === 'win32' ? name.toLowerCase() : name;
  throw usageError(noLoginUser({ localUser: userName() }));
}

/** Whether `ssh -G` prints this user if none is set. Windows' ssh puts the domain before the name. */
export function isLocalUserName(printed: string, machine: ControlNode): boolean {
  const name = machine.platform === 'win32' ? printed.toLowerCase().replace(/^.*\\/, '') : printed;
  return passwdName() !== '' && name === localUserName(machine);
}

/** A path with its `~` replaced, as Node opens it: on Windows some programs write `__PROGRAMDATA__\ssh` or `/c/Users`. */
export function localPath(path: string, machine: ControlNode): string {
  const { platform, home } = machine;
  const expanded = expandHome(path, platform, home);
  if (platform !== 'win32') return expanded;
  return expanded
    .replace(/^__PROGRAMDATA__/, () => programData(machine))
    .replace(/^(?:\/cygdrive)?\/([A-Za-z])(?=\/)/, '$1:');
}

/** The paths in a line of `ssh -G`, which may have spaces and no quotes. */
export function printedPaths(line: string, { platform }: ControlNode): readonly string[] {
  return line.split(platform === 'win32' ? / (?=[/~\\]|[A-Za-z]:[\\/]|__PROGRAMDATA__)/ : / (?=[/~])/);
}

/** Why a transport does not work on this machine, and what to do instead; `undefined` if it works. */
export function unsupportedTransport(
  transport: 'ssh2' | 'openssh' | 'local',
  { platform }: ControlNode,
): DeclaredProblem | undefined {
  if (platform !== 'win32' || transport === 'ssh2') return undefined;
  return transport === 'local' ? localConnectionOnWindows() : opensshOnWindows();
}

/** A program with its arguments, for `spawn`. */
interface SpawnCommand {
  readonly file: string;
  readonly args: readonly string[];
  readonly options: SpawnOptions;
}

/** Shields a program with piped streams from Ctrl-C on the terminal, with a separate process group or console. */
function detachedOptions(platform = process.platform): SpawnOptions {
  return platform === 'win32' ? { windowsHide: true } : { detached: true };
}

/** Starts a `ProxyCommand` as ssh does: by `sh` with `exec` in front, and on Windows without a shell. */
export function proxyStart(command: string, platform = process.platform): SpawnCommand {
  if (platform !== 'win32')
    return { file: '/bin/sh', args: ['-c', `exec ${command}`], options: detachedOptions(platform) };
  // A path may have spaces without quotes if it ends with .exe.
  const [, quoted, plain = '', rest = ''] =
    /^\s*(?:"([^"]*)"|((?:[a-z]:)?[\\/].*?\.exe(?=\s|$)|\S+))\s*(.*)$/is.exec(command) ?? [];
  const file = quoted ?? plain;
  const options = { ...detachedOptions(platform), windowsVerbatimArguments: true };
  // Node can start batch files only through cmd.exe.
  if (/\.(bat|cmd)$/i.test(file))
    return { file: 'cmd.exe', args: ['/d', '/s', '/c', `"${command}"`], options };
  return { file, args: rest === '' ? [] : [rest], options: { ...options, argv0: `"${file}"` } };
}

/** Runs a command in a terminal: with `script` from util-linux, or BSD's on macOS. */
export function terminalStart(command: string): Omit<SpawnCommand, 'options'> {
  return process.platform === 'darwin'
    ? { file: 'script', args: ['-q', '/dev/null', '/bin/sh', '-c', command] }
    : { file: 'script', args: ['-qefc', command, '/dev/null'] };
}

/** A key with a passphrase, as an argument of `ssh-add`. On a Mac the keychain can keep the passphrase. */
export function sshAddArguments(key: string): string {
  return process.platform === 'darwin' ? `--apple-use-keychain ${key}` : key;
}

/** A command prefix that sets SSH_AUTH_SOCK, in a POSIX shell or in PowerShell. */
export function agentEnvPrefix(agent: string): string {
  return process.platform === 'win32' ? `$env:SSH_AUTH_SOCK = '${agent}';` : `SSH_AUTH_SOCK=${quote(agent)}`;
}
