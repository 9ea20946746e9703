import { declareError } from '../core/declare-error.ts';
import { quote } from '../core/shell.ts';
import { slowHostAdvice } from '../core/timeout-factor.ts';
import { jsonText } from '../core/whole-number.ts';
import { count } from '../core/wording.ts';
import type { Become } from './connection.ts';

const longestOutput = 400;

/** `; output: …` with the beginning of a host's output, or nothing if there is none. */
function outputSuffix(output: string): string {
  const text = output.replaceAll('\r', '').trim();
  if (text === '') return '';
  return `; output: ${text.length <= longestOutput ? text : `${text.slice(0, longestOutput)}…`}`;
}

/** A host, and how fleet connects to it. */
export interface Destination {
  readonly host: string;
  /** `host:port` */
  readonly address: string;
  /** The equivalent ssh command, for the user to try. */
  readonly command: string;
}

const node1: Destination = { host: 'node1', address: '192.0.2.11:22', command: 'ssh debian@192.0.2.11' };

const socketFailures: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'nothing listens on that port',
  EHOSTUNREACH: 'no route to the host',
  ENETUNREACH: 'no route to its network',
  EHOSTDOWN: 'the host is down',
};

/** The first advice for a host that does not answer, because these are the likeliest causes. */
function checkHost({ host, address }: Pick<Destination, 'host' | 'address'>): string {
  return `Check that ${host} is switched on, and that ${address} is its address (ansible_host, ansible_port).`;
}

export const hostUnreachable = declareError('HOST_UNREACHABLE', {
  explanation: 'fleet cannot open an SSH connection to a host, or has lost it.',
  message: ({ host, address, errno, reason }: Destination & { errno?: string; reason: string }) =>
    `${host} cannot be reached at ${address}: ${socketFailures[errno ?? ''] ?? (reason || (errno ?? 'unknown'))}`,
  fix: ({ errno, command, ...destination }) =>
    `${checkHost(destination)} If so, ${errno === 'ECONNREFUSED' ? 'start sshd on the host' : 'check the route or VPN to it'}; test with \`${command}\`.`,
  example: { ...node1, errno: 'EHOSTUNREACH', reason: 'connect EHOSTUNREACH 192.0.2.11:22' },
});

interface Forwarding {
  readonly jump: string;
  readonly address: string;
  readonly reason: string;
}

function notForwarded({ jump, address, reason }: Forwarding): string {
  return `the jump host ${jump} did not connect to ${address}: ${reason}`;
}

export const unreachableFromJumpHost = hostUnreachable.variant({
  message: (details: Forwarding & { host: string }) => notForwarded(details),
  fix: (details) => `${checkHost(details)} If so, check that ${details.jump} can reach its sshd.`,
  example: { ...node1, jump: 'jump.example.com', reason: 'Connection refused' },
});

export const opensshFailed = hostUnreachable.variant({
  message: ({ host, output }: Destination & { output: string }) =>
    `ssh could not log in on ${host}${outputSuffix(output)}`,
  fix: ({ command }) => `Try \`${command}\`; add -v for details.`,
  example: { ...node1, output: 'command-line line 0: Bad configuration option: usekeychain' },
});

export const forwardingProhibited = declareError('JUMP_REFUSED', {
  explanation: 'A jump host does not allow forwarding to the host.',
  message: notForwarded,
  fix: ({ jump }) => `Allow forwarding on ${jump} (AllowTcpForwarding, PermitOpen in its sshd_config).`,
  example: { jump: 'jump.example.com', address: node1.address, reason: 'open failed' },
});

export const hostNameUnresolved = declareError('HOST_NAME_UNRESOLVED', {
  explanation: 'The control node finds no IP address for the name of a host.',
  message: ({ host, name, isTemporary }: { host: string; name: string; isTemporary: boolean }) =>
    `the name ${JSON.stringify(name)} of ${host} does not resolve${isTemporary ? ' (the DNS server does not respond)' : ''}`,
  fix: ({ host, name, isTemporary }) =>
    `Check that ${host} is switched on, and that ${JSON.stringify(name)} is its name. If so, ${isTemporary ? 'check the DNS server of the control node, or ' : ''}set ansible_host to its IP address.`,
  example: { host: 'node1', name: 'node1.example.com', isTemporary: false },
});

const unfinishedStages = {
  proxy: 'no connection',
  dial: 'the network did not answer',
  banner: 'the server sent nothing',
  authentication: 'the login did not finish',
  openssh: 'ssh is still connecting',
};

/** What a login waits for. The stages of the system's ssh are not visible. */
export type LoginStage = keyof typeof unfinishedStages;

export const loginTimedOut = declareError('CONNECT_TIMED_OUT', {
  explanation: 'Connecting to a host and logging in took longer than the connection timeout.',
  message: ({ host, address, timeoutMs, stage }: Destination & { timeoutMs: number; stage: LoginStage }) =>
    `the login to ${host} (${address}) timed out after ${timeoutMs / 1000} s: ${unfinishedStages[stage]}`,
  fix: ({ command, stage, ...destination }) =>
    stage === 'authentication'
      ? `The host answers, but its login is slow: test with \`${command}\`, or raise ansible_ssh_timeout (seconds). ${slowHostAdvice}`
      : `${checkHost(destination)} If so, a firewall may drop the packets: test with \`${command}\`. For a slow host, raise ansible_ssh_timeout (seconds) or FLEET_TIMEOUT_FACTOR.`,
  example: { ...node1, timeoutMs: 20_000, stage: 'dial' },
});

export const closedBeforeLogin = declareError('CONNECT_DROPPED', {
  explanation:
    'A host closed the connection before it accepted or refused the login. fleet retries until the connection timeout.',
  message: ({ host, address, reason, greeting }: Destination & { reason: string; greeting: string }) =>
    `${host} (${address}) closed the connection before login: ${reason}${outputSuffix(greeting)}`,
  fix: ({ command }) =>
    `sshd may be overloaded (MaxStartups), or be blocking this address temporarily after refused logins (PerSourcePenalties): see \`journalctl -u ssh\` on the host, and test with \`${command}\`.`,
  example: { ...node1, reason: 'read ECONNRESET', greeting: '' },
});

export const connectRetried = declareError('CONNECT_RETRIED', {
  explanation: 'A connection was dropped and is being retried.',
  message: ({ cause }: { cause: { readonly message: string } }) => cause.message,
  advice: 'No action is needed unless it happens often.',
  example: { cause: closedBeforeLogin.example() },
});

export const proxyCommandFailed = declareError('PROXY_COMMAND_FAILED', {
  explanation: 'The program that provides the connection to a host exited, or could not be started.',
  message: ({ host, output }: { host: string; proxyCommand: string; output: string }) =>
    `the ProxyCommand to ${host} ended before login${outputSuffix(output)}`,
  fix: ({ host, proxyCommand }) =>
    `Check that ${host} is switched on, and that its address is right (ansible_host, ansible_port). If so, try the command by hand: \`${proxyCommand}\`.`,
  example: { host: 'node1', proxyCommand: 'nc 192.0.2.11 22', output: 'nc: Connection refused' },
});

export const noCommonAlgorithm = declareError('ALGORITHMS_UNSUPPORTED', {
  explanation: 'The SSH server of a host allows only algorithms that the SSH client does not have.',
  message: ({ host, reason }: { host: string; reason: string }) =>
    `${host} and fleet's built-in SSH client have no algorithm in common (${reason})`,
  fix: ({ host }) =>
    `Set ssh_transport: openssh for ${host}: the system's ssh supports post-quantum and other algorithms.`,
  example: { host: 'node1', reason: 'no matching key exchange algorithm' },
});

export const sshClientMissing = declareError('SSH_CLIENT_MISSING', {
  explanation: 'A host has ssh_transport: openssh, but the control node has no working ssh program.',
  message: ({ host, reason }: { host: string; reason: string }) =>
    `the openssh transport of ${host} needs the system's ssh, which cannot be started: ${reason}`,
  fix: 'Install the OpenSSH client, or remove ssh_transport.',
  example: { host: 'node1', reason: 'spawn ssh ENOENT' },
});

/** A credential that was offered to a host. */
export type Credential =
  | { readonly kind: 'key'; readonly path: string }
  | { readonly kind: 'agent'; readonly keys: number }
  | { readonly kind: 'password' | 'keyboard-interactive' }
  | { readonly kind: 'openssh'; readonly output: string };

function credentialText(credential: Credential): string {
  switch (credential.kind) {
    case 'key':
      return `the key ${credential.path}`;
    case 'agent':
      return `the agent (${count(credential.keys, 'key')})`;
    case 'password':
      return 'the password';
    case 'keyboard-interactive':
      return 'the password (keyboard-interactive)';
    case 'openssh':
      return `the credentials of the system's ssh${outputSuffix(credential.output)}`;
  }
}

/** The course of a refused login. */
export interface AuthReport {
  readonly tried: readonly Credential[];
  /** Why the agent did not sign. */
  readonly agentErrors?: readonly string[];
  /** The error of the first key that could not be offered. */
  readonly keyError?: { readonly message: string };
  /** The methods that the server accepts. */
  readonly methods?: readonly string[];
  readonly isPasswordWithheld?: boolean;
}

interface RefusedLogin extends Destination, AuthReport {
  readonly user: string;
  readonly hasTooManyAttempts: boolean;
  readonly mayUseOpenssh: boolean;
}

function isByPassword(method: string): boolean {
  return method === 'password' || method === 'keyboard-interactive';
}

export const loginRefused = declareError('AUTH_FAILED', {
  explanation:
    'A host accepted none of the keys or passwords that fleet offered. With ssh_transport: ssh2, certificates and FIDO keys do not work.',
  message: ({ host, user, tried, hasTooManyAttempts }: RefusedLogin) =>
    `${host} refused the login of ${user}; tried ${tried.length === 0 ? 'nothing, because there is no key, no agent and no password' : tried.map(credentialText).join(', ')}${hasTooManyAttempts ? ' (the server disconnected after too many attempts)' : ''}`,
  fix: (
    {
      command,
      hasTooManyAttempts,
      agentErrors = [],
      keyError,
      methods,
      isPasswordWithheld,
      mayUseOpenssh,
      tried,
    },
    { audience },
  ) =>
    [
      `Try \`${command}\`.`,
      hasTooManyAttempts && 'Set the right key (ansible_ssh_private_key_file) and set IdentitiesOnly=yes.',
      ...agentErrors.map((reason) => `The agent did not sign: ${reason}.`),
      keyError && `Also: ${keyError.message}.`,
      methods && `The server accepts: ${methods.join(', ')}.`,
      methods?.some(isByPassword) &&
        !tried.some(({ kind }) => isByPassword(kind)) &&
        !isPasswordWithheld &&
        `To log in with a password, ${audience === 'library' ? '' : 'add -k (--ask-pass) or '}set ansible_password.`,
      isPasswordWithheld && 'No password was sent, because the host key has changed.',
      !mayUseOpenssh && 'Certificates and FIDO keys need ssh_transport: openssh.',
    ]
      .filter(Boolean)
      .join(' '),
  example: {
    ...node1,
    user: 'debian',
    tried: [{ kind: 'key', path: '/home/ops/.ssh/id_ed25519' }],
    methods: ['publickey'],
    hasTooManyAttempts: false,
    mayUseOpenssh: true,
  },
});

const keyPath = '/home/ops/.ssh/k3s';

export const keyMissing = declareError('KEY_UNREADABLE', {
  explanation: 'The private SSH key of a host does not exist, cannot be read, or is not a private key.',
  message: ({ path }: { path: string }) => `there is no private key at ${path}`,
  fix: 'Correct ansible_ssh_private_key_file (or IdentityFile in the ssh config).',
  example: { path: keyPath },
});

export const keyUnreadable = keyMissing.variant({
  message: ({ path, reason }: { path: string; reason: string }) =>
    `the private key ${path} cannot be read: ${reason}`,
  fix: ({ path }) =>
    `Make it readable to the user who runs fleet: \`chmod 600 ${path}\` and \`chown\` it, or use \`icacls\` on Windows.`,
  example: { path: keyPath, reason: 'permission denied' },
});

export const keyUnusable = keyMissing.variant({
  message: ({ path, reason }: { path: string; reason: string }) =>
    `${path} does not contain a usable private key: ${reason}`,
  fix: ({ path }) => `Check it with \`ssh-keygen -y -f ${path}\`.`,
  example: { path: keyPath, reason: 'Unsupported key format' },
});

export const keyWithoutLineEnds = keyMissing.variant({
  message: ({ path, found }: { path: string; found: string }) =>
    `the private key ${path} has lost its line ends: it has ${found} in their place`,
  fix: 'Write the key with its line ends. In a CI job, store it as a file or a multiline secret, and quote the variable: printf \'%s\\n\' "$KEY" > FILE.',
  example: { path: keyPath, found: 'spaces' },
});

export const keyNotInAgent = keyMissing.variant({
  message: ({ path, agent }: { path: string; agent: string; envPrefix: string }) =>
    `only the public half of the key ${path} exists, and the agent at ${agent} does not hold the private key`,
  fix: ({ envPrefix }) =>
    `Unlock the password manager, plug in the token or add the key with ssh-add; \`${envPrefix} ssh-add -l\` lists the agent's keys.`,
  example: { path: keyPath, agent: '/tmp/agent.sock', envPrefix: 'SSH_AUTH_SOCK=/tmp/agent.sock' },
});

export const keyNeedsAgent = keyMissing.variant({
  message: ({ path }: { path: string }) =>
    `only the public half of the key ${path} exists, and no SSH agent is configured to provide the private key`,
  fix: 'Start ssh-agent or the password manager and set SSH_AUTH_SOCK (or IdentityAgent), or name the file of the private key.',
  example: { path: keyPath },
});

export const keyNeedsPassphrase = declareError('KEY_PASSPHRASE', {
  explanation: 'A private SSH key is encrypted, no agent holds it, and no correct passphrase was entered.',
  message: ({ path }: { path: string; sshAddArguments: string }) =>
    `the private key ${path} has a passphrase, which was not given`,
  fix: ({ sshAddArguments }) =>
    `Add it to the agent (\`ssh-add ${sshAddArguments}\`), or run fleet in a terminal to be prompted for the passphrase.`,
  library: { fix: ({ sshAddArguments }) => `Add it to the agent (\`ssh-add ${sshAddArguments}\`).` },
  example: { path: keyPath, sshAddArguments: keyPath },
});

export const keyOnFidoToken = declareError('KEY_UNSUPPORTED', {
  explanation: 'The private key is on a FIDO token, which the built-in SSH client cannot use.',
  message: ({ path }: { path: string }) =>
    `the private key ${path} is on a FIDO token, which fleet's built-in SSH client cannot use`,
  fix: "Set ssh_transport: openssh, which uses the system's ssh.",
  example: { path: '/home/ops/.ssh/id_ed25519_sk' },
});

interface HostKey {
  readonly host: string;
  /** The host's name in known_hosts. */
  readonly name: string;
  /** The type and fingerprint of the key that the host presented. */
  readonly key: string;
}

interface KnownHostsLine {
  readonly file: string;
  readonly line: number;
}

const hostKey: HostKey = {
  host: 'node1',
  name: '192.0.2.11',
  key: 'ssh-ed25519 SHA256:Yx3Qm0v7kT1fLr8cWb5nHs2aJd9uPe4gZo6iNq0XtVw',
};
const entry: KnownHostsLine = { file: '/home/ops/.ssh/known_hosts', line: 12 };
const setAcceptNew = 'set host_key_checking: accept-new in the inventory';

export const hostKeyUnknown = declareError('HOST_KEY_UNKNOWN', {
  explanation: 'known_hosts has no key for a host, so fleet cannot verify its identity and does not log in.',
  message: ({ host, name, key }: HostKey & { command: string }) =>
    `the host key of ${host} (${name}, ${key}) is not in known_hosts`,
  fix: ({ command }) =>
    `Compare the fingerprint and log in once with \`${command}\`, or run with --host-key-checking accept-new.`,
  library: {
    fix: ({ command }) => `Compare the fingerprint and log in once with \`${command}\`, or ${setAcceptNew}.`,
  },
  example: { ...hostKey, command: node1.command },
});

export const hostKeyUnknownToOpenssh = hostKeyUnknown.variant({
  message: ({ host }: { host: string }) => `the host key of ${host} is not in known_hosts`,
  fix: 'Log in once by hand and compare the fingerprint, or run with --host-key-checking accept-new.',
  library: { fix: `Log in once by hand and compare the fingerprint, or ${setAcceptNew}.` },
  example: { host: 'node1' },
});

export const hostKnownByCaOnly = hostKeyUnknown.variant({
  message: ({ host, name, entry }: HostKey & { entry: KnownHostsLine }) =>
    `${host} (${name}) is known by a certificate authority only (${entry.file}:${entry.line}), and fleet's built-in SSH client does not support certificates`,
  fix: ({ host, key }) =>
    `Set ssh_transport: openssh for ${host}, or add its plain key (${key}) to known_hosts.`,
  example: { ...hostKey, entry },
});

export const hostKeyChanged = declareError('HOST_KEY_CHANGED', {
  explanation:
    'A host presents a different key than known_hosts has: it was reinstalled, or another machine answers at its address.',
  message: ({ host, name, key, entry }: HostKey & { entry: KnownHostsLine & { keyType: string } }) =>
    `the host key of ${host} (${name}) is now ${key}, not the ${entry.keyType} key at ${entry.file}:${entry.line}; another machine may be intercepting the connection`,
  fix: ({ name, entry }) =>
    `If the host was reinstalled: \`ssh-keygen -R ${quote(name)} -f ${quote(entry.file)}\`, then run again with --host-key-checking accept-new.`,
  library: {
    fix: ({ name, entry }) =>
      `If the host was reinstalled: \`ssh-keygen -R ${quote(name)} -f ${quote(entry.file)}\`, then ${setAcceptNew}.`,
  },
  example: { ...hostKey, entry: { ...entry, keyType: 'ssh-ed25519' } },
});

export const hostKeyChangedForOpenssh = hostKeyChanged.variant({
  message: ({ host, entry }: { host: string; entry?: KnownHostsLine; removeCommand: string }) =>
    `the host key of ${host} is not the one at ${entry === undefined ? 'known_hosts' : `${entry.file}:${entry.line}`}; another machine may be intercepting the connection`,
  fix: ({ removeCommand }) =>
    `If the host was reinstalled: \`${removeCommand}\`, then run again with --host-key-checking accept-new.`,
  library: {
    fix: ({ removeCommand }) => `If the host was reinstalled: \`${removeCommand}\`, then ${setAcceptNew}.`,
  },
  example: { host: 'node1', entry, removeCommand: 'ssh-keygen -R 192.0.2.11' },
});

export const hostKeyRevoked = declareError('HOST_KEY_REVOKED', {
  explanation: 'A host presents a key that known_hosts lists as revoked.',
  message: ({ host, name, key, entry }: HostKey & { entry: KnownHostsLine }) =>
    `the host key of ${host} (${name}, ${key}) is marked @revoked at ${entry.file}:${entry.line}`,
  fix: 'Give the host a new key (`ssh-keygen -A` after removing the old one); a revoked one must not be trusted again.',
  example: { ...hostKey, entry },
});

export const hostKeyRevokedForOpenssh = hostKeyRevoked.variant({
  message: ({ host }: { host: string }) => `the host key of ${host} is marked @revoked`,
  fix: 'Give the host a new key.',
  example: { host: 'node1' },
});

export const hostKeyAccepted = declareError('HOST_KEY_ACCEPTED', {
  explanation: 'Host key checking is set to accept-new, so fleet has trusted the key of an unknown host.',
  message: ({ file, refusal }: { file: string; refusal: { readonly message: string } }) =>
    `a new host key was accepted and written to ${file}: ${refusal.message}`,
  advice: 'Compare its fingerprint with the fingerprint on the host.',
  example: { file: entry.file, refusal: hostKeyUnknown.example() },
});

export const hostKeyAcceptedByOpenssh = hostKeyAccepted.variant({
  message: ({ output }: { output: string }) => output,
  example: { output: "Warning: Permanently added '192.0.2.11' (ED25519) to the list of known hosts." },
});

export const hostKeyUnchecked = declareError('HOST_KEY_UNCHECKED', {
  explanation:
    'fleet has logged in to a host whose key is unknown or has changed, without verifying its identity.',
  message: ({ refusal }: { refusal: { readonly message: string } }) =>
    `host key checking is off: ${refusal.message}`,
  advice: 'Use --host-key-checking accept-new, which adds unknown keys and refuses changed ones.',
  example: { refusal: hostKeyUnknown.example() },
});

export const knownHostsUnreadable = declareError('KNOWN_HOSTS_UNREADABLE', {
  explanation: 'A known_hosts file exists but cannot be read, so host keys cannot be verified.',
  message: ({ file, reason }: { file: string; reason: string }) =>
    `the host keys in ${file} cannot be read: ${reason}`,
  fix: 'Make sure that it is a file and that the user who runs fleet can read it.',
  example: { file: entry.file, reason: 'permission denied' },
});

export const knownHostsUnwritable = declareError('KNOWN_HOSTS_UNWRITABLE', {
  explanation: 'With accept-new, fleet logs in to an unknown host only if it can add the key to known_hosts.',
  message: ({ host, file, reason }: { host: string; file: string; reason: string }) =>
    `the new host key of ${host} cannot be written to ${file}: ${reason}`,
  fix: ({ file }) => `Make ${file} writable, or set another UserKnownHostsFile.`,
  example: { host: 'node1', file: entry.file, reason: 'EROFS: read-only file system' },
});

/** A failed privilege escalation. */
interface Escalation {
  readonly host: string;
  readonly loginUser: string;
  readonly method: Become['method'];
  readonly user: string;
  /** With the password masked. */
  readonly output: string;
}

const escalation = { host: 'node1', loginUser: 'debian', method: 'sudo', user: 'root' } as const;

/** A command that reproduces the error. */
function testCommand({ method, user }: Escalation): string {
  return method === 'su' ? `su ${user} -c id` : `${method} -u ${user} id`;
}

/** The account whose password is checked. */
function accountOf({ method, user, loginUser }: Escalation): string {
  return method === 'su' ? user : loginUser;
}

/** Why sudo, su or doas refused. */
export type BecomeRefusal = 'needs-tty' | 'account-locked' | 'not-allowed' | 'not-installed';

export const becomeFailed = declareError('BECOME_FAILED', {
  explanation: 'The SSH login worked, but privilege escalation with sudo, doas or su did not.',
  message: ({ host, loginUser, method, user, output }: Escalation & { refusal?: BecomeRefusal }) =>
    `${loginUser} could not become ${user} with ${method} on ${host}${outputSuffix(output)}`,
  fix: (details) => {
    const { host, loginUser, method, user, refusal } = details;
    const account = accountOf(details);
    switch (refusal) {
      case 'needs-tty':
        return `Remove \`requiretty\` for ${loginUser} from the sudoers of ${host}.`;
      case 'account-locked':
        return `The account ${account} on ${host} is locked or has expired, or its password has expired: check with \`chage -l ${account}\` and \`passwd -S ${account}\` as root.`;
      case 'not-allowed':
        return `Allow it in ${method === 'doas' ? '/etc/doas.conf' : 'the sudoers (`visudo`)'} of ${host}, or log in as a user who may become ${user}; \`${testCommand(details)}\` as ${loginUser} reproduces the error.`;
      case 'not-installed':
        return `Install ${method} on ${host}, set ansible_become_method to an installed one (sudo, doas, su), or log in as ${user}.`;
      case undefined:
        return `Try \`${testCommand(details)}\` as ${loginUser} on ${host}, and allow it there.`;
    }
  },
  example: { ...escalation, output: 'debian is not in the sudoers file.', refusal: 'not-allowed' },
});

export const becomePasswordMissing = declareError('BECOME_PASSWORD_MISSING', {
  explanation: 'Privilege escalation on a host needs a password, and none is set.',
  message: ({ host, loginUser, method, user, output }: Escalation) =>
    `${method} on ${host} asks ${loginUser} for a password to become ${user}${outputSuffix(output)}`,
  fix: ({ loginUser, user }, { audience }) =>
    `${audience === 'library' ? 'Set' : 'Add -K (--ask-become-pass) to be asked for it. Or set'} ansible_become_password (a vault or an environment variable keeps it out of the file), or let ${loginUser} become ${user} without one.`,
  example: { ...escalation, output: 'sudo: a password is required' },
});

export const becomePasswordWrong = declareError('BECOME_PASSWORD_WRONG', {
  explanation:
    "A host did not accept the become password. sudo and doas need the login user's password, and su the become user's.",
  message: (details: Escalation) =>
    `${details.method} on ${details.host} refused the password of ${accountOf(details)}${outputSuffix(details.output)}`,
  fix: (details, { audience }) =>
    `Correct ansible_become_password of ${details.host}${audience === 'library' ? '' : ', or your answer to -K'} (the password of ${accountOf(details)}${details.method === 'su' ? '' : ', not of root'}); test it with \`${testCommand(details)}\` as ${details.loginUser}.`,
  example: { ...escalation, output: 'Sorry, try again.' },
});

interface Login {
  readonly host: string;
  readonly loginUser: string;
  readonly output: string;
}

export const loginShellUnusable = declareError('SHELL_UNUSABLE', {
  explanation:
    'The SSH login worked, but the account runs no commands, for example because its shell is nologin.',
  message: ({ host, loginUser, output, signal, status }: Login & { signal?: string; status?: number }) =>
    `the login of ${loginUser} on ${host} did not start a POSIX shell: the session ended ${signal ?? (status === undefined ? 'without a status' : `with status ${status}`)}${outputSuffix(output)}`,
  fix: ({ loginUser }) =>
    `Give ${loginUser} a login shell that runs commands (see \`getent passwd ${loginUser}\`), or set ansible_user to another account.`,
  example: {
    host: 'node1',
    loginUser: 'debian',
    status: 1,
    output: 'This account is currently not available.',
  },
});

export const loginShellHangs = declareError('LOGIN_HANGS', {
  explanation:
    'The SSH login worked, but the login shell or the privilege escalation does not finish starting.',
  message: ({
    host,
    loginUser,
    output,
    method,
    timeoutMs,
  }: Login & { method?: Become['method']; timeoutMs: number }) =>
    `the login shell of ${loginUser} on ${host}${method === undefined ? '' : `, or ${method},`} did not run the command within ${timeoutMs / 1000} s${outputSuffix(output)}`,
  fix: ({ loginUser }) =>
    `Log in as ${loginUser} by hand and check why the login hangs: a prompt in a shell profile, a directory service, a stale network mount. ${slowHostAdvice}`,
  example: { host: 'node1', loginUser: 'debian', method: 'sudo', timeoutMs: 60_000, output: '' },
});

export const channelRefused = declareError('CHANNEL_REFUSED', {
  explanation:
    'The SSH server of a host did not start another session, or the local program for a session could not be started.',
  message: ({ host, reason }: { host: string; reason: string }) =>
    `sshd on ${host} refused to open another channel: ${reason}`,
  fix: ({ host }) =>
    `Raise MaxSessions (default 10) in sshd_config on ${host}, or log in there and see \`journalctl -u ssh\`.`,
  example: { host: 'node1', reason: 'open failed' },
});

export const channelProgramNotStarted = channelRefused.variant({
  message: ({ program, reason }: { program: string; reason: string }) =>
    `${program} cannot be started: ${reason}`,
  example: { program: 'script', reason: 'spawn script ENOENT' },
});

export const lostConnection = declareError('CONNECTION_LOST', {
  explanation:
    'The SSH connection to a host ended after the login, for example because of a reboot or a network failure.',
  message: ({ host, reason }: { host: string; reason?: string; isTimeout: boolean }) =>
    `the connection to ${host} was lost${reason === undefined ? '' : ` (${reason})`}`,
  fix: ({ isTimeout }) =>
    `Check that the host is up and reachable, then run again: finished steps are not repeated.${isTimeout ? ` ${slowHostAdvice}` : ''}`,
  example: { host: 'node1', reason: 'read ECONNRESET', isTimeout: false },
});

export const shellEnded = declareError('SHELL_ENDED', {
  explanation:
    'The shell that runs the scripts of fleet on a host ended, although the connection is still open.',
  message: ({ host, signal, status }: { host: string; signal?: string; status?: number }) =>
    `the shell on ${host} ended (${signal ?? `status ${status ?? '?'}`}) while a script was running`,
  fix: 'The shell was killed on the host (a reboot, the OOM killer, a script that kills its parent): check the system journal, then run again.',
  example: { host: 'node1', signal: 'SIGKILL' },
});

export const commandTimedOut = declareError('COMMAND_TIMED_OUT', {
  explanation: 'A command on a host exceeded its deadline. fleet has killed it, with its child processes.',
  message: ({ host, deadlineMs }: { host: string; deadlineMs: number }) =>
    `a command on ${host} did not finish within ${deadlineMs / 1000} s and was killed`,
  fix: `Check on the host why the command hangs. ${slowHostAdvice}`,
  example: { host: 'node1', deadlineMs: 60_000 },
});

export const interruptedCommand = declareError('COMMAND_ABORTED', {
  explanation: 'The run was stopped while a command or a login on a host was in progress.',
  message: ({ host }: { host: string }) => `a command on ${host} was interrupted and killed`,
  fix: 'Run again: finished steps are not repeated.',
  example: { host: 'node1' },
});

export const outputOverLimit = declareError('OUTPUT_TOO_LARGE', {
  explanation: 'fleet keeps the output of a script in memory, and limits stdout and stderr together.',
  message: ({ host, limitBytes }: { host: string; limitBytes: number }) =>
    `a script on ${host} printed more than ${limitBytes / 2 ** 20} MiB and was killed`,
  fix: 'Let the script write to a file on the host, or print less.',
  example: { host: 'node1', limitBytes: 16 * 2 ** 20 },
});

export const scriptUnsendable = declareError('SCRIPT_UNSENDABLE', {
  explanation: 'fleet has built a script that it cannot pass to a shell.',
  message: ({ host, reason }: { host: string; reason: string }) =>
    `a script for ${host} cannot be sent: ${reason}`,
  advice: 'Report it: this is a bug in fleet.',
  example: { host: 'node1', reason: 'a shell word cannot hold a NUL byte' },
});

const validValues = {
  ansible_become_method: 'sudo, doas or su',
  ansible_connection: 'ssh, openssh or local',
  ansible_ssh_timeout: 'a number of seconds',
  ssh_transport: 'ssh2 or openssh',
};

export const invalidConnectionVariable = declareError('CONNECTION_SETTING_INVALID', {
  explanation: 'A connection variable has an invalid value, or one that does not work on this control node.',
  message: ({ variable, value }: { variable: keyof typeof validValues; value: unknown }) =>
    `${variable} is ${jsonText(value)}`,
  fix: ({ variable }) => `Write ${validValues[variable]}.`,
  example: { variable: 'ansible_connection', value: 'winrm' },
});

export const invalidJumpHost = invalidConnectionVariable.variant({
  message: ({ spec }: { spec: string }) => `${jsonText(spec)} is not a jump host`,
  fix: 'Write it as user@host:port, IPv6 in brackets.',
  example: { spec: 'jump.example.com:ssh' },
});

export const jumpHostLoop = invalidConnectionVariable.variant({
  message: ({ proxyJump, hop }: { proxyJump: string; hop: string }) =>
    `ProxyJump ${proxyJump} loops back to ${hop}`,
  fix: 'Remove the loop from the ssh config.',
  example: { proxyJump: 'ops@jump.example.com', hop: 'jump.example.com' },
});

export const localConnectionOnWindows = invalidConnectionVariable.variant({
  message: 'fleet cannot run tasks on the control node, because Windows has no POSIX shell',
  fix: 'Run fleet in WSL, or target a Linux host over SSH.',
});

export const opensshOnWindows = invalidConnectionVariable.variant({
  message:
    'ssh_transport: openssh does not work on Windows, whose ssh cannot multiplex connections (no ControlMaster)',
  fix: "Remove ssh_transport to use fleet's built-in SSH client, or run fleet in WSL.",
});

export const noLoginUser = declareError('LOGIN_USER', {
  explanation:
    'The SSH user defaults to the name of the local user, who has no entry in the passwd database, as in some containers.',
  message: ({ localUser }: { localUser: string }) =>
    `no SSH user is set, and the local user (${localUser}) has no name to use as the default`,
  fix: 'Set ansible_user in the inventory, or name the user with -u.',
  library: { fix: 'Set ansible_user in the inventory.' },
  example: { localUser: 'uid 1000' },
});

export const invalidPort = declareError('SSH_ARGS_INVALID', {
  explanation: 'The SSH port or the ssh arguments of a host cannot be parsed.',
  message: ({ value }: { value: string | number }) => `${jsonText(value)} is not a port`,
  fix: 'Write a number from 1 to 65535.',
  example: { value: 70_000 },
});

export const unclosedQuoteInSshArgs = invalidPort.variant({
  message: ({ args }: { args: string }) => `a quote is not closed in the ssh arguments ${jsonText(args)}`,
  fix: 'Close the quote.',
  example: { args: "-o 'ProxyJump jump.example.com" },
});

export const sshOptionIgnored = declareError('SSH_OPTION_IGNORED', {
  explanation: 'An ssh option has no effect on the built-in SSH client.',
  message: ({ option }: { option: string }) =>
    `fleet's built-in SSH client ignores the ssh option ${jsonText(option)}; ssh_transport: openssh honours it`,
  advice: 'Remove it, or use ssh_transport: openssh.',
  example: { option: '-o ciphers=aes256-ctr' },
});

interface ConfigQuery {
  readonly host: string;
  /** The arguments of `ssh -G`. */
  readonly args: readonly string[];
}

function correctSshConfig({ args }: ConfigQuery): string {
  return `Correct the ssh config; \`${['ssh', ...args].map(quote).join(' ')}\` shows how ssh reads it.`;
}

export const sshConfigRefused = declareError('SSH_CONFIG_INVALID', {
  explanation:
    'The ssh config of the control node, or an ssh option of the inventory, cannot be evaluated for a host.',
  message: ({ host, output }: ConfigQuery & { output: string }) =>
    `ssh cannot read its config for ${host}: ${output}`,
  fix: correctSshConfig,
  example: {
    host: 'node1',
    args: ['-G', '--', 'node1'],
    output: '/home/ops/.ssh/config: line 3: Bad configuration option: hostnme',
  },
});

export const sshConfigTimedOut = sshConfigRefused.variant({
  message: ({ host, timeoutMs }: ConfigQuery & { timeoutMs: number }) =>
    `ssh cannot read its config for ${host}: \`ssh -G\` timed out after ${timeoutMs / 1000} s (a DNS lookup or a \`Match exec\` command may hang)`,
  fix: correctSshConfig,
  example: { host: 'node1', args: ['-G', '--', 'node1'], timeoutMs: 30_000 },
});

export const sshConfigVariableUnset = sshConfigRefused.variant({
  message: ({ keyword, path, variable }: { keyword: string; path: string; variable: string }) =>
    `${keyword} ${jsonText(path)} needs the environment variable ${variable}, which is not set`,
  fix: ({ variable }) => `Set ${variable}, or write the path without it.`,
  example: { keyword: 'IdentityFile', path: `\${KEYS}/k3s`, variable: 'KEYS' },
});

export const sshTokenUnsupported = sshConfigRefused.variant({
  message: ({
    keyword,
    value,
    token,
  }: {
    keyword: string;
    value: string;
    token: string;
    allowed: readonly string[];
  }) => `${keyword} ${jsonText(value)} has the token %${token}, which ssh does not support in this option`,
  fix: ({ allowed }) =>
    `Write one of ${allowed.map((one) => `%${one}`).join(' ')}; %% stands for a percent sign.`,
  example: { keyword: 'ProxyCommand', value: 'nc %x %p', token: 'x', allowed: [...'%hnpr'] },
});
