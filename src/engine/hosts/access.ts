import { readFileSync } from 'node:fs';
import { usageError } from '../../core/errors.ts';
import { kept } from '../../core/once-per.ts';
import { orElse } from '../../core/or-else.ts';
import { sh } from '../../core/shell.ts';
import { ConnectionPool, type PoolOptions } from '../../ssh/connect.ts';
import type { Become } from '../../ssh/connection.ts';
import { becomeOf, type ConnectionSettings } from '../../ssh/read-settings.ts';
import type { SharedLogins } from '../../ssh/shared-logins.ts';
import { SshConfigFile } from '../../ssh/ssh-config-file.ts';
import { type ResolveOptions, resolveTarget } from '../../ssh/target.ts';
import type { Fact } from '../fact.ts';
import type { Fleet } from '../fleet.ts';
import type { TaskBecome } from '../play.ts';
import { connectionSettingsOf, localSettingsOf } from './connection-settings.ts';
import { hostUnknown } from './error-codes.ts';
import type { OpenConnection } from './sessions.ts';

export interface AccessOptions extends PoolOptions, ResolveOptions {
  /** Settings that host variables override, as in Ansible: `remote_user`, `-u`, `--private-key`, prompted passwords. */
  readonly defaults?: (host: string) => ConnectionDefaults;
  /** For tasks and hosts that become another user, and set no user or no method. */
  readonly become?: Pick<TaskBecome, 'user' | 'method'>;
  readonly signal?: AbortSignal;
  readonly logins?: SharedLogins | undefined;
}

export type ConnectionDefaults = Pick<
  ConnectionSettings,
  | 'ansible_connection'
  | 'ansible_user'
  | 'ansible_port'
  | 'ansible_ssh_args'
  | 'ansible_ssh_common_args'
  | 'ansible_ssh_extra_args'
  | 'ansible_ssh_private_key_file'
  | 'ansible_password'
  | 'ansible_become_password'
>;

/** How the hosts of an inventory are reached. As in Ansible, `localhost` need not be in it. */
export function accessTo(fleet: Fleet, options: AccessOptions): OpenConnection & { close(): Promise<void> } {
  const pool = new ConnectionPool(options);
  // Shared, because hosts with the same settings in it share the output of one ssh call.
  const resolving: ResolveOptions = { ...options, sshConfig: options.sshConfig ?? new SshConfigFile() };
  const settings = new Map<string, ConnectionSettings>();
  const settingsOf = (name: string): ConnectionSettings =>
    kept(settings, name, () => ({
      ...options.defaults?.(name),
      ...readSettings(fleet, name),
    }));
  const isThisMachine = sharesKernel();
  return {
    async connect(name) {
      const { logins, signal } = options;
      const target = await resolveTarget(settingsOf(name), resolving);
      const logIn = () => pool.connect(target, signal);
      return logins?.borrow(target, logIn, signal) ?? logIn();
    },
    becomeOf: (name, task) => becomeFor(settingsOf(name), task, options.become),
    isControlNode: (name) => settingsOf(name).ansible_connection === 'local' || isThisMachine,
    async hasJumpHost(name) {
      const { jumps, proxyCommand } = await resolveTarget(settingsOf(name), resolving);
      return jumps.length > 0 || proxyCommand !== undefined;
    },
    close: () => pool.close(),
  };
}

function readSettings(fleet: Fleet, name: string): ConnectionSettings {
  const host = fleet.hosts.get(name);
  if (host !== undefined) return connectionSettingsOf(host);
  const local = fleet.localhost?.(name);
  // `connection: local` is sent to `localhost`. An inventory's `127.0.0.1` may be another machine behind a forwarded port.
  if (local !== undefined)
    return fleet.hosts.has(local.name)
      ? { name, ansible_connection: 'local' }
      : { ...localSettingsOf(local), name };
  throw usageError(hostUnknown({ name }));
}

/** As in Ansible, variables override the `become` of a play or task. */
function becomeFor(
  own: ConnectionSettings,
  task: TaskBecome | undefined,
  defaults: AccessOptions['become'],
): Become | undefined {
  const settings = { ...own, ...task?.variables };
  const enabled = settings.ansible_become ?? task?.enabled ?? false;
  if (!enabled) return undefined;
  return becomeOf({
    ansible_become_method: task?.method ?? defaults?.method,
    ansible_become_user: task?.user ?? defaults?.user,
    ...settings,
    ansible_become: true,
  });
}

const bootIdFile = '/proc/sys/kernel/random/boot_id';

/**
 * Whether a host that is reached by SSH runs on the kernel of the control node, so that its tasks may change the files that templates read.
 * False where the control node is not Linux.
 */
export function sharesKernel(): Fact<boolean> {
  const own = orElse(() => readFileSync(bootIdFile, 'utf8').trim(), undefined);
  return {
    key: 'fleet:boot-id',
    sh: sh`read -r id < ${bootIdFile} && echo "$id"`,
    parse: ({ stdout }) => stdout.trim() === own,
  };
}
