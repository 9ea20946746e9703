import { basename } from 'node:path/posix';
import { type Content, contentOf } from '../../ansible/facts/file.ts';
import { ask, type Queries } from '../../engine/fact.ts';
import { type ConfigPart, configParts } from '../facts/config-parts.ts';
import type { Installation } from '../facts/installation.ts';
import { isWritten, type WrittenFiles, writtenFiles } from '../facts/written-files.ts';
import { configOf } from '../rules/config-text.ts';
import { effectiveSetting, type SettingSources } from '../rules/effective-setting.ts';
import { configPath, defaultDataFolder, fleetConfigPath } from '../rules/paths.ts';
import type { MergedUnit } from '../systemd/merged-unit.ts';
import { desiredUnit, installedUnit } from './effective-unit.ts';
import type { K3sNodeView } from './node-view.ts';
import { writtenSettings } from './written-settings.ts';

/** The config files of k3s on a host. */
export interface ConfigFiles {
  readonly config: Content;
  readonly parts: readonly ConfigPart[];
  readonly written: WrittenFiles;
}

export function askConfigFiles(query: typeof ask = ask): Queries<ConfigFiles> {
  return { config: query(contentOf(configPath)), parts: query(configParts), written: query(writtenFiles) };
}

/** The settings on the host's disk. Before any step has changed them, k3s was started with these. */
export function installedSettings(there: Installation, { config, parts }: ConfigFiles): SettingSources {
  return {
    ...unitSettings(installedUnit(there)),
    configs: [configOf(config.text), ...parts.map(({ text }) => configOf(text))],
  };
}

/**
 * The settings after `fleet up`. A config.yaml that the inventory does not set stays as it is, unless fleet wrote it: then it is removed.
 * Other files in config.yaml.d always stay.
 * @param there with it, the user's systemd drop-ins count too
 */
export function desiredSettings(
  node: K3sNodeView,
  { config, parts, written: files }: ConfigFiles,
  there?: Installation,
): SettingSources {
  const isOurs =
    (node.configText !== undefined && node.configText.trim() !== '') ||
    isWritten(files, configPath, config.sha256);
  const written = there === undefined ? writtenSettings(node) : unitSettings(desiredUnit(node, there));
  const main = isOurs ? node.config : configOf(config.text);
  const ours = basename(fleetConfigPath);
  const others = parts.filter(({ name }) => name !== ours);
  return {
    ...written,
    configs: [
      main,
      ...others.filter(({ name }) => name < ours).map(({ text }) => configOf(text)),
      node.own,
      ...others.filter(({ name }) => name > ours).map(({ text }) => configOf(text)),
    ],
  };
}

/** Whether k3s reads another file in place of config.yaml and config.yaml.d. */
export function readsOtherConfig(sources: SettingSources): boolean {
  return (
    (sources.env.get('K3S_CONFIG_FILE') || effectiveSetting('config', sources) || configPath) !== configPath
  );
}

export function dataDirOf(sources: SettingSources): string {
  return effectiveSetting('data-dir', sources)?.replace(/(.)\/+$/, '$1') ?? defaultDataFolder;
}

function unitSettings({ args, env }: MergedUnit): Omit<SettingSources, 'configs'> {
  return {
    args: args.slice(1),
    env: new Map([...env].flatMap(([name, { value }]) => (value === undefined ? [] : [[name, value]]))),
  };
}
