import type { HostView } from '../../engine/step.ts';
import type { K3sPlaces, KeptPath } from '../facts/traces.ts';
import { inputOf } from '../inventory/operation-inputs.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { k3sSetting, writtenSettings } from '../node-view/written-settings.ts';
import { settingValues } from '../rules/effective-setting.ts';
import { configPath, registriesPath } from '../rules/paths.ts';
import { serverOf } from './cluster-nodes.ts';
import type { Spared } from './uninstall.ts';

/** The file locations that follow from a node's settings. */
export function placesOf(node: K3sNodeView): K3sPlaces {
  const { settings, configText } = node;
  const named: readonly (readonly [KeptPath['kind'], string | undefined])[] = [
    ['storage', storageDirectoryOf(node)],
    ['snapshots', k3sSetting(node, 'etcd-snapshot-dir')],
    ['token', k3sSetting(node, 'token-file')],
    ['token', k3sSetting(node, 'agent-token-file')],
  ];
  return {
    dataFolder: settings.k3sServerLocation,
    systemdFolder: settings.systemdDir,
    kubeletRoot: settingValues('kubelet-arg', writtenSettings(node))
      .flatMap((argument) => /^(?:--)?root-dir=(\/.*?)\/*$/.exec(argument)?.[1] ?? [])
      .at(-1),
    configFiles: [
      ...(configText?.trim() ? [configPath] : []),
      ...(settings.registriesConfigYaml === undefined ? [] : [registriesPath]),
    ],
    named: named.flatMap(([kind, path]) => (path === undefined ? [] : [{ kind, path }])),
  };
}

/** Where the local-path provisioner makes volumes. The servers decide that for all nodes. */
export function storageDirectoryOf(node: K3sNodeView): string {
  const server = serverOf(node);
  return k3sSetting(server, 'default-local-storage-path') ?? `${server.settings.k3sServerLocation}/storage`;
}

/** The files that an uninstall of this run concerns. */
export function uninstalledPlacesOf(node: K3sNodeView, host: HostView): K3sPlaces {
  return inputOf(host, 'keep_volumes') ? { ...placesOf(node), keepsVolumes: true } : placesOf(node);
}

/** k3s advertises routes in Tailscale only with `vpn-auth`. */
export function uninstallExclusionsOf(node: K3sNodeView): Spared {
  return { tailscale: (k3sSetting(node, 'vpn-auth') ?? k3sSetting(node, 'vpn-auth-file')) === undefined };
}
