import { isMap } from 'yaml';
import type { VariableScope } from '../../ansible/inventory/variable-kinds.ts';
import { isVaultText } from '../../ansible/inventory/vault.ts';
import { readYaml } from '../../ansible/jinja/yaml-read.ts';
import { FleetError } from '../../core/errors.ts';
import { Secret, withSecretsRevealed } from '../../core/secret.ts';
import { jsonText } from '../../core/whole-number.ts';
import { splitWords } from '../../core/words.ts';
import type { Host } from '../../engine/fleet.ts';
import { versionIsNumber, versionMalformed } from '../rules/error-codes.ts';
import { newerVersionWarning } from '../rules/supported-releases.ts';
import { isChannel, parseVersion } from '../rules/version.ts';
import {
  argsQuoteUnclosed,
  configYamlInvalid,
  installVariableIgnored,
  variableMistyped,
  vaultTagMissing,
} from './error-codes.ts';
import { nodeMarksOf } from './node-marks.ts';
import { positionInValue } from './position-in-value.ts';
import { checkNotation } from './settings.ts';
import type { SharedFindings } from './shared-findings.ts';
import { exampleOf, invalidValueReason } from './variable-check.ts';
import { variableName, variableProblem } from './variable-problem.ts';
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
    const problem = vaultTagMissing({ variable: variableName(host, name) });
    findings.report('error', variableProblem(host, name, problem));
    return;
  }
  const reason = invalidValueReason(name, value);
  if (reason !== undefined) {
    const problem = variableMistyped({
      variable: variableName(host, name),
      reason,
      value: value instanceof Secret ? undefined : (jsonText(value) ?? String(value)),
      validLine: exampleOf(name),
    });
    findings.report('error', variableProblem(host, name, problem), name);
    return;
  }
  if (name === 'k3s_version') checkVersion(host, value, findings);
  if (name === 'extra_install_envs') warnOfInstallVariables(host, value, findings);
  if (
    /^extra_(?:server|agent)_args$/.test(name) &&
    splitWords(String(withSecretsRevealed(value)), 'sh') === undefined
  ) {
    findings.report('error', variableProblem(host, name, argsQuoteUnclosed({ variable: name })));
  }
  if (/_config_yaml$/.test(name)) {
    const problem = checkConfigText(host, name, value);
    if (problem !== undefined) findings.report('error', problem);
  }
}

/** Checks an exact version. The step `k3s_release` checks the version that a channel resolves to. */
function checkVersion(host: Host, value: unknown, findings: SharedFindings): void {
  const text = String(value).trim();
  const version = parseVersion(text);
  const warning = version === undefined ? undefined : newerVersionWarning(version);
  if (warning !== undefined) findings.report('warning', variableProblem(host, 'k3s_version', warning));
  if (text === '' || version !== undefined || isChannel(text)) return;
  const problem = (typeof value === 'number' ? versionIsNumber : versionMalformed)({ version: text });
  findings.report('error', variableProblem(host, 'k3s_version', problem));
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
    const problem = installVariableIgnored({
      setting: name,
      replacement: setting,
      hasReplacement: host.vars.has(setting),
    });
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
    ...configYamlInvalid({ variable: variableName(host, name), syntaxError: syntax?.message }),
    where: positionInValue(host, name, text, syntax?.offset ?? 0),
  });
}
