import type { Invocation, OwnFlags } from '../../cli/command.ts';
import { canAsk } from '../../cli/prompt.ts';
import { accessTo as accessToFleet, type ConnectionDefaults } from '../../engine/hosts/access.ts';
import type { OpenConnection } from '../../engine/hosts/sessions.ts';
import type { TaskBecome } from '../../engine/play.ts';
import type { OpenedFleet } from '../load/load-cluster.ts';

const hostKeyModes = { strict: 'yes', 'accept-new': 'accept-new', off: 'no' } as const;

/** The user for tasks that name none: `-b`, `--become-user`. */
export function becomeFrom(flags: OwnFlags): TaskBecome | undefined {
  const user = flags.text('becomeUser');
  if (user !== undefined) return { enabled: true, user };
  return flags.has('become') ? { enabled: true } : undefined;
}

/** The passwords that `-k` and `-K` ask for: once per command, whatever it works on. */
export async function typedPasswords({
  settings,
  console,
}: Pick<Invocation, 'settings' | 'console'>): Promise<
  Pick<ConnectionDefaults, 'ansible_password' | 'ansible_become_password'>
> {
  const password = settings.askPass ? await console.secretOnce('Password to log in with') : undefined;
  const becomePassword = settings.askBecomePass
    ? await console.secretOnce(
        password === undefined ? 'Password to become root with' : 'Password to become root with [the same]',
      )
    : undefined;
  return {
    ansible_password: password,
    ansible_become_password: becomePassword?.reveal() === '' ? password : becomePassword,
  };
}

/**
 * Opens connections by the inventory and the command line; a host's own variables outrank the flags, as in Ansible. Asks for the
 * passwords that `-k` and `-K` want.
 * @param remoteUsers the `remote_user` of a playbook by host, which outranks `-u`
 */
export async function accessTo(
  opened: Pick<OpenedFleet, 'fleet'>,
  { settings, console }: Invocation,
  remoteUsers: ReadonlyMap<string, string> = new Map(),
): Promise<OpenConnection> {
  const defaults: ConnectionDefaults = {
    ansible_user: settings.user,
    ansible_ssh_private_key_file: settings.privateKey,
    ansible_connection: settings.connection,
    ...(await typedPasswords({ settings, console })),
  };
  return accessToFleet(opened.fleet, {
    hostKeyMode: settings.hostKeyChecking === undefined ? undefined : hostKeyModes[settings.hostKeyChecking],
    defaults: (host) => {
      const user = remoteUsers.get(host);
      return user === undefined ? defaults : { ...defaults, ansible_user: user };
    },
    announce: (notice) => {
      // Retries are only interesting with --verbose: a connection that fails in the end is an error anyway.
      if (notice.code !== 'CONNECT_RETRIED' || settings.verbose) console.warn(notice);
    },
    connectTimeoutMs: settings.timeoutMs,
    dialTimeoutMs: settings.dialTimeoutMs,
    ...(canAsk() ? { askSecret: console.askPassphrase } : {}),
  });
}
