import { secretsIn } from '../../core/secrets/secret.ts';
import { accessTo, type ConnectionDefaults } from '../../engine/hosts/access.ts';
import type { OpenConnection } from '../../engine/hosts/sessions.ts';
import { type OperationContext, warn } from './context.ts';
import type { LoadedCluster } from './loaded-cluster.ts';

const hostKeyModes = { strict: 'yes', 'accept-new': 'accept-new', off: 'no' } as const;

/** How the hosts of an inventory are reached. No connection is opened yet. */
export async function connectionsTo(
  { fleet, options }: Pick<LoadedCluster, 'fleet' | 'options'>,
  context: Pick<OperationContext, 'emit' | 'logins'>,
  {
    remoteUsers,
    becomeUser,
    signal,
  }: {
    /** The `remote_user` of a playbook by host, which takes precedence over the default user. */
    readonly remoteUsers?: ReadonlyMap<string, string>;
    /** The user to become if no task or variable names one. Default: root. */
    readonly becomeUser?: string;
    /** Aborts logins. Not for runs, which must reconnect to finish their actions. */
    readonly signal?: AbortSignal;
  } = {},
): Promise<OpenConnection> {
  const { connection = {}, redactor } = options;
  const passwords = await connection.passwords?.();
  for (const secret of secretsIn(passwords)) redactor.add(secret);
  const { becomeMethod, ...configured } = connection.configured ?? {};
  const defaults: ConnectionDefaults = {
    ...configured,
    ansible_user: connection.user ?? configured.ansible_user,
    ansible_ssh_private_key_file: connection.privateKey ?? configured.ansible_ssh_private_key_file,
    ansible_connection: connection.type,
    ...passwords,
  };
  return accessTo(fleet, {
    hostKeyMode: connection.hostKeyChecking && hostKeyModes[connection.hostKeyChecking],
    defaults: (host) => ({ ...defaults, ansible_user: remoteUsers?.get(host) ?? defaults.ansible_user }),
    become: { user: becomeUser, method: becomeMethod },
    announce: (notice) => warn(context, notice),
    connectTimeoutMs: connection.timeoutMs,
    dialTimeoutMs: connection.dialTimeoutMs,
    askSecret: connection.promptPassphrase,
    signal,
    logins: context.logins,
  });
}
