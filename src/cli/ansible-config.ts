import { AnsibleConfig, readAnsibleConfig } from '../ansible/config/config-file.ts';
import { type SearchPaths, searchPathsOf } from '../ansible/config/search-paths.ts';
import { oncePer } from '../core/once-per.ts';
import type { Invocation } from './command.ts';
import { type ConfiguredSettings, configuredSettings } from './configured-settings.ts';
import type { Console } from './console.ts';

export interface Configuration extends ConfiguredSettings {
  readonly config: AnsibleConfig;
  readonly searchPaths: SearchPaths;
}

const read = oncePer((console: Console, isIgnored: boolean): Configuration => {
  const config = isIgnored
    ? new AnsibleConfig({}, process.cwd())
    : readAnsibleConfig(process.env, process.cwd(), (warning) => console.warn(warning));
  const settings = configuredSettings(config);
  if (settings.unused !== undefined) console.warn(settings.unused);
  return { ...settings, config, searchPaths: searchPathsOf(config) };
});

/**
 * Ansible's configuration, which is read and warned about once per command. With --no-programs it is ignored, because an
 * unreviewed ansible.cfg could name any file as the inventory. `fleet try` sets the login of its own machines.
 */
export function configurationOf({ command, settings, console }: Invocation): Configuration {
  return read(console, settings.noPrograms || command.name === 'try');
}
