import { isMap } from 'yaml';
import { isSopsCiphertext } from '../../ansible/inventory/sops-file.ts';
import type { VariableScope } from '../../ansible/inventory/variable-kinds.ts';
import { isVaultText } from '../../ansible/inventory/vault.ts';
import { withSecretPlaces } from '../../ansible/jinja/secretly.ts';
import { withKnownCause } from '../../ansible/jinja/yaml-finding.ts';
import { readYaml } from '../../ansible/jinja/yaml-read.ts';
import { asDict, isDict } from '../../core/dict.ts';
import { FleetError } from '../../core/errors.ts';
import type { PathKey } from '../../core/object-path.ts';
import { Secret, withSecretsRevealed } from '../../core/secrets/secret.ts';
import { jsonText } from '../../core/whole-number.ts';
import { splitWords } from '../../core/words.ts';
import type { Host } from '../../engine/fleet.ts';
import { versionIsNumber, versionMalformed } from '../rules/error-codes.ts';
import { newerVersionWarning } from '../rules/supported-releases.ts';
import { isChannel, parseVersion } from '../rules/version.ts';
import { entryErrors } from './entry-check.ts';
import { entryProblem, firstErrors } from './entry-problems.ts';
import {
  argsQuoteUnclosed,
  configYamlInvalid,
  entryMistyped,
  installVariableIgnored,
  sopsCiphertextInSetting,
  variableMistyped,
  vaultTagMissing,
} from './error-codes.ts';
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
  let reason: string | undefined;
  try {
    value = host.vars.get(name);
    reason = invalidValueReason(name, value);
    const text = firstText(value);
    const undecrypted = isVaultText(text)
      ? vaultTagMissing
      : isSopsCiphertext(text || value)
        ? sopsCiphertextInSetting
        : undefined;
    if (undecrypted !== undefined) {
      const problem = undecrypted({ variable: variableName(host, name) });
      findings.report('error', variableProblem(host, name, problem));
      return;
    }
    const typeErrors = reason === undefined ? [] : mistypedEntries(host, name, reason);
    findings.reportAll('error', typeErrors);
    if (reason === undefined || typeErrors.length > 0) findings.reportAll('error', entryErrors(host, name));
    if (typeErrors.length > 0) return;
    if (reason === undefined) checkNotation(host, name);
  } catch (error) {
    if (!(error instanceof FleetError)) throw error;
    findings.report('error', error.within({ host: host.name }));
    return;
  }
  if (reason !== undefined) {
    const problem = variableMistyped({
      variable: variableName(host, name),
      reason,
      value: shownValue(value),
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

/** The value, or the first item of a list, if that is a string. */
function firstText(value: unknown): string {
  const [first] = [withSecretsRevealed(value)].flat();
  return typeof first === 'string' ? first : '';
}

/** `undefined` for a secret. */
function shownValue(value: unknown): string | undefined {
  return value instanceof Secret ? undefined : (jsonText(value) ?? String(value));
}

/** The entries of a wrong type, if the variable accepts a list or dict as such. */
function mistypedEntries(host: Host, name: string, reason: string): readonly FleetError[] {
  const value = host.vars.get(name);
  const isList = Array.isArray(value);
  if ((!isList && !isDict(value)) || invalidValueReason(name, isList ? [] : {}) !== undefined) return [];
  // Normalizing splits items, after which their indexes are no longer those that the user sees.
  const written = withSecretPlaces(name, host.vars.levels(name).at(-1));
  const items: readonly unknown[] | undefined = Array.isArray(written) ? written : undefined;
  const entries: readonly (readonly [PathKey, unknown])[] = items
    ? [...items.entries()]
    : Object.entries(asDict(written));
  const invalid = entries.filter(
    ([key, item]) => invalidValueReason(name, items ? [item] : { [key]: item }) !== undefined,
  );
  return firstErrors(invalid, ([key, item]) => {
    const problem = entryMistyped({
      variable: variableName(host, name),
      reason,
      key,
      value: shownValue(item),
    });
    return entryProblem(host, name, { keys: [key] }, problem);
  });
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
    ...withKnownCause(
      configYamlInvalid({ variable: variableName(host, name), syntaxError: syntax?.message }),
      syntax,
    ),
    where: positionInValue(host, name, text, syntax?.offset ?? 0),
  });
}
