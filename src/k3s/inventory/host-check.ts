import { isMap } from 'yaml';
import type { VariableScope } from '../../ansible/inventory/variable-kinds.ts';
import { isVaultText } from '../../ansible/inventory/vault.ts';
import { readYaml } from '../../ansible/jinja/yaml-read.ts';
import { FleetError } from '../../core/errors.ts';
import { Secret, withSecretsRevealed } from '../../core/secret.ts';
import { jsonText } from '../../core/whole-number.ts';
import { splitWords } from '../../core/words.ts';
import type { Host } from '../../engine/fleet.ts';
import { newerVersionWarning } from '../rules/supported-releases.ts';
import { isChannel, parseVersion, versionProblem } from '../rules/version.ts';
import { nodeMarksOf } from './node-marks.ts';
import { positionInValue } from './position-in-value.ts';
import { checkNotation } from './settings.ts';
import type { SharedFindings } from './shared-findings.ts';
import { exampleOf, invalidValueReason } from './variable-check.ts';
import { variableProblem } from './variable-problem.ts';
import { allVariables } from './variables.ts';

/** Checks the variables of one host, one by one. @param scopes the kinds of variables that the host needs */
export function checkHost(host: Host, scopes: ReadonlySet<VariableScope>, findings: SharedFindings): void {
  for (const { name, scope } of allVariables()) {
    if (scopes.has(scope) && host.vars.has(name)) checkValue(host, name, findings);
  }
}

function checkValue(host: Host, name: string, findings: SharedFindings): void {
  let value: unknown;
  try {
    value = host.vars.get(name);
    // `value` comes only from the highest-precedence level, but these lists are merged across all levels.
    if (name === 'node_labels' || name === 'node_taints') nodeMarksOf(host);
    if (invalidValueReason(name, value) === undefined) checkNotation(host, name);
  } catch (error) {
    if (!(error instanceof FleetError)) throw error;
    findings.report('error', error.within({ host: host.name }));
    return;
  }
  if (isVaultText(String(withSecretsRevealed(value)))) {
    const problem = {
      code: 'VAULT_TAG',
      message: `"${name}" is encrypted but has no !vault tag, so the ciphertext would be used as its value`,
      fix: `Write "${name}: !vault |" above the text, in a YAML file: INI files have no tags.`,
    };
    findings.report('error', variableProblem(host, name, problem));
    return;
  }
  const reason = invalidValueReason(name, value);
  if (reason !== undefined) {
    const example = exampleOf(name);
    const problem = {
      code: 'VARIABLE_TYPE',
      message: `"${name}" ${reason}, not ${shown(value)}`,
      fix: `${example === undefined ? 'Correct it' : `Write for example "${example}"`}; \`fleet explain ${name}\` shows the accepted values.`,
    };
    findings.report('error', variableProblem(host, name, problem), name);
    return;
  }
  if (name === 'k3s_version') checkVersion(host, value, findings);
  if (name === 'extra_install_envs') warnOfInstallVariables(host, value, findings);
  if (
    /^extra_(?:server|agent)_args$/.test(name) &&
    splitWords(String(withSecretsRevealed(value)), 'sh') === undefined
  ) {
    // The value may contain a token, so the message does not quote it.
    const problem = { code: 'ARGS_QUOTES', message: `"${name}" has an unclosed quote`, fix: 'Close it.' };
    findings.report('error', variableProblem(host, name, problem));
  }
  if (/_config_yaml$/.test(name)) {
    const problem = checkConfigText(host, name, value);
    if (problem !== undefined) findings.report('error', problem);
  }
}

function shown(value: unknown): string {
  if (value instanceof Secret) return 'this secret';
  const text = jsonText(value) ?? String(value);
  return text.length > 60 ? `${text.slice(0, 57)}...` : text;
}

/** Checks an exact version. The step `k3s_release` checks the version that a channel resolves to. */
function checkVersion(host: Host, value: unknown, findings: SharedFindings): void {
  const text = String(value).trim();
  const version = parseVersion(text);
  const warning = version === undefined ? undefined : newerVersionWarning(version);
  if (warning !== undefined) findings.report('warning', variableProblem(host, 'k3s_version', warning));
  if (text === '' || version !== undefined || isChannel(text)) return;
  const problem = versionProblem(text);
  const fix =
    typeof value === 'number'
      ? 'Write it in quotes ("v1.30"): YAML reads 1.30 as the number 1.3.'
      : problem.fix;
  findings.report('error', variableProblem(host, 'k3s_version', { ...problem, fix }));
}

/** Variables of the install script that fleet sets itself, with the setting to use instead. */
const managedInstallVariables: Readonly<Record<string, string>> = {
  INSTALL_K3S_EXEC: 'extra_server_args or extra_agent_args',
  INSTALL_K3S_SYSTEMD_DIR: 'systemd_dir',
  INSTALL_K3S_VERSION: 'k3s_version',
};

function warnOfInstallVariables(host: Host, value: unknown, findings: SharedFindings): void {
  for (const [name, setting] of Object.entries(managedInstallVariables)) {
    if (!Object.hasOwn(Object(value), name)) continue;
    const problem = {
      code: 'K3S_SETTING',
      message: `"extra_install_envs": ${name} has no effect`,
      fix: host.vars.has(setting)
        ? `Remove it: ${setting} takes precedence.`
        : `Move its value to ${setting}.`,
    };
    findings.report('warning', variableProblem(host, 'extra_install_envs', problem));
  }
}

/** Checks that a config text, such as `server_config_yaml`, is a YAML mapping. The error names the line in the inventory. */
function checkConfigText(host: Host, name: string, value: unknown): FleetError | undefined {
  const text = value instanceof Secret ? value.reveal() : value;
  if (typeof text !== 'string' || text.trim() === '') return undefined;
  const { findings, root } = readYaml(text);
  const isMapping = root === null || isMap(root) || /^\s*(?:null|~)?\s*$/.test(text.replace(/#.*$/gm, ''));
  const [syntax] = findings;
  if (syntax === undefined && isMapping) return undefined;
  return variableProblem(host, name, {
    code: 'CONFIG_YAML',
    message: `"${name}" ${syntax === undefined ? 'must hold "name: value" lines' : `is not YAML: ${syntax.message}`}`,
    fix: 'Write the text of a k3s config file: "name: value" lines with equal indentation.',
    where: positionInValue(host, name, text, syntax?.offset ?? 0),
  });
}
