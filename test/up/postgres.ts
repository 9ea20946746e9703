/** PostgreSQL on a local-path volume of a real k3s, and a client outside the cluster that writes all the time. */
import { type ChildProcess, execFile, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';
import { imageArchive } from '../fleet/image-archives.ts';
import { provideProgram } from '../fleet/machine.ts';
import type { FakeNode } from '../fleet/nodes.ts';

type Reachable = Pick<FakeNode, 'address'>;

const home = '/usr/lib/postgresql/15';
const image = 'docker.io/library/postgres:debian';
const nodePort = 30432;

/** An image of this machine's PostgreSQL. Like the official one, it stops by SIGINT: after SIGTERM it would wait for its clients. */
export async function postgresArchive(): Promise<Buffer> {
  await provideProgram('pg_createcluster', 'postgresql-15', 'a database must survive changes of its node');
  const programs = [
    '/bin/sh',
    ...['bin/postgres', 'bin/initdb', 'lib/plpgsql.so', 'lib/dict_snowball.so'].map((name) =>
      join(home, name),
    ),
  ];
  const libraries = execFileSync('ldd', programs, { encoding: 'utf8' }).match(/\/\S+(?= \(0x)/g) ?? [];
  const shared = readdirSync('/usr/share/postgresql/15', { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && !entry.parentPath.includes('/man'))
    .map(({ parentPath, name }) => join(parentPath, name));
  const files = [...programs, ...libraries, ...shared].map((path) => [path.slice(1), readFileSync(path)]);
  return imageArchive({
    name: image,
    files: { ...Object.fromEntries(files), 'etc/passwd': 'postgres:x:999:999::/:/bin/sh\n' },
    config: { StopSignal: 'SIGINT', User: '999', Env: [`PATH=${home}/bin:/bin`] },
  });
}

/** It runs on a node with the label `disk=ssd`, and logs to the file `log` in its volume. */
export const postgresManifest = `
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  serviceName: db
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      nodeSelector: {disk: ssd}
      containers:
      - name: postgres
        image: ${image}
        volumeMounts: [{name: data, mountPath: /data}]
        readinessProbe: {tcpSocket: {port: 5432}, periodSeconds: 1}
        lifecycle: {preStop: {exec: {command: [sh, -c, 'echo preStop >> /data/log']}}}
        command:
        - sh
        - -c
        - |
          [ -e /data/pg ] || { initdb -D /data/pg && echo 'host all all all trust' >> /data/pg/pg_hba.conf; }
          exec postgres -D /data/pg -h '*' -k '' 2>> /data/log
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: Service
metadata: {name: db}
spec: {type: NodePort, selector: {app: db}, ports: [{port: 5432, nodePort: ${nodePort}}]}
`;

function connectionTo({ address }: Reachable): string {
  return `host=${address} port=${nodePort} user=postgres connect_timeout=3 tcp_user_timeout=5000`;
}

function psqlArguments(via: Reachable): string[] {
  return ['--no-psqlrc', '--quiet', '--no-align', '--tuples-only', connectionTo(via)];
}

export function query(via: Reachable, sql: string): string {
  return execFileSync('psql', [...psqlArguments(via), '-c', sql], { encoding: 'utf8', stdio: 'pipe' }).trim();
}

/** pgbench, whose transfers keep four sums equal. A scale of 1 has 15 MB. */
export const bank = {
  async create(via: Reachable, scale: number): Promise<void> {
    await promisify(execFile)('pgbench', ['-i', '-I', 'dtGp', '-s', String(scale), connectionTo(via)]);
  },
  /** Ends by itself if the connection does. */
  transfer(via: Reachable, perSecond = 400): ChildProcess {
    return spawn('pgbench', ['-n', '-c', '2', '-R', String(perSecond), '-T', '7200', connectionTo(via)], {
      stdio: 'ignore',
    });
  },
  /** @returns the number of transfers @throws unless the sums are equal, and the index has every account */
  audit(via: Reachable): number {
    const sums = Object.entries({
      accounts: 'abalance',
      tellers: 'tbalance',
      branches: 'bbalance',
      history: 'delta',
    }).map(([table, column]) => `(select coalesce(sum(${column}), 0) from pgbench_${table})`);
    const indexed =
      'set enable_seqscan = off; select count(aid) = max(aid) from pgbench_accounts where aid > 0';
    const [transfers, ...found] = query(via, `select (select count(*) from pgbench_history), ${sums}`).split(
      '|',
    );
    if (new Set(found).size !== 1 || query(via, indexed) !== 't')
      throw new Error(`the database is broken: ${found}`);
    return Number(transfers);
  },
};

/** Inserts into the table `rows` over one connection, and connects again when that ends. */
export class RowWriter {
  readonly acknowledged: string[] = [];
  #psql: ChildProcess | undefined;
  #isStopped = false;
  readonly #ended = this.#write();

  constructor(private readonly via: Reachable) {}

  async #write(): Promise<void> {
    for (await pause(0); !this.#isStopped; await pause(500)) {
      const psql = spawn('psql', psqlArguments(this.via), { stdio: ['pipe', 'pipe', 'ignore'] });
      this.#psql = psql;
      psql.stdin
        .on('error', () => {})
        .end('insert into rows values (gen_random_uuid()) returning id \\watch 0.02\n');
      createInterface(psql.stdout).on('line', (id) => id === '' || this.acknowledged.push(id));
      await once(psql, 'close');
    }
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#psql?.kill();
    await this.#ended;
  }
}
