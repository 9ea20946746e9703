import { raw, type ShellScript, sh } from '../../core/shell.ts';
import { adminKubeconfig } from '../../kubernetes/relay-script.ts';

/** Paths of k3s. @see https://docs.k3s.io/installation/configuration and the install script of k3s */
export const binaryPath = '/usr/local/bin/k3s';
export const configFolder = '/etc/rancher/k3s';
export const configPath = `${configFolder}/config.yaml`;
/** k3s reads config.yaml.d after config.yaml, in alphabetical order. A `+` after a key adds to a list instead of replacing it. */
export const fleetConfigPath = `${configFolder}/config.yaml.d/90-fleet.yaml`;
/** Keeps the Node name if the host is renamed. Separate from `fleetConfigPath`, because a rollback must not remove it. */
export const nodeNamePath = `${configFolder}/config.yaml.d/91-fleet-node-name.yaml`;
/** Not in the data directory, whose disk may be missing. k3s' uninstall script deletes it. */
export const clusterRecordPath = `${configFolder}/fleet-cluster.json`;
export const kubeletFolder = '/var/lib/kubelet';
export const registriesPath = `${configFolder}/registries.yaml`;
/** The files of the variable `k3s_files`. */
export const startupFilesFolder = `${configFolder}/fleet-files`;
export const kubeconfigPath = adminKubeconfig;
export const defaultDataFolder = '/var/lib/rancher/k3s';
/** Where k3s publishes its install script. */
export const officialInstallUrl = 'https://get.k3s.io';
/** Prevents systemd from restarting a server that has just left the cluster. Disappears at the next reboot. */
export const leavingDropIn = '/run/systemd/system/k3s.service.d/90-fleet-leaving.conf';

/**
 * kubectl on a server, for facts and steps. It has a separate home directory, because kubectl keeps a cache in the user's home and reads
 * preferences there.
 */
export const kubectl: ShellScript = raw(`HOME=/run/k3s/fleet-kubectl ${binaryPath} kubectl`);

export type Role = 'server' | 'agent';

/** The name of the unit or init script. */
export function unitName(role: Role): string {
  return role === 'server' ? 'k3s' : 'k3s-agent';
}

/**
 * The unit of agents in old versions of k3s-ansible and in its forks. `fleet up` replaces it with the standard unit; until then all
 * service operations on the node use this one.
 */
export const formerAgentUnit = '/etc/systemd/system/k3s-node.service';

/** Corrects `$unit`, a name without `.service`, on a node where agents have the former unit. */
export const orFormerUnit: ShellScript = raw(
  `if [ "$unit" = k3s-agent ] && [ -e ${formerAgentUnit} ]; then unit=k3s-node; fi`,
);

/** Shell code that detects the actual name of a unit, and that name for later commands. */
export function runningUnit(unit: string): { readonly found: ShellScript; readonly name: ShellScript } {
  return unit === unitName('agent')
    ? { found: sh`unit=${unit}; ${orFormerUnit}`, name: raw('"$unit"') }
    : { found: sh`:`, name: sh`${unit}` };
}

/** The script that removes k3s; the install script writes it. */
export function uninstallPath(role: Role): string {
  return role === 'server' ? '/usr/local/bin/k3s-uninstall.sh' : '/usr/local/bin/k3s-agent-uninstall.sh';
}

/** The script that kills k3s and its pods; the install script writes it. */
export const killallPath = '/usr/local/bin/k3s-killall.sh';

/** Files of fleet on a node. */
export const fleetFolder = '/usr/local/lib/fleet';
/** The last working release and configuration of a node, for a rollback. Only root can read it, because it contains secrets. */
export const keptFolder = `${fleetFolder}/k3s-kept`;
/** On an agent: the settings that it has fetched from the servers. */
export const fetchedSettingsPath = `${fleetFolder}/k3s-fetched-settings.json`;
/** On a server: the settings that agents without their own record have fetched. */
export const firstSettingsPath = `${fleetFolder}/k3s-first-settings.json`;
/** Verified binaries of the next release, on the same file system as the binary in use. They are named by a hash of their source. */
export const stagedFolder = '/usr/local/bin/.k3s-staged-by-fleet';
