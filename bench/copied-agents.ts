/**
 * Agents by the thousand, for which one machine has no containers. Each is an SSH server on a loopback address that answers as one real
 * agent does, under its own name. The API of the real server has that agent's Node and token once more for each copy. Copies can
 * only be queried.
 */
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { appendFile, readFile, writeFile } from 'node:fs/promises';
import { type AddressInfo, createServer, type Server as Listener } from 'node:net';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { promisify } from 'node:util';
import pLimit from 'p-limit';
import ssh2, { type ClientChannel, type ServerChannel } from 'ssh2';
import { parse, stringify } from 'yaml';
import { Secret } from '../src/core/secrets/secret.ts';
import { tokenMetadata } from '../src/k3s/facts/agent-tokens.ts';
import { newOwnToken } from '../src/k3s/rules/bootstrap-token.ts';
import type { FakeFleet, FakeNode } from '../test/fleet/nodes.ts';

/** What tells a copy from its original. */
interface Identity {
  readonly name: string;
  readonly address: string;
  readonly machineId: string;
  readonly mac: string;
  /** The bootstrap token, `ID.SECRET`. Empty if the agents have the server's token. */
  readonly token: string;
}

interface Output {
  readonly stdout: string;
  readonly stderr: string;
}

/** Inventory variables: the Nodes of copies have no heartbeats. */
export const copiesStayReady = { extra_service_envs: ['K3S_STANDIN_NODE_GRACE_SECONDS=86400'] };

/** After this time the original is queried again, so that the clocks of the copies stay right. */
const answersLastMs = 2000;

/** The last line of a batch: see `batchScript`. */
const batchEnd = 'fleet_batch() { :; }\n';

export class CopiedAgents implements AsyncDisposable {
  readonly #hostKey = ssh2.utils.generateKeyPairSync('ecdsa', { bits: 256 });
  readonly #listeners: Listener[] = [];
  readonly #clients: ssh2.Client[] = [];
  readonly #ports = new Map<string, number>();
  readonly #answers = new Map<string, { readonly at: number; readonly output: Promise<Output> }>();
  #deleteObjects: (() => Promise<unknown>) | undefined;

  /** sshd allows ten sessions on a connection. */
  readonly #inTurn = pLimit(4);

  private constructor(
    private readonly nodes: FakeFleet,
    private readonly original: Identity,
    private readonly copies: readonly Identity[],
  ) {}

  /** Copies the last agent of a running cluster with one server, until the cluster has `hosts` nodes. */
  static async start(nodes: FakeFleet, hosts: number): Promise<CopiedAgents> {
    const [server, agent] = [nodes.servers[0], nodes.agents.at(-1)];
    if (server === undefined || agent === undefined) throw new Error('copies need a server and an agent');
    const { stdout } = await nodes.exec(
      agent,
      'cat /etc/machine-id /sys/class/net/eth0/address /etc/systemd/system/k3s-agent.service.env',
    );
    const [machineId = '', mac = ''] = stdout.split('\n');
    const token = /\b[a-z0-9]{6}\.[a-z0-9]{16}\b/.exec(stdout)?.[0] ?? '';
    const copies = Array.from({ length: hosts - nodes.nodes.length }, (_, index) => copyNumber(index + 1));
    const agents = new CopiedAgents(nodes, { ...agent, machineId, mac, token }, copies);
    const [toServer, toAgent] = [await agents.#connect(server), await agents.#connect(agent)];
    await agents.#addObjects(toServer);
    for (const copy of copies)
      await agents.#listen(copy.name, copy.address, (command, channel) =>
        agents.#answer(toAgent, copy, command, channel),
      );
    return agents;
  }

  /** Returns the path of an inventory with the real nodes and the copies. */
  async writeInventory(hostVars: Readonly<Record<string, object>> = {}): Promise<string> {
    const inventory = parse(this.nodes.inventoryText());
    const agents = inventory.k3s_cluster.children.agent;
    for (const { name, address } of this.copies)
      agents.hosts[name] = { ansible_host: address, ansible_port: this.#ports.get(name) };
    for (const [name, own] of Object.entries(hostVars)) Object.assign(agents.hosts[name], own);
    const file = path.join(this.nodes.directory, 'with-copies.yml');
    await writeFile(file, stringify(inventory, { lineWidth: 0 }));
    return file;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#deleteObjects?.();
    for (const client of this.#clients) client.end();
    await Promise.all(this.#listeners.map((listener) => once(listener.close(), 'close')));
  }

  async #connect({ address }: FakeNode): Promise<ssh2.Client> {
    const client = new ssh2.Client();
    this.#clients.push(client);
    client.connect({ host: address, username: 'debian', privateKey: await readFile(this.nodes.key) });
    await once(client, 'ready');
    return client;
  }

  async #listen(
    name: string,
    address: string,
    run: (command: string, channel: ServerChannel) => Promise<void>,
  ): Promise<void> {
    const server = new ssh2.Server({ hostKeys: [this.#hostKey.private] }, (connection) => {
      connection.on('error', () => {});
      connection.on('authentication', (login) =>
        login.method === 'publickey' ? login.accept() : login.reject(['publickey']),
      );
      connection.on('session', (accept) => {
        accept().on('exec', (start, _reject, { command }) => void run(command, start()));
      });
    });
    const listener = createServer({ noDelay: true }, (socket) => server.injectSocket(socket));
    this.#listeners.push(listener);
    await once(listener.listen(0, address), 'listening');
    const { port } = listener.address() as AddressInfo;
    this.#ports.set(name, port);
    await appendFile(this.nodes.knownHostsFile, `[${address}]:${port} ${this.#hostKey.public}\n`);
  }

  async #addObjects(server: ssh2.Client): Promise<void> {
    const { original, copies } = this;
    if (copies.length === 0) return;
    const node = JSON.parse(await kubectl(server, `get node ${original.name} -o json`));
    const { name, labels, annotations } = node.metadata;
    const nodeText = JSON.stringify({ ...node, metadata: { name, labels, annotations } });
    const items = copies.flatMap((copy) => [
      JSON.parse(renamed(nodeText, original, copy)),
      ...(original.token === '' ? [] : [tokenSecretOf(copy)]),
    ]);
    const list = JSON.stringify({ apiVersion: 'v1', kind: 'List', items });
    await kubectl(server, 'create -f -', list);
    this.#deleteObjects = () => kubectl(server, 'delete --wait=false -f -', list);
  }

  async #answer(agent: ssh2.Client, copy: Identity, command: string, channel: ServerChannel): Promise<void> {
    const hello = /([0-9a-f]{16}) ([0-9a-f]{16})/.exec(command)?.slice(1).join('');
    channel.stderr.write(`${hello} hello\n`);
    channel.write(`${hello} hello 1\n`);
    let script = '';
    channel.on('end', () => channel.end());
    channel.setEncoding('utf8').on('data', async (chunk: string) => {
      script += chunk;
      if (!script.endsWith(batchEnd)) return;
      // Peers that are copies stand for the original too.
      const batch = script
        .replaceAll(/\bcopy-\d+/g, this.original.name)
        .replaceAll(/\b127\.1\.\d+\.\d+/g, this.original.address);
      script = '';
      const { stdout, stderr } = await this.#outputOf(agent, batch);
      channel.stderr.write(stderr);
      channel.write(renamed(stdout, this.original, copy));
    });
  }

  /** Batches that differ only in their nonce and in the time of the control node share one run. */
  async #outputOf(agent: ssh2.Client, batch: string): Promise<Output> {
    const [, first = '', second = ''] = /([0-9a-f]{16}) ([0-9a-f]{16})/.exec(batch) ?? [];
    const time = /\b\d{13}\b/.exec(batch)?.[0] ?? '@time@';
    const script = batch.replaceAll(`${first} ${second}`, '@nonce @').replace(time, '@time@');
    let known = this.#answers.get(script);
    if (known === undefined || Date.now() - known.at > answersLastMs) {
      known = { at: Date.now(), output: this.#inTurn(() => runAsRoot(agent, script)) };
      this.#answers.set(script, known);
    }
    const { stdout, stderr } = await known.output;
    const filled = (output: string): string =>
      output.replaceAll('@nonce@', first + second).replace('@time@', time);
    return { stdout: filled(stdout), stderr: filled(stderr) };
  }
}

function copyNumber(number: number): Identity {
  const name = `copy-${number}`;
  const address = `127.1.${Math.floor(number / 250)}.${(number % 250) + 1}`;
  const machineId = createHash('md5').update(name).digest('hex');
  const mac = `02${machineId.slice(0, 10).replaceAll(/../g, ':$&')}`;
  return { name, address, machineId, mac, token: newOwnToken(new Secret('bench'), name).reveal() };
}

/** fleet reads only its metadata. */
function tokenSecretOf({ token, name }: Identity): object {
  return {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: tokenMetadata({ id: token.slice(0, 6), node: name, host: name }),
  };
}

function renamed(words: string, from: Identity, to: Identity): string {
  return (from.token === '' ? words : words.replaceAll(from.token, to.token))
    .replaceAll(from.name, to.name)
    .replaceAll(from.address, to.address)
    .replaceAll(from.machineId, to.machineId)
    .replaceAll(from.mac, to.mac);
}

function exec(client: ssh2.Client, command: string): Promise<ClientChannel> {
  return promisify<string, ClientChannel>(client.exec.bind(client))(command);
}

async function kubectl(server: ssh2.Client, words: string, input = ''): Promise<string> {
  const channel = await exec(server, `sudo k3s kubectl ${words}`);
  channel.end(input);
  const [stdout, stderr, [code]] = await Promise.all([
    text(channel),
    text(channel.stderr),
    once(channel, 'exit'),
  ]);
  if (code !== 0) throw new Error(`kubectl ${words}: ${stderr}`);
  return stdout;
}

async function runAsRoot(client: ssh2.Client, script: string): Promise<Output> {
  const channel = await exec(client, 'sudo sh');
  channel.end(script);
  const [stdout, stderr] = await Promise.all([text(channel), text(channel.stderr)]);
  return { stdout, stderr };
}
