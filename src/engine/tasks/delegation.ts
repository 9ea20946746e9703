import { orElse } from '../../core/or-else.ts';
import type { Variables } from '../fleet.ts';
import type { Play, Task } from '../play.ts';
import { asData } from './as-data.ts';
import type { RunContext } from './run-context.ts';
import { variablesOfHost } from './scope.ts';

/** A task with `delegate_to` on one host, for one item of its loop. */
export interface Delegation {
  /** The value of `delegate_to`. Its template is rendered once, because it may choose at random. */
  readonly host: string;
  readonly scope: Variables;
}

/** As in Ansible, these describe the delegate, unless the task's own host sets them. */
const connectionVariables = ['ansible_host', 'ansible_port', 'ansible_user', 'ansible_connection'];

/** `undefined` unless the task is delegated to a known host. An error in `delegate_to` counts only once `when` is true. */
export function delegationOf(
  context: RunContext,
  play: Play,
  { delegateTo, isLocalConnection, where }: Task,
  scope: Variables,
): Delegation | undefined {
  if (delegateTo === undefined || isLocalConnection === true) return undefined;
  const fleet = play.fleet ?? context.fleet;
  const host = orElse(() => String(scope.template(delegateTo, where)), '');
  const vars = variablesOfHost(context, fleet, host);
  // The name becomes the task's `delegateTo`, and must not be rendered again.
  if (vars === undefined || host.includes('{')) return undefined;
  const valueFor = (name: string): unknown =>
    vars.has(name) ? orElse(() => vars.get(name), undefined) : name === 'ansible_host' ? host : undefined;
  const unset = connectionVariables.filter((name) => !scope.has(name));
  // As in Ansible, `inventory_hostname` stays the task's own host.
  const shown = vars.with({
    inventory_hostname: scope.raw('inventory_hostname'),
    ansible_host: vars.raw('ansible_host') ?? host,
  });
  return {
    host,
    scope: scope.with({
      ...asData(Object.fromEntries(unset.map((name) => [name, valueFor(name)]))),
      ansible_delegated_vars: fleet.hostvars((name) => (name === host ? shown : undefined), [host]),
    }),
  };
}
