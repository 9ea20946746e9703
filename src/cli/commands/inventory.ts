import { stringify } from 'yaml';
import { hostVariables, inventoryGraph, inventoryList } from '../../ansible/inventory/render.ts';
import { usageError } from '../../core/errors.ts';
import { nearest } from '../../core/nearest.ts';
import { withSecretsAs } from '../../core/secrets/secret.ts';
import { whyFailed } from '../../core/system-failure.ts';
import { visible } from '../../core/terminal-text.ts';
import type { Host } from '../../engine/fleet.ts';
import { readInventory } from '../../k3s/load/read-inventory.ts';
import { warnAll } from '../../k3s/operation/context.ts';
import { safeJson } from '../../ui/json.ts';
import type { Invocation, RunCommand } from '../command.ts';
import { exit } from '../exit-codes.ts';
import { inventoryOptions, noticeContext } from '../options.ts';
import { shownHostUnknown } from './error-codes.ts';

/** Shows the inventory as a tree or as Ansible lists it, or the variables of a host. */
export const inventory: RunCommand = async (invocation) => {
  const { flags, console, settings } = invocation;
  const fleet = await readInventory(inventoryOptions(invocation), {
    onUnreadable: (warnings) => warnAll(noticeContext(invocation), warnings),
  });
  for (const warning of fleet.warnings) console.warn(warning.toFault());
  const reveals = flags.has('reveal');
  // Names are not masked. This catches a secret that is repeated in a variable with another name.
  const varsOf = (host: Host): Readonly<Record<string, unknown>> => {
    const vars =
      flags.has('resolve') && name !== undefined ? resolved(host, reveals) : hostVariables(host, reveals);
    return reveals ? vars : console.redactor.maskDeep(vars, () => 'name');
  };
  const name = flags.text('host');
  const wantsData =
    name !== undefined || flags.has('list') || settings.output === 'json' || flags.has('yaml');
  if (flags.has('graph') || !wantsData) {
    console.asIs(visible(inventoryGraph(fleet)));
    return exit.ok;
  }
  if (name === undefined) {
    show(invocation, inventoryList(fleet, varsOf));
    return exit.ok;
  }
  const host = fleet.hosts.get(name);
  if (host === undefined) {
    const near = nearest(name, fleet.hosts.keys());
    throw usageError(shownHostUnknown({ name, near }));
  }
  show(invocation, varsOf(host));
  return exit.ok;
};

function show({ flags, console }: Invocation, data: object): void {
  console.asIs(flags.has('yaml') ? visible(stringify(data)).trimEnd() : safeJson(data, 2));
}

/** All variables with templates resolved; a template that fails is replaced by its error. */
function resolved(host: Host, reveals: boolean): Record<string, unknown> {
  return Object.fromEntries(
    host.vars.names().map((name) => {
      try {
        return [
          name,
          withSecretsAs(host.vars.get(name), (secret) => (reveals ? secret.plain : String(secret))),
        ];
      } catch (error) {
        return [name, `(error: ${whyFailed(error)})`];
      }
    }),
  );
}
