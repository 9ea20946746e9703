import { isSopsCiphertext } from '../../ansible/inventory/sops-file.ts';
import { isVaultText } from '../../ansible/inventory/vault.ts';
import type { DeclaredProblem } from '../../core/declare-error.ts';
import { asDict, isDict } from '../../core/dict.ts';
import type { FleetError } from '../../core/errors.ts';
import { nearest } from '../../core/nearest.ts';
import { ifReadable } from '../../core/or-else.ts';
import { Secret, withSecretsRevealed } from '../../core/secrets/secret.ts';
import type { Host } from '../../engine/fleet.ts';
import { SettingValues } from '../../engine/hosts/setting-values.ts';
import {
  startupFileNameInvalid,
  startupFileNotText,
  startupFileUndeclared,
  tokenInStartupFile,
} from '../rules/error-codes.ts';
import { type Role, startupFilesFolder } from '../rules/paths.ts';
import { entryPosition } from './entry-position.ts';
import { sopsCiphertextInSetting, vaultTagMissing } from './error-codes.ts';
import { positionInValue } from './position-in-value.ts';
import { variableProblem } from './variable-problem.ts';

/** An entry of `k3s_files`. */
export interface StartupFile {
  readonly name: string;
  readonly path: string;
  /** Its format is unknown, so any part of it may be a credential. */
  readonly content: Secret;
}

const variable = 'k3s_files';

/** @throws FleetError for the first invalid entry */
export function readStartupFiles(values: SettingValues): readonly StartupFile[] {
  const { host } = values;
  const value = withSecretsRevealed(host.vars.get(variable));
  return Object.entries(isDict(value) ? value : asDict(values.dict(variable))).map(([name, text]) => {
    const problem = entryProblem(name, text);
    if (problem === undefined)
      return { name, path: `${startupFilesFolder}/${name}`, content: new Secret(String(text)) };
    throw variableProblem(host, variable, {
      ...problem,
      where: entryPosition(host, variable, { keys: [name] }),
    });
  });
}

function entryProblem(name: string, text: unknown): DeclaredProblem | undefined {
  if (!/^[A-Za-z0-9][\w.-]{0,99}$/.test(name)) return startupFileNameInvalid({ name });
  if (typeof text !== 'string') return startupFileNotText({ name });
  if (isVaultText(text)) return vaultTagMissing({ variable: { name: variable } });
  return isSopsCiphertext(text) ? sopsCiphertextInSetting({ variable: { name: variable } }) : undefined;
}

const commentOrPath = new RegExp(
  String.raw`(?<!\S)#.*|(?<token>(?<![a-z]-)(?:agent-)?token-file["'\s:=]+|K3S_(?:AGENT_)?TOKEN_FILE=)?${startupFilesFolder}/(?:\.?/)*(?<name>\w[\w./$%-]*)`,
  'g',
);

/** The settings and files of a node that name a file which fleet would not write, or would remove. */
export function startupFileErrors(host: Host, role: Role): readonly FleetError[] {
  const values = new SettingValues(host);
  const files = ifReadable(() => readStartupFiles(values));
  if (files === undefined) return [];
  const names = files.map(({ name }) => name);
  const errorsIn = (
    source: string,
    read: (source: string) => string | undefined,
    keys: readonly string[] = [],
  ): readonly FleetError[] => {
    const text = ifReadable(() => read(source)) ?? '';
    return [...text.matchAll(commentOrPath)].flatMap(({ groups: { token, name } = {}, index }) => {
      const isToken = token !== undefined && source !== variable;
      // systemd replaces `$VARIABLE` and specifiers such as `%H` in arguments.
      if (name === undefined || (!isToken && (names.includes(name) || /[$%]/.test(name)))) return [];
      const problem = isToken
        ? tokenInStartupFile({ variable: source, name })
        : startupFileUndeclared({ variable: source, name, nearest: nearest(name, names) });
      const where = positionInValue(host, source, text, index) ?? entryPosition(host, source, { keys });
      return variableProblem(host, source, { ...problem, where });
    });
  };
  return [
    ...errorsIn(`extra_${role}_args`, (source) => values.args(source)),
    ...errorsIn(`${role}_config_yaml`, (source) => values.yaml(source)),
    ...errorsIn('registries_config_yaml', (source) => values.yaml(source)),
    ...errorsIn('extra_service_envs', (source) => values.list(source)?.join(' ')),
    ...files.flatMap(({ name, content }) => errorsIn(variable, () => content.reveal(), [name])),
  ];
}
