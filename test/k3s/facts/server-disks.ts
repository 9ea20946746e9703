/** The disk of a server in a temporary directory, which also stands for /etc/rancher/k3s and the directories of fleet and systemd. */
import { execFileSync, type SpawnSyncReturns, spawnSync } from 'node:child_process';
import { copyFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { ClusterRecord } from '../../../src/k3s/facts/cluster-record.ts';
import { type ServerIdentity, serverIdentity } from '../../../src/k3s/facts/server-identity.ts';
import { fleetFolder } from '../../../src/k3s/rules/paths.ts';
import type { Api } from '../../../src/kubernetes/api-reader.ts';
import { emptyFolder } from '../../cli/run-fleet.ts';
import { readFrom } from '../../kubernetes/api-with.ts';
import { recordedServer, withRecordIn } from '../rules/identities-of.ts';

export interface Disk {
  /** Changes to a record which says that the server had an etcd member. */
  readonly server?: Partial<ClusterRecord['server']>;
  readonly record?: (text: string) => string | undefined;
  /** `DATA` stands for the recorded data directory, `DB` for its `server/db`, and `OTHER` for another one. A directory ends with `/`. */
  readonly files?: Readonly<Record<string, string>>;
  readonly args?: string;
  readonly env?: NodeJS.ProcessEnv;
}

export interface MadeDisk {
  readonly dataDirectory: string;
  guard(): SpawnSyncReturns<string>;
  /** Of a server that has k3s. */
  report(api?: Api): Promise<ServerIdentity>;
}

export function makeDisk({ server, record = (text) => text, files, args = 'server', env }: Disk): MadeDisk {
  const root = emptyFolder();
  const dataDirectory = `${root}/my data`;
  const places: Record<string, string> = {
    DATA: dataDirectory,
    DB: `${dataDirectory}/server/db`,
    OTHER: `${root}/other`,
  };
  const placed = (text: string): string => text.replace(/\b(DATA|DB|OTHER)\b/g, (name) => places[name] ?? '');
  const own = { dataDirectory, ...server, ...(server?.mount && { mount: placed(server.mount) }) };
  const text = JSON.stringify(recordedServer('s1', {}, own).record, undefined, 2);
  const all = { 'config.yaml': 'data-dir: DATA\n', 'fleet-cluster.json': record(`${text}\n`), ...files };
  for (const [name, content] of Object.entries(all)) {
    const path = /^[A-Z]/.test(name) ? placed(name) : join(root, name);
    mkdirSync(name.endsWith('/') ? path : dirname(path), { recursive: true });
    if (content !== undefined && !name.endsWith('/')) writeFileSync(path, placed(content));
  }
  copyFileSync('probes/start-guard.sh', join(root, 'guard.sh'));
  const variables = Object.entries(env ?? {}).map(([name, value = '']) => [name, placed(value)]);
  return {
    dataDirectory,
    async report(api) {
      const fact = serverIdentity({ k3sServerLocation: dataDirectory, systemdDir: root });
      const identity = await readFrom(api ?? {}, fact, ({ sh }) => {
        const script = withRecordIn(root, sh.text)
          .replaceAll(fleetFolder, root)
          .replace('/etc/init.d/k3s', `${root}/k3s.service`);
        return { stdout: execFileSync('sh', ['-c', script], { encoding: 'utf8' }) };
      });
      return { ...identity, isInstalled: true };
    },
    guard: () =>
      spawnSync('sh', [join(root, 'guard.sh'), `k3s ${placed(args)}`], {
        encoding: 'utf8',
        env: { PATH: process.env.PATH, ...Object.fromEntries(variables) },
      }),
  };
}
