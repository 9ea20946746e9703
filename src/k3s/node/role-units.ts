import { basename } from 'node:path/posix';
import { quote } from '../../core/shell.ts';
import { listed } from '../../core/words.ts';
import type { Installation } from '../facts/installation.ts';
import { formerAgentUnit, type Role } from '../rules/paths.ts';

/** Explains the units by which fleet detects the present role of a host. `role` is always that of the inventory. */

export function otherRoleReason(role: Role, { otherUnits = [] }: Installation): string {
  const other = role === 'server' ? 'an agent' : 'a server';
  return `the inventory lists it with the ${role}s, but it has ${listed(otherUnits)}, the service of ${other}`;
}

/** A unit that is only disabled would still count. Moving its file can be undone. */
export function strayUnitAdvice({ otherUnits = [], manager }: Installation): string {
  const names = otherUnits.map((path) => basename(path)).join(' ');
  const move = `sudo mv ${otherUnits.map(quote).join(' ')} /root/`;
  const commands =
    manager === 'openrc'
      ? `sudo rc-service ${names} stop; sudo rc-update del ${names}; ${move}`
      : `sudo systemctl disable --now ${names}; ${move}; sudo systemctl daemon-reload`;
  return `If that service is a stray, remove it on the host, which deletes no data: \`${commands}\`. Do not run an uninstall script of k3s, which deletes the node's data and local volumes.`;
}

/**
 * A change of role removes the old unit before it writes the new one, so one of two is a stray. Either may be the one that runs, because
 * they compete for ports at boot: only the user knows whether the host is meant to change its role.
 */
export function unitsOfBothRoles(
  role: Role,
  there: Installation,
): { readonly message: string; readonly fix: string } | undefined {
  const { otherUnits = [], args, unitPath = '', hasFormerUnit } = there;
  if (otherUnits.length === 0 || args === undefined) return undefined;
  const own = hasFormerUnit ? formerAgentUnit : unitPath;
  return {
    message: `${otherRoleReason(role, there)}, beside its own ${basename(own)}`,
    fix: `${strayUnitAdvice(there)} If you have just moved the host to the ${role}s, the stray is ${own}: remove that instead. Then run fleet up.`,
  };
}
