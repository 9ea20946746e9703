import { join } from 'node:path';
import { Redactor } from '../../../src/core/secrets/secret.ts';
import { changeDigests } from '../../../src/engine/approval/change-digest.ts';
import type { StampedEvent } from '../../../src/engine/event.ts';
import type { AnyChange } from '../../../src/engine/step.ts';
import { loadCluster } from '../../../src/k3s/load/load-cluster.ts';
import { rootFile } from '../../../src/k3s/node/root-files.ts';
import type { LoadedCluster } from '../../../src/k3s/operation/loaded-cluster.ts';

/** An inventory without `token`. The files beside this one were saved for it by a version that then had no key: never change them. */

export const context = { signal: new AbortController().signal, emit: (): void => {} };

export const registries = (password: string, host = 'registry.invalid'): string =>
  `configs:\n  ${host}:\n    auth: {username: lab, password: ${password}}\n`;

/** Nothing listens on the port of its server. */
export function loadedIn(folder: string, text: string): Promise<LoadedCluster> {
  const children = { server: { hosts: { s1: { ansible_host: '127.0.0.1', ansible_port: 1 } } } };
  const urls = { artifact_url: 'https://releases.invalid', k3s_install_url: 'https://releases.invalid' };
  const vars = { k3s_version: 'v1.36.3+k3s1', registries_config_yaml: text, ...urls };
  const objects = { inventory: { all: { children, vars } }, plainTexts: new Set<string>() };
  return loadCluster({ sources: [join(folder, 'lab.yml')], objects, redactor: new Redactor() }, context);
}

/** A task that writes the text, and one that is known only after apply. */
export function eventsOf(
  digests: Parameters<typeof changeDigests>[0],
  text: string,
): readonly StampedEvent[] {
  const change = { actions: [rootFile('/etc/rancher/k3s/registries.yaml', text)] } as unknown as AnyChange;
  const stamp = { at: '2027-01-05T03:00:00.000Z', durationMs: 0, because: 'it differs' };
  const task = {
    ...stamp,
    kind: 'task-finished',
    play: 'All',
    host: 's1',
    step: 'copy',
    status: 'would-change',
  } as const;
  return [
    {
      ...task,
      sequence: 1,
      task: 'Registries',
      ...changeDigests(digests, { task: { noLog: false } }, change),
    },
    { ...task, sequence: 2, task: 'Start', knownAfterApply: true },
  ];
}
