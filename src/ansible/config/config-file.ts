import { accessSync, constants, readFileSync, statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import type { Place, Problem } from '../../core/errors.ts';
import { IniError, type IniSection, parseIni } from '../../core/ini.ts';
import { type Environment, expandPath } from '../../core/local-system.ts';
import { orElse } from '../../core/or-else.ts';
import { decodeText, NotText } from '../../core/user-text.ts';
import { ansibleCfgInvalid, ansibleCfgUnsafe } from './error-codes.ts';

/** The names of a setting, highest precedence first: environment variables, then `section.key` of ansible.cfg. */
export interface SettingNames {
  readonly variables: readonly string[];
  readonly keys: readonly string[];
}

export interface ConfigValue {
  readonly text: string;
  /** The key or the environment variable. */
  readonly name: string;
  /** `undefined` for an environment variable. */
  readonly where: Place | undefined;
}

/** Ansible's configuration: one ansible.cfg, and the environment variables that override it. */
export class AnsibleConfig {
  constructor(
    readonly env: Environment,
    readonly cwd: string,
    readonly file?: string,
    private readonly sections: ReadonlyMap<string, IniSection> = new Map(),
  ) {}

  /** An empty value counts as unset, but an empty variable still overrides the file. */
  value({ variables, keys }: SettingNames): ConfigValue | undefined {
    const [first] = [
      ...variables.flatMap((name): ConfigValue[] => {
        const text = this.env[name];
        return text === undefined ? [] : [{ text, name, where: undefined }];
      }),
      ...keys.flatMap((key) => this.#inFile(key) ?? []),
    ];
    return first?.text === '' ? undefined : first;
  }

  /** The absolute form of a path in a value. A relative path in the file is relative to the file. */
  path(written: string, { where }: Pick<ConfigValue, 'where'>): string {
    const path = expandPath(written.replaceAll('{{CWD}}', this.cwd), this.env);
    return resolve(where === undefined ? this.cwd : dirname(where.file), path);
  }

  #inFile(key: string): ConfigValue | undefined {
    const [section = '', name = ''] = key.split('.');
    const value = this.sections.get(section)?.get(name);
    if (value === undefined || this.file === undefined) return undefined;
    const text = /^(["']).*\1$/s.test(value.text) ? value.text.slice(1, -1) : value.text;
    return { text, name, where: { file: this.file, line: value.line } };
  }
}

/**
 * Reads the first file that exists: ANSIBLE_CONFIG, ./ansible.cfg, ~/.ansible.cfg, /etc/ansible/ansible.cfg. An invalid file
 * is only a warning, because most commands do not need it.
 */
export function readAnsibleConfig(
  env: Environment,
  cwd: string,
  warn: (warning: Problem) => void,
): AnsibleConfig {
  const file = findConfigFile(env, cwd, warn);
  if (file === undefined) return new AnsibleConfig(env, cwd);
  try {
    const sections = parseIni(decodeText(readFileSync(file)), { hasInlineComments: true });
    return new AnsibleConfig(env, cwd, file, sections);
  } catch (error) {
    if (!(error instanceof IniError || error instanceof NotText)) throw error;
    warn({
      ...ansibleCfgInvalid({ reason: error.message }),
      where: error instanceof IniError ? { file, line: error.line } : { file },
      blame: 'usage',
    });
    return new AnsibleConfig(env, cwd);
  }
}

function findConfigFile(env: Environment, cwd: string, warn: (warning: Problem) => void): string | undefined {
  const named = env.ANSIBLE_CONFIG === undefined ? [] : [resolve(cwd, expandPath(env.ANSIBLE_CONFIG, env))];
  const chosen = named.flatMap((path) => [path, join(path, 'ansible.cfg')]).find(isReadableFile);
  if (chosen !== undefined) return chosen;
  const local = join(cwd, 'ansible.cfg');
  if (isReadableFile(local)) {
    if (!isWorldWritable(cwd)) return local;
    warn({ ...ansibleCfgUnsafe({ directory: cwd, file: local }), where: { file: local }, blame: 'usage' });
  }
  return [expandPath('~/.ansible.cfg', env), '/etc/ansible/ansible.cfg'].find(isReadableFile);
}

/** False for a FIFO, which would block. */
function isReadableFile(path: string): boolean {
  return orElse(() => {
    accessSync(path, constants.R_OK);
    return statSync(path).isFile();
  }, false);
}

/** Windows reports every directory as world-writable. */
function isWorldWritable(folder: string): boolean {
  return process.platform !== 'win32' && (statSync(folder).mode & 0o002) !== 0;
}
