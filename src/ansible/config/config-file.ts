import { accessSync, constants, statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { FleetError, type Place, type Problem, usageError } from '../../core/errors.ts';
import { IniError, type IniSection, parseIni } from '../../core/ini.ts';
import { type Environment, expandPath } from '../../core/local-system.ts';
import { explainedError, invisibleCharacterIn } from '../../core/look-alikes.ts';
import { orElse } from '../../core/or-else.ts';
import { MIB, readRegularFile, textOfFile, userFile } from '../../core/readable.ts';
import { SourceText } from '../../core/source-text.ts';
import { refuseEncrypted } from '../inventory/encrypted-file.ts';
import {
  ansibleCfgInvalid,
  ansibleCfgLookAlike,
  ansibleCfgUnreadable,
  ansibleCfgUnsafe,
} from './error-codes.ts';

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
    const source = new SourceText(file, textOfFile(readRegularFile(file, configFile), file));
    refuseEncrypted(source);
    return new AnsibleConfig(env, cwd, file, sectionsOf(source, warn));
  } catch (error) {
    if (!(error instanceof FleetError)) throw error;
    const problem = error.toFault();
    warn(problem.code === ansibleCfgInvalid.code ? problem : { ...problem, ...ansibleCfgUnreadable(error) });
    return new AnsibleConfig(env, cwd);
  }
}

/** The output of `ansible-config init`, with all settings and their comments, is far smaller. */
const configFile = { ...userFile, maxBytes: MIB };

/** @throws FleetError ANSIBLE_CFG_INVALID */
function sectionsOf(source: SourceText, warn: (warning: Problem) => void): ReadonlyMap<string, IniSection> {
  const { file, text } = source;
  try {
    const sections = parseIni(text, { hasInlineComments: true });
    // Such a character before a key makes it another key, or a part of the value above.
    for (const { 0: name, index } of text.matchAll(/^[^#;=:\n]*[^\s#;=:]/gm)) {
      const lookAlike = invisibleCharacterIn(name);
      if (lookAlike === undefined) continue;
      warn({ ...ansibleCfgLookAlike(lookAlike), where: source.place(index + lookAlike.at), blame: 'usage' });
      break;
    }
    return sections;
  } catch (error) {
    if (!(error instanceof IniError)) throw error;
    const where = { file, line: error.line };
    throw explainedError(usageError({ ...ansibleCfgInvalid({ reason: error.message }), where }), source);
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
