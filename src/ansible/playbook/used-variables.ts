import type { Dict } from '../../core/dict.ts';
import { kept } from '../../core/once-per.ts';
import type { Host } from '../../engine/fleet.ts';
import { MAGIC_NAMES } from '../inventory/magic-names.ts';
import { allVars, type Context } from './context.ts';
import { checkTemplates } from './syntax.ts';

/**
 * Checks the templates of the variables that a play reads, directly or through other variables. Only the value that wins is
 * checked: a default of a role may use anything if the inventory overrides it.
 */
export function checkVariables(
  { play, compilation }: Context,
  hosts: readonly Host[],
  { vars, extraVars }: { readonly vars: Dict; readonly extraVars: Dict },
): void {
  /** For each variable, its distinct inventory values, each with one host that has it. The key `undefined` means that a host does not set it. */
  const ofInventory = new Map<string, ReadonlyMap<unknown, Host>>();
  // Checking a value adds the names that it reads to the set that is being iterated.
  for (const { context, names } of play.used.values()) {
    const { inherited } = context;
    const stronger = [
      extraVars,
      inherited.params,
      play.includedVars,
      allVars(inherited),
      play.roleVars,
      vars,
    ];
    for (const name of names) {
      if (MAGIC_NAMES.has(name) || compilation.earlier.variables.has(name)) continue;
      const layer = stronger.find((values) => Object.hasOwn(values, name));
      if (layer !== undefined) {
        checkTemplates(context, layer[name], { file: context.file }, name);
        continue;
      }
      const values = kept(ofInventory, name, () => new Map(hosts.map((host) => [host.vars.raw(name), host])));
      for (const [value, host] of values) {
        const written = value === undefined ? (inherited.defaults[name] ?? play.roleDefaults[name]) : value;
        checkTemplates(context, written, host.vars.where(name) ?? { file: context.file }, name);
      }
    }
  }
}
