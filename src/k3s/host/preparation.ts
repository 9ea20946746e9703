import type { Host } from '../../engine/fleet.ts';
import type { InUse } from '../facts/in-use.ts';
import type { NodeIdentity } from '../facts/node-identity.ts';
import { settingOf } from '../inventory/variables.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { whyNotRename } from './host-name.ts';

/** The host changes that the inventory enables in `prereq.yml`. Preflight checks must assume that these are applied. */
export interface Preparation {
  /** The new host name. */
  readonly hostname: string | undefined;
  readonly timeSync: boolean;
  readonly allowReboot: boolean;
  readonly systemUpgrade?: boolean;
}

export function preparationOf(host: Pick<Host, 'name' | 'vars'>): Preparation {
  return {
    hostname: settingOf(host, 'hostname'),
    timeSync: settingOf(host, 'time_sync'),
    allowReboot: settingOf(host, 'allow_reboot'),
    systemUpgrade: settingOf(host, 'system_upgrade'),
  };
}

/**
 * The host name after `prereq.yml`. An existing node keeps its name if a rename would change its Node name, which `k3s_host_name`
 * refuses.
 */
export function preparedHostName(
  host: Pick<Host, 'name' | 'vars'>,
  node: K3sNodeView,
  identity: NodeIdentity,
  service: Pick<InUse, 'state'> | undefined,
): string {
  const { hostname } = preparationOf(host);
  if (hostname === undefined) return identity.inUse;
  const isNode = service !== undefined && service.state !== 'absent';
  return isNode && whyNotRename(node, identity.inUse, hostname, identity) !== undefined
    ? identity.inUse
    : hostname;
}
