import { stringify } from 'yaml';
import { builtinSchemaValidator } from '../../core/builtin-schemas.ts';
import { nearest } from '../../core/nearest.ts';
import { withSecretsRevealed } from '../../core/secrets/secret.ts';
import { listed } from '../../core/words.ts';
import { normalizeValue } from './normalize-value.ts';
import { allVariables, type VariableInfo, variableInfo } from './variables.ts';

const problemsBy = builtinSchemaValidator({ allowUnionTypes: true });

/** The reason why a value is invalid for a variable, as the end of a sentence: `must be a number`. */
export function invalidValueReason(name: string, value: unknown): string | undefined {
  const info = variableInfo(name);
  if (info === undefined || value === undefined || value === null) return undefined;
  const plain = withSecretsRevealed(normalizeValue(name, value));
  // A host can clear a variable of its group with an empty string.
  if (plain === '') return undefined;
  // The bounds also apply to a number written as a string.
  const isNumber = typeof plain === 'string' && /^\d{1,15}$/.test(plain) && formsOf(info).some(isInteger);
  const fits = problemsBy(info.schema, isNumber ? Number(plain) : plain).length === 0;
  return fits ? undefined : `must be ${desiredForm(info)}`;
}

/** The values that a variable accepts, in words. */
function desiredForm(info: VariableInfo): string {
  const forms = new Set(formsOf(info).flatMap(formOf));
  return listed([...forms], 'or');
}

/** A valid value that is not empty. */
export function exampleValueOf(name: string): unknown {
  const info = variableInfo(name);
  const value = info?.example ?? info?.default;
  const isEmpty = value === undefined || value === '' || Object.keys(Object(value)).length === 0;
  return isEmpty && !['number', 'boolean'].includes(typeof value) ? undefined : value;
}

/** An example of a value, as a line of YAML. */
export function exampleOf(name: string): string | undefined {
  const value = exampleValueOf(name);
  if (value === undefined) return undefined;
  const text = stringify(
    { [name]: value },
    { collectionStyle: 'flow', lineWidth: 0, flowCollectionPadding: false },
  ).trim();
  const line = text.replace(/^\{([\s\S]*)\}$/, '$1');
  return line.includes('\n') || line.includes('\\n') ? undefined : line;
}

type Form = Readonly<Record<string, unknown>>;

function formsOf({ schema }: VariableInfo): readonly Form[] {
  return (schema.anyOf as readonly Form[] | undefined) ?? [schema];
}

function isInteger({ type }: Form): boolean {
  return type === 'integer';
}

function formOf(schema: Form): string | readonly string[] {
  if (Array.isArray(schema.enum)) return schema.enum as readonly string[];
  const { type } = schema;
  if (type === 'string' && typeof schema.pattern === 'string') {
    if (schema.pattern.includes('accept-new')) return 'accept-new';
    if (schema.pattern.includes('%')) return 'a percentage';
    return schema.pattern.includes('A-Z') ? 'a time such as 5m' : [];
  }
  if (type === 'string') return 'text';
  if (type === 'integer') {
    const [low, high] = [schema.minimum, schema.maximum];
    if (low === 0 && high === 1) return [];
    if (low !== undefined && high !== undefined) return `a whole number from ${low} to ${high}`;
    return low === undefined ? 'a whole number' : `a whole number of at least ${low}`;
  }
  if (type === 'boolean') return ['yes', 'no'];
  if (type === 'array') {
    const { anyOf = [] } = schema.items as { readonly anyOf?: readonly Form[] };
    return anyOf[0]?.type === 'object' ? 'a list of dicts' : 'a list of strings';
  }
  return type === 'object' ? 'a dict' : [];
}

/** Names of other tools for the same settings. */
const FOREIGN_NAMES: Readonly<Record<string, string>> = {
  k3s_token: 'token',
  k3s_release_version: 'k3s_version',
  k3s_server_version: 'k3s_version',
  ansible_sudo_pass: 'ansible_become_password',
  ansible_sudo: 'ansible_become',
};

/** Whether another tool has this name for one of our variables. An inventory that is shared between tools sets both. */
export function isForeignName(name: string): boolean {
  return Object.hasOwn(FOREIGN_NAMES, name);
}

/** Results of `suggestedVariable`: thousands of hosts have the same names. */
const suggestions = new Map<string, string | undefined>();

/** The variable of fleet that a similar, unknown name probably means. */
export function suggestedVariable(name: string): string | undefined {
  if (!suggestions.has(name)) suggestions.set(name, nearestVariable(name));
  return suggestions.get(name);
}

function nearestVariable(name: string): string | undefined {
  if (variableInfo(name) !== undefined || IGNORED.has(name)) return undefined;
  if (isForeignName(name)) return FOREIGN_NAMES[name];
  if (name.length < 5) return undefined;
  // A number at the end is not a typo: `token2`, `node_ipv6`.
  const known = allVariables().flatMap((info) =>
    new RegExp(`^${info.name}_?v?\\d+$`).test(name) ? [] : [info.name],
  );
  return nearest(name.replaceAll('-', '_'), known, name.length < 8 ? 1 : 2);
}

/** Variables, mostly of Ansible, that look like fleet's but mean something else, or nothing to fleet. */
const IGNORED: ReadonlySet<string> = new Set([
  'ansible_ssh_host',
  'ansible_ssh_port',
  'ansible_ssh_user',
  'ansible_ssh_executable',
  'ansible_ssh_pipelining',
  'ansible_pipelining',
  'ansible_become_exe',
  'ansible_become_flags',
  'ansible_shell_type',
  'ansible_hostname',
  'ansible_hosts',
  'ansible_facts',
  'ansible_ssh_retries',
  'ansible_ssh_common',
  'server_groups',
  'cluster_cidrs',
]);
