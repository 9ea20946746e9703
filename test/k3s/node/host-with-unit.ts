import { writeFileSync } from 'node:fs';
import { noContent } from '../../../src/ansible/facts/file.ts';
import { configParts } from '../../../src/k3s/facts/config-parts.ts';
import { type Installation, installation } from '../../../src/k3s/facts/installation.ts';
import type { ConfigFiles } from '../../../src/k3s/node-view/host-settings.ts';
import { configPath, type Role, unitName } from '../../../src/k3s/rules/paths.ts';
import { noConfigFiles } from '../rules/seen-of.ts';
import { MovedRoot } from './moved-root.ts';

export type Files = Readonly<Record<string, string>>;

export const service = (...lines: readonly string[]): string => `[Service]\n${lines.join('\n')}\n`;
export const execStart = (args: string): string =>
  service('ExecStart=', `ExecStart=/usr/local/bin/k3s ${args}`);

/** The facts of a systemd host with k3s and these files, read by the real scripts. */
export function hostWithUnit(
  files: Files,
  role: Role = 'server',
): ConfigFiles & { readonly there: Installation } {
  const unit = `/etc/systemd/system/${unitName(role)}.service`;
  const all: Files = {
    '/run/systemd/system/.keep': '',
    [unit]: service(`EnvironmentFile=-${unit}.env`, `ExecStart=/usr/local/bin/k3s ${role}`),
    [`${unit}.env`]: 'K3S_TOKEN=password\nHTTP_PROXY=ours\n',
    ...files,
  };
  const root = new MovedRoot(all);
  for (const [path, text] of Object.entries(all))
    writeFileSync(root.path(path), text.replace(/^EnvironmentFile=-?(?=\/)/gm, `$&${root.root}`));
  return {
    ...noConfigFiles,
    there: root.ask(installation(role, '/etc/systemd/system')),
    parts: root.ask(configParts),
    config: { ...noContent, text: files[configPath] },
  };
}
