import { type FleetError, type Place, usageError } from '../core/errors.ts';
import { kept } from '../core/once-per.ts';
import { ifReadable } from '../core/or-else.ts';
import type { Host } from '../engine/fleet.ts';
import { connectionSettingsOf } from '../engine/hosts/connection-settings.ts';
import type { ConnectionSettings } from '../ssh/read-settings.ts';
import { machineInTwoClusters } from './error-codes.ts';

/** A node, and the key that identifies its machine. */
export interface Machine {
  readonly host: string;
  readonly address: string;
  readonly key: string;
  readonly where: Place;
}

/** Private addresses are the same at many sites: only hosts that are reached in the same way are the same machine. */
export function machineOf(host: Host, inventory: string): readonly Machine[] {
  const settings = ifReadable(() => connectionSettingsOf(host));
  if (settings === undefined) return [];
  const {
    ansible_host: address = host.name,
    ansible_port: port = 22,
    ansible_connection: connection,
  } = settings;
  const key =
    connection === 'local' ? 'local' : JSON.stringify([address.toLowerCase(), port, ...sshArgsOf(settings)]);
  const where = host.vars.where('ansible_host') ?? host.where ?? { file: inventory };
  return [{ host: host.name, address: connection === 'local' ? 'local' : address, key, where }];
}

function sshArgsOf(settings: Partial<ConnectionSettings>): readonly unknown[] {
  return [settings.ansible_ssh_args, settings.ansible_ssh_common_args, settings.ansible_ssh_extra_args];
}

/** A key that is equal for hosts with the same SSH route, such as one jump host. */
export function routeTo(host: Host): string {
  return JSON.stringify(sshArgsOf(ifReadable(() => connectionSettingsOf(host)) ?? {}));
}

/** Finds copied inventories in which an address was not updated: two clusters would overwrite each other on one machine. */
export class Machines {
  readonly #known = new Map<string, Machine & { readonly cluster: string }>();
  /** The errors of `add`, by the cluster that had the machine first. */
  readonly ofEarlier = new Map<string, FleetError[]>();

  /** @returns an error for each machine that another cluster has */
  add(cluster: string, machines: readonly Machine[]): readonly FleetError[] {
    return machines.flatMap((machine) => {
      const other = this.#known.get(machine.key);
      if (other === undefined) {
        this.#known.set(machine.key, { ...machine, cluster });
        return [];
      }
      if (other.cluster === cluster) return [];
      const error = usageError({
        ...machineInTwoClusters({ host: machine.host, cluster, address: machine.address, other }),
        where: machine.where,
      });
      kept(this.ofEarlier, other.cluster, () => []).push(error);
      return error;
    });
  }
}
