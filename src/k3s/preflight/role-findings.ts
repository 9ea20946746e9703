import { otherRoleReason, strayUnitAdvice, unitsOfBothRoles } from '../node/role-units.ts';
import { unitName } from '../rules/paths.ts';
import { commonQueries } from './checked-host.ts';
import { defineCheck } from './define-check.ts';
import { error, warning } from './finding.ts';

const { installation, server, agent } = commonQueries;

export const otherRoleCheck = defineCheck({
  name: 'other-role',
  seen: 'An agent of the inventory has the unit `k3s.service`, or a server has `k3s-agent.service` or `k3s-node.service`; with OpenRC, that init script. An error if the host has the unit of its own role too. Otherwise a warning, as for an enabled or running unit outside `systemd_dir`.',
  why: 'fleet detects the present role of a host by its unit, and a change of role deletes the Node and uninstalls k3s. Two k3s services on one host compete for ports and the data directory.',
  fix: 'Nothing, if you have moved the host to the other group. Disable a stray unit, and move its file away. Do not run its uninstall script, which also deletes the data of the other service.',
  onRunningNode: 'error',
  queries: { installation, server, agent },
  judge({ host, role, installation, server, agent }) {
    if (installation === undefined) return [];
    const both = unitsOfBothRoles(role, installation);
    if (both !== undefined) return [error(host, both.message, both.fix)];
    const other = role === 'server' ? 'agent' : 'server';
    if (installation.otherRole) {
      const fix = `Nothing to do if you want that change: fleet up uninstalls k3s with any database, keeps the local volumes, and joins the host again. Otherwise correct the inventory. ${strayUnitAdvice(installation)}`;
      return [warning(host, `its role will change to ${role}: ${otherRoleReason(role, installation)}`, fix)];
    }
    const service = other === 'server' ? server : agent;
    if (service?.enabled !== true && service?.state !== 'active') return [];
    const unit = `${unitName(other)}.service`;
    const evidence = `${unit} is ${service.enabled ? 'enabled' : 'running'}, but the inventory lists the host with the ${role}s`;
    return [
      warning(
        host,
        evidence,
        `Disable it on the host: sudo systemctl disable --now ${unit}. That deletes no data.`,
      ),
    ];
  },
});
