import { basename } from 'node:path/posix';
import { type Content, contentOf } from '../../ansible/facts/file.ts';
import { ask, type Queries } from '../../engine/fact.ts';
import { type ConfigPart, configParts } from '../facts/config-parts.ts';
import type { Installation } from '../facts/installation.ts';
import { isWritten, type WrittenFiles, writtenFiles } from '../facts/written-files.ts';
import { configOf } from '../rules/config-text.ts';
import type { SettingSources } from '../rules/effective-setting.ts';
import { configPath, fleetConfigPath } from '../rules/paths.ts';
import type { K3sNodeView } from './node.ts';
import { writtenSettings } from './written-settings.ts';

/** The config files of k3s on a host. */
export interface ConfigFiles {
  readonly config: Content;
  readonly parts: readonly ConfigPart[];
  readonly written: WrittenFiles;
}

export function askConfigFiles(): Queries<ConfigFiles> {
  return { config: ask(contentOf(configPath)), parts: ask(configParts), written: ask(writtenFiles) };
}

/** The settings on the host's disk. Before any step has changed them, k3s was started with these. */
export function installedSettings(
  { args = [], env }: Installation,
  { config, parts }: ConfigFiles,
): SettingSources {
  return {
    args: args.slice(1),
    env: new Map([...(env ?? [])].map(([name, value]) => [name, value.reveal()])),
    configs: [configOf(config.text), ...parts.map(({ text }) => configOf(text))],
  };
}

/**
 * The settings after `fleet up`. A config.yaml that the inventory does not set stays as it is, unless fleet wrote it: then it is removed.
 * Other files in config.yaml.d always stay.
 */
export function desiredSettings(
  node: K3sNodeView,
  { config, parts, written: files }: ConfigFiles,
): SettingSources {
  const isOurs =
    (node.configText !== undefined && node.configText.trim() !== '') ||
    isWritten(files, configPath, config.sha256);
  const written = writtenSettings(node);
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
