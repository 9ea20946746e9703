import type { Dict } from '../../core/dict.ts';
import { kept } from '../../core/once-per.ts';
import type { Variables } from '../../engine/fleet.ts';
import type { RoleVariables } from '../../engine/play.ts';
import { MAGIC_NAMES } from '../inventory/magic-names.ts';
import { allVars, type Context } from './context.ts';
import { checkTemplates } from './syntax.ts';

/**
 * Checks the templates of the variables that a play reads, directly or through other variables. Only the value that wins is
 * checked: a default of a role may use anything if the inventory overrides it.
 */
export function checkVariables(
  { play, compilation }: Context,
  hosts: readonly Variables[],
  {
    vars,
    extraVars,
    ofRoles,
  }: { readonly vars: Dict; readonly extraVars: Dict; readonly ofRoles: RoleVariables },
): void {
  /** For each variable, its distinct inventory values, each with one host that has it. The key `undefined` means that a host does not set it. */
  const ofInventory = new Map<string, ReadonlyMap<unknown, Variables>>();
  // Checking a value adds the names that it reads to the set that is being iterated.
  for (const { context: reader, names } of play.used.values()) {
    // The errors of a templated include have been sorted already.
    const context = { ...reader, compilation };
    const { inherited } = context;
    const ofTask = allVars(inherited);
    const stronger = [extraVars, inherited.params, play.includedVars, ofTask, ofRoles.vars, vars];
    for (const name of names) {
      if (MAGIC_NAMES.has(name) || compilation.earlier.variables.has(name)) continue;
      const layer = stronger.find((values) => Object.hasOwn(values, name));
      if (layer !== undefined) {
        const values = layer === play.includedVars ? (play.includedVars[name] ?? []) : [layer[name]];
        for (const value of values) {
          const where = compilation.files.placeOfVariable(name, value);
          // The errors in `vars:` were reported where they are written.
          const isReported = where === undefined && (layer === vars || layer === ofTask);
          const into = isReported ? { ...context, compilation: { ...compilation, errors: [] } } : context;
          checkTemplates(into, value, where ?? { file: context.file }, name);
        }
        continue;
      }
      const values = kept(ofInventory, name, () => new Map(hosts.map((host) => [host.raw(name), host])));
      for (const [value, host] of values) {
        const written = value === undefined ? (inherited.defaults[name] ?? ofRoles.defaults[name]) : value;
        const where = host.where(name) ?? compilation.files.placeOfVariable(name, written);
        checkTemplates(context, written, where ?? { file: context.file }, name);
      }
    }
  }
}
