/** Collects the lines that `record.sh` writes on the nodes, and the test's own records, from one named pipe. */
import { execFileSync } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { constants, mkdtempSync, openSync, rmSync } from 'node:fs';
import { Socket } from 'node:net';
import { tmpdir, uptime } from 'node:os';
import path from 'node:path';
import { createInterface } from 'node:readline';
import type { Entry, NodeRecord, TestRecord } from './history.ts';

/** Shell code that makes a node with the recorder's mounts record its history. */
export const startRecording = `set -e
for program in cat mv rm systemctl; do ln -s /mnt/record.sh /usr/local/sbin/$program; done
mv /opt/k3s-stand-in/kubectl /opt/k3s-stand-in/kubectl.real
ln -s /mnt/record.sh /opt/k3s-stand-in/kubectl
for unit in k3s k3s-agent; do
  printf '%s\\n' '[Service]' 'ExecStartPost=/mnt/record.sh started' 'ExecStopPost=/mnt/record.sh stopped' \\
    > /usr/lib/systemd/system/$unit.service.d/record.conf
done`;

export interface RunIdentity {
  readonly name: string;
  readonly pid: number;
}

export class Recorder {
  /** A pipe can be written to through a read-only mount. */
  readonly mounts: Readonly<Record<string, string>>;
  readonly #directory: string = mkdtempSync(path.join(tmpdir(), 'fleet-history-'));
  readonly #pipe: Socket;
  readonly #changes = new EventEmitter().setMaxListeners(0);
  readonly #entries: Entry[] = [];
  /** By node and client port. */
  readonly #connections = new Map<string, RunIdentity>();
  /** The last recorded owner of each node's lock. */
  readonly #owners = new Map<string, RunIdentity>();

  constructor() {
    const pipe = path.join(this.#directory, 'history');
    execFileSync('mkfifo', [pipe]);
    this.mounts = { '/mnt/history': pipe, '/mnt/record.sh': path.join(import.meta.dirname, 'record.sh') };
    this.#pipe = new Socket({ fd: openSync(pipe, constants.O_RDWR | constants.O_NONBLOCK) });
    createInterface({ input: this.#pipe }).on('line', (line) => {
      const entry = line.startsWith('{') ? (JSON.parse(line) as Entry) : this.#parse(line);
      if (entry === undefined) return;
      this.#entries.push(entry);
      this.#changes.emit('entry');
    });
  }

  get entries(): readonly Entry[] {
    return this.#entries;
  }

  clear(): void {
    this.#entries.length = 0;
  }

  /** Attributes the commands of an SSH connection to a run. Jobs inherit the connection's `SSH_CLIENT`. */
  attribute(node: string, clientPort: number, run: RunIdentity): void {
    this.#connections.set(`${node} ${clientPort}`, run);
  }

  /** Resolves when the record is in `entries`, after all that the nodes wrote before. A run has at most one record of each kind. */
  async add(record: TestRecord): Promise<void> {
    this.#pipe.write(`${JSON.stringify({ ...record, at: uptime() })}\n`);
    await this.until(() =>
      this.#entries.some((entry) => entry.kind === record.kind && entry.run === record.run),
    );
  }

  /** Checks the condition after each entry. */
  async until(holds: () => boolean): Promise<void> {
    while (!holds()) await once(this.#changes, 'entry');
  }

  close(): void {
    this.#pipe.destroy();
    rmSync(this.#directory, { recursive: true });
  }

  #parse(line: string): Entry | undefined {
    const [at, node = '', client = '', kind = '', detail = ''] = line.split('\t');
    const record = this.#nodeRecord(node, client, kind, detail);
    return record && { ...record, at: Number(at) };
  }

  #nodeRecord(node: string, client: string, kind: string, detail: string): NodeRecord | undefined {
    if (kind === 'started' || kind === 'stopped') return { kind, node };
    if (['flag', 'version', 'manifest'].includes(kind))
      return { kind: 'state', node, property: kind, value: detail };
    const run = this.#connections.get(`${node} ${client.split(' ')[1]}`);
    if (run === undefined)
      throw new Error(`no run has the connection ${client} to ${node}: ${kind} ${detail}`);
    if (kind === 'command') {
      const [began, ...words] = detail.split(' ');
      return { kind, node, run: run.name, command: words.join(' '), beganAt: Number(began) / 100 };
    }
    const wasOwner = this.#owners.get(node) === run;
    const isOwner = detail.includes(`process ${run.pid} `);
    if (isOwner === wasOwner) return undefined;
    if (isOwner) this.#owners.set(node, run);
    else this.#owners.delete(node);
    return { kind: isOwner ? 'locked' : 'unlocked', node, run: run.name };
  }
}
