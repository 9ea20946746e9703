import { posix } from 'node:path';
import { componentFlags } from '../../rules/component-settings.ts';
import { effectiveSetting, type SettingSources } from '../../rules/effective-setting.ts';
import { defaultDataFolder } from '../../rules/paths.ts';

/** A directory of k3s that a setting can move. Security policies know only its default path. */
export interface NodeDirectory {
  readonly purpose: 'data' | 'kubelet' | 'volumes';
  readonly path: string;
  readonly defaultPath: string;
}

/** @param dataDirectory used if no setting names one */
export function nodeDirectories(sources: SettingSources, dataDirectory: string): readonly NodeDirectory[] {
  const directory = (
    purpose: NodeDirectory['purpose'],
    defaultPath: string,
    path: string | undefined,
  ): readonly NodeDirectory[] =>
    path?.startsWith('/') ? [{ purpose, defaultPath, path: posix.resolve(path) }] : [];
  return [
    ...directory('data', defaultDataFolder, effectiveSetting('data-dir', sources) ?? dataDirectory),
    ...directory(
      'kubelet',
      '/var/lib/kubelet',
      componentFlags('kubelet-arg', sources).get('root-dir') ?? '/var/lib/kubelet',
    ),
    ...directory(
      'volumes',
      '/var/lib/rancher/k3s/storage',
      effectiveSetting('default-local-storage-path', sources),
    ),
  ];
}
