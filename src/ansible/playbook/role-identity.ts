import { isDict } from '../../core/dict.ts';
import { kept } from '../../core/once-per.ts';
import { Secret } from '../../core/secrets/secret.ts';
import { jsonText } from '../../core/whole-number.ts';
import type { PlayState, RoleScope } from './context.ts';

/**
 * The same symbol for the uses of a role that repeat each other. As in Ansible, what counts is what stands beside the role's name, before
 * templates are rendered: parameters, `vars`, `when`, `tags` and entry files. Keywords of the roles and blocks around it do not.
 */
export function identityOf({ identities }: PlayState, role: RoleScope, written: unknown): symbol {
  return kept(identities, jsonText([role.name, role.path, comparable(written)]), () => Symbol(role.name));
}

/** The order of keys must not matter, and different secrets must not look alike. */
function comparable(value: unknown): unknown {
  if (value instanceof Secret) return value.reveal();
  if (Array.isArray(value)) return value.map(comparable);
  if (!isDict(value)) return value;
  const keys = Object.keys(value).sort();
  return Object.fromEntries(keys.map((key) => [key, comparable(value[key])]));
}
