import type { DeclaredProblem } from '../../core/declare-error.ts';
import { isDict } from '../../core/dict.ts';
import type { Place } from '../../core/errors.ts';
import { whyFailed } from '../../core/system-failure.ts';
import { readJson } from '../../core/whole-number.ts';
import { UnsafeText } from '../../engine/written-value.ts';
import { setOwn } from '../jinja/value.ts';
import { deepFreeze } from './deep-freeze.ts';
import {
  programGroupInvalid,
  programHostNotJson,
  programOutputNotJson,
  programOutputNotObject,
} from './error-codes.ts';
import type { InventoryDraft } from './inventory-draft.ts';
import type { Vault } from './vault.ts';
import { VaultText } from './vault-text.ts';

/** Runs `program --host NAME` if the `--list` output has no `_meta`. Returns the JSON output. */
export type QueryHost = (host: string) => Promise<string>;

/**
 * Reads the `--list` output of a dynamic inventory into the draft, as Ansible's script plugin does: a group is a dict of hosts,
 * vars and children, or a list of hosts. With `_meta.hostvars` the program is not called for each host.
 */
export async function readScriptInventory(
  program: string,
  output: string,
  draft: InventoryDraft,
  queryHost: QueryHost,
  vault: Vault,
): Promise<void> {
  const refuse = (problem: DeclaredProblem): undefined =>
    draft.findings.error({ ...problem, where: { file: program } });
  let data: unknown;
  try {
    data = asWritten(readJson(output), vault, { file: program });
  } catch (error) {
    return refuse(programOutputNotJson({ program, reason: whyFailed(error) }));
  }
  if (!isDict(data)) return refuse(programOutputNotObject({ program }));
  const meta = data._meta;
  for (const [name, content] of Object.entries(data)) {
    if (name !== '_meta') readGroup(name, content, draft, program, refuse);
  }
  if (draft.isTooLarge) return;
  const hostvars = isDict(meta) && isDict(meta.hostvars) ? meta.hostvars : undefined;
  for (const host of draft.hosts.values()) {
    if (host.source !== draft.source) continue;
    const vars =
      hostvars === undefined
        ? asWritten(await queriedVars(program, host.name, queryHost, refuse), vault, { file: program })
        : hostvars[host.name];
    for (const [name, value] of Object.entries(isDict(vars) ? vars : {}))
      host.vars.set(name, { value: deepFreeze(value), where: { file: program } });
  }
}

/** Decodes the `__ansible_vault` and `__ansible_unsafe` objects that `ansible-inventory --list` writes. */
function asWritten(value: unknown, vault: Vault, where: Place): unknown {
  if (Array.isArray(value)) return value.map((item) => asWritten(item, vault, where));
  if (!isDict(value)) return value;
  const { __ansible_vault: encrypted, __ansible_unsafe: unsafe } = value;
  if (typeof encrypted === 'string') return new VaultText(encrypted, vault, where);
  if (typeof unsafe === 'string') return new UnsafeText(unsafe);
  const result: Record<string, unknown> = {};
  for (const [key, item] of Object.entries(value)) setOwn(result, key, asWritten(item, vault, where));
  return result;
}

async function queriedVars(
  program: string,
  host: string,
  queryHost: QueryHost,
  refuse: (problem: DeclaredProblem) => void,
): Promise<unknown> {
  const text = await queryHost(host);
  if (text.trim() === '') return {};
  try {
    return readJson(text);
  } catch {
    refuse(programHostNotJson({ program, host }));
    return {};
  }
}

function readGroup(
  name: string,
  content: unknown,
  draft: InventoryDraft,
  program: string,
  refuse: (problem: DeclaredProblem) => void,
): void {
  const where = { file: program };
  const group = draft.addGroup(name, where);
  const body = groupBody(name, content);
  if (body === undefined) {
    refuse(programGroupInvalid({ program, group: name }));
    return;
  }
  const { hosts, vars, children } = body;
  if (Array.isArray(hosts)) for (const host of hosts) draft.addHost(String(host), group, where);
  else if (hosts !== undefined && hosts !== null)
    refuse(programGroupInvalid({ program, group: name, key: 'hosts' }));
  if (isDict(vars)) {
    for (const [key, value] of Object.entries(vars))
      draft.setVariable(group, key, { value: deepFreeze(value), where });
  } else if (vars !== undefined && vars !== null)
    refuse(programGroupInvalid({ program, group: name, key: 'vars' }));
  if (Array.isArray(children)) {
    for (const child of children) draft.addChild(group, draft.addGroup(String(child), where), where);
  } else if (children !== undefined && children !== null)
    refuse(programGroupInvalid({ program, group: name, key: 'children' }));
}

function groupBody(name: string, content: unknown): Readonly<Record<string, unknown>> | undefined {
  if (Array.isArray(content)) return { hosts: content };
  if (!isDict(content)) return undefined;
  const known = ['hosts', 'vars', 'children'].some((key) => key in content);
  // Legacy format: an object without these keys holds the variables of a host named like the group.
  return known || Object.keys(content).length === 0 ? content : { hosts: [name], vars: content };
}
