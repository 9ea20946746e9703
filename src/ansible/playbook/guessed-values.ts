import { ifReadable } from '../../core/or-else.ts';
import type { Variables } from '../../engine/fleet.ts';
import type { Loop } from '../../engine/play.ts';
import { itemsOf } from '../../engine/tasks/loop.ts';
import { allVars, type Context } from './context.ts';

/** The values of a template for all items of a loop. None if they depend on the inventory, on facts or on results. */
export function guessedValues(
  { scope, inherited }: Context,
  written: string,
  loop: Loop | undefined,
): readonly string[] {
  const defaults = Object.entries(inherited.defaults).filter(([name]) => !scope.has(name));
  const known = scope.with({ ...Object.fromEntries(defaults), ...allVars(inherited), ...inherited.params });
  const values = ifReadable(() => {
    const passes: readonly Variables[] =
      loop === undefined
        ? [known]
        : itemsOf(loop, known).map((item) => known.with({ [loop.variable]: item }));
    return passes.map((pass) => String(pass.template(written)));
  });
  return values ?? [];
}
