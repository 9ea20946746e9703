import { readFileSync, statSync } from 'node:fs';
import type { AnsibleConfig, ConfigValue } from '../ansible/config/config-file.ts';
import { ignoredSettings } from '../ansible/config/ignored-settings.ts';
import { isFile } from '../ansible/inventory/control-machine.ts';
import { PROGRAM } from '../ansible/inventory/inventory-files.ts';
import type { Problem } from '../core/errors.ts';
import { ifReadable, orElse } from '../core/or-else.ts';
import { quote } from '../core/shell.ts';
import { truthOf } from '../core/truth.ts';
import type { ConfiguredLogin } from '../k3s/operation/loaded-cluster.ts';
import { becomeOf, words } from '../ssh/read-settings.ts';
import { parseSshArgs, portNumber } from '../ssh/ssh-args.ts';
import { ansibleSettingsIgnored } from './error-codes.ts';

/** The settings that fleet takes from Ansible's configuration. Flags, keywords and variables override them. */
export interface ConfiguredSettings {
  readonly login: ConfiguredLogin;
  readonly asksPassword: boolean;
  readonly asksBecomePassword: boolean;
  readonly become: boolean;
  readonly becomeUser: string | undefined;
  readonly forceHandlers: boolean;
  readonly anyErrorsFatal: boolean;
  readonly vaultPasswordFile: string | undefined;
  /** The warning about settings that would change a run, and that fleet does not take. */
  readonly unused: Problem | undefined;
}

/** A value that fleet cannot use is left out with a warning, so that the command does what it would do without it. */
export function configuredSettings(config: AnsibleConfig): ConfiguredSettings {
  const unused: (readonly [value: ConfigValue, equivalent: string])[] = [];
  const setting = (key: string, variable: string): ConfigValue | undefined =>
    config.value({ variables: [variable], keys: [key] });
  const isOn = (key: string, variable: string): boolean => truthOf(setting(key, variable)?.text) === true;
  const usable = <Taken>(
    value: ConfigValue | undefined,
    equivalent: string,
    take: (value: ConfigValue) => Taken | undefined,
  ): Taken | undefined => {
    const taken = value && ifReadable(() => take(value));
    if (value !== undefined && taken === undefined) unused.push([value, equivalent]);
    return taken;
  };
  const fileThat = (holds: (path: string) => boolean) => (value: ConfigValue) =>
    [config.path(value.text, value)].find(holds);
  const sshArgs = (key: string): string | undefined => {
    const value = setting(`ssh_connection.${key}`, `ANSIBLE_${key.toUpperCase()}`);
    const split = value && ifReadable(() => splitSshArgs(value.text));
    if (value !== undefined && split?.isComplete !== true) unused.push([value, `ansible_${key}`]);
    return split?.taken || undefined;
  };
  const settings = {
    login: {
      ansible_user: setting('defaults.remote_user', 'ANSIBLE_REMOTE_USER')?.text,
      ansible_port: usable(
        setting('defaults.remote_port', 'ANSIBLE_REMOTE_PORT'),
        'ansible_port',
        ({ text }) => portNumber(text),
      ),
      // As with ssh, the default keys are tried if this one does not exist.
      ansible_ssh_private_key_file: usable(
        setting('defaults.private_key_file', 'ANSIBLE_PRIVATE_KEY_FILE'),
        'a file that exists, or --private-key',
        fileThat(isFile),
      ),
      ansible_ssh_args: sshArgs('ssh_args'),
      ansible_ssh_common_args: sshArgs('ssh_common_args'),
      ansible_ssh_extra_args: sshArgs('ssh_extra_args'),
      becomeMethod: usable(
        setting('privilege_escalation.become_method', 'ANSIBLE_BECOME_METHOD'),
        'sudo, doas or su',
        ({ text }) => becomeOf({ ansible_become: true, ansible_become_method: text })?.method,
      ),
    },
    asksPassword: isOn('defaults.ask_pass', 'ANSIBLE_ASK_PASS'),
    asksBecomePassword: isOn('privilege_escalation.become_ask_pass', 'ANSIBLE_BECOME_ASK_PASS'),
    become: isOn('privilege_escalation.become', 'ANSIBLE_BECOME'),
    becomeUser: setting('privilege_escalation.become_user', 'ANSIBLE_BECOME_USER')?.text,
    forceHandlers: isOn('defaults.force_handlers', 'ANSIBLE_FORCE_HANDLERS'),
    anyErrorsFatal: isOn('defaults.any_errors_fatal', 'ANSIBLE_ANY_ERRORS_FATAL'),
    // The environment variable is a default of the flag, and may name a program.
    vaultPasswordFile: usable(
      config.env.ANSIBLE_VAULT_PASSWORD_FILE === undefined
        ? config.value({ variables: [], keys: ['defaults.vault_password_file'] })
        : undefined,
      'a file with the password, or --vault-password-file for a program',
      fileThat(holdsPassword),
    ),
  };
  return { ...settings, unused: unusedWarning([...unused, ...ignoredSettings(config)]) };
}

/**
 * The ssh options that choose the user, port, keys and jump hosts. Others are left out, because a file in the working
 * directory must not run a program (`ProxyCommand`, `-F`) or weaken the check of host keys for an inventory from elsewhere.
 */
function splitSshArgs(text: string): { readonly taken: string; readonly isComplete: boolean } {
  const { settings, unknown } = parseSshArgs(words(text));
  const {
    user,
    port,
    proxyJump,
    identityFiles = [],
    certificateFiles = [],
    identitiesOnly,
    ...rest
  } = settings;
  const { keepaliveIntervalMs, keepaliveCountMax, connectTimeoutMs, ...left } = rest;
  const options = [
    ['-l', user],
    ['-p', port],
    ['-J', proxyJump],
    ...identityFiles.map((path) => ['-i', path]),
    ...certificateFiles.map((path) => ['-o', `CertificateFile="${path}"`]),
    ['-o', identitiesOnly ? 'IdentitiesOnly=yes' : undefined],
  ];
  // ssh passes a jump host to a shell.
  const isPlain = /^[\w.@:,%/[\]-]*$/.test(proxyJump ?? '');
  return {
    taken: options
      .flatMap(([flag, value]) =>
        value === undefined || (flag === '-J' && !isPlain) ? [] : `${flag} ${quote(String(value))}`,
      )
      .join(' '),
    isComplete: isPlain && unknown.length === 0 && Object.keys(left).length === 0,
  };
}

/** False for a program, which runs only if the command line or the environment names it. */
function holdsPassword(path: string): boolean {
  return orElse(() => {
    const stats = statSync(path);
    if (!stats.isFile() || stats.size > 65_536) return false;
    const text = readFileSync(path, 'latin1');
    return text.trim() !== '' && !PROGRAM.test(text.trimStart());
  }, false);
}

function unusedWarning(unused: readonly (readonly [ConfigValue, string])[]): Problem | undefined {
  const sorted = unused.toSorted(([a], [b]) => (a.where?.line ?? 0) - (b.where?.line ?? 0));
  if (sorted.length === 0) return undefined;
  return {
    ...ansibleSettingsIgnored({ settings: sorted.map(([{ name }, equivalent]) => ({ name, equivalent })) }),
    where: sorted.find(([{ where }]) => where !== undefined)?.[0].where,
    blame: 'usage',
  };
}
