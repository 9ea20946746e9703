import type { Installation } from '../facts/installation.ts';
import { type ConfigFiles, desiredSettings, installedSettings } from '../node-view/host-settings.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { replacedComponents, writtenSettings } from '../node-view/written-settings.ts';
import { effectiveSetting, type SettingSources } from '../rules/effective-setting.ts';
import { registriesPath, startupFilesFolder } from '../rules/paths.ts';
import { hostRequirements, isPath, type Requirement } from './rules/host-requirements.ts';

/** The k3s settings of a host, and what they require of it. */
export interface HostSetup {
  /** The settings after `fleet up`. */
  readonly desired: SettingSources;
  /** The settings on the host; `undefined` if k3s is not installed. */
  readonly installed: SettingSources | undefined;
  readonly requirements: readonly Requirement[];
  readonly installedRequirements: readonly Requirement[];
  /** The settings of a server in the inventory; `undefined` if the servers are managed elsewhere. */
  readonly ofServer: SettingSources | undefined;
  /** The components that fleet disables because a chart replaces them. */
  readonly replaced: readonly string[];
  readonly hasEtcd: boolean;
}

/** @param files the config files on the host; without them, only the inventory counts */
export function hostSetup(node: K3sNodeView, files?: ConfigFiles, installation?: Installation): HostSetup {
  const { role, settings, servers } = node;
  const desired = files === undefined ? writtenSettings(node) : desiredSettings(node, files, installation);
  const installed = files && installation?.args && installedSettings(installation, files);
  const first = servers[0] === undefined ? undefined : node.peer(servers[0]);
  const ofServer = role === 'server' ? desired : first && writtenSettings(first);
  const hasEtcd =
    role === 'server' &&
    !node.externalDatastore &&
    (servers.length > 1 || effectiveSetting('cluster-init', desired) === 'true');
  const requirementsOf = (sources: SettingSources): readonly Requirement[] =>
    hostRequirements({
      role,
      sources,
      hasEtcd,
      flannelBackend: ofServer && effectiveSetting('flannel-backend', ofServer),
      registries: settings.registriesConfigYaml,
    });
  const writtenByFleet = filesOfFleet(node);
  return {
    desired,
    installed,
    requirements: requirementsOf(desired).filter(
      ({ kind, name }) => !isPath(kind) || !writtenByFleet.includes(name),
    ),
    installedRequirements: installed === undefined ? [] : requirementsOf(installed),
    ofServer,
    replaced: first === undefined ? [] : replacedComponents(first, {}),
    hasEtcd,
  };
}

/** The files that fleet writes before k3s starts, and that a setting can name. */
function filesOfFleet(node: K3sNodeView): readonly string[] {
  const { registriesConfigYaml = '', embeddedRegistry, k3sFiles } = node.settings;
  return [
    ...(registriesConfigYaml.trim() !== '' || embeddedRegistry ? [registriesPath] : []),
    ...k3sFiles.flatMap(({ path }) => [startupFilesFolder, path]),
  ];
}
