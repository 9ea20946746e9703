/** A person who runs commands and does what the screen says. Each exit code 0 is checked against the cluster. */
import { setTimeout as after } from 'node:timers/promises';
import { expect } from 'vitest';
import { testedReleases } from '../../fleet/k3s-artifacts.ts';
import { apiAccess, askApi } from '../api-client.ts';
import type { Ended } from '../fleet-cli.ts';
import { confirmed, serverFolder } from '../follow-advice.ts';
import { clusterNodes, on } from '../lab.ts';
import { Ledger } from './ledger.ts';
import { type Machines, objectsIn } from './machines.ts';

export interface Outcome {
  readonly command: string;
  /** `null` if it was killed. */
  readonly code: number | null;
  readonly screen: string;
}

/** `fleet reset` and `fleet remove` are left out: their advice is for those who give up a cluster or a machine. */
const offer =
  /\bfleet (up|start|status|rollback|recover(?: --(?:gone|from) [\w-]+)*|rotate (?:token|ca|encryption-keys)|snapshot restore (?:--back|NAME|[\w.-]+-\d{10}(?:\.sqlite\.tar)?))\b/g;

/** From a screen that is up to date, whichever of its offers the operator chooses. */
const maxAdvisedCommands = 3;

function goneIn(command: string): readonly string[] {
  return [...command.matchAll(/--gone (\S+)/g)].map(([, host = '']) => host);
}

export class Operator {
  readonly ledger: Ledger;
  readonly story: string[] = [];
  /** Servers that a restore or a recovery has declared gone, and that have not joined again. */
  readonly leftBehind = new Set<string>();
  /** The `k3s_version` of the inventory. */
  version = testedReleases.first;
  readonly #savedByNewer = new Set<string>();
  #hasRollbackFailed = false;
  /** The snapshots of the restores that have failed since the last successful one. */
  readonly #unfinished = new Set<string>();
  #known: ReadonlyMap<string, string> = new Map();

  constructor(
    readonly machines: Machines,
    readonly random: () => number,
  ) {
    this.ledger = new Ledger(machines.servers.length === 1);
  }

  pick<Item>(items: readonly Item[]): Item {
    const item = items[Math.floor(this.random() * items.length)];
    if (item === undefined) throw new Error('nothing to pick from');
    return item;
  }

  async setVersion(version: string): Promise<void> {
    this.story.push(`k3s_version: ${version}`);
    this.version = version;
    await this.machines.editInventory({ k3s_version: version });
  }

  /** The snapshots of users that the version of the inventory can restore, each with its server. */
  get snapshots(): readonly (readonly [name: string, server: string])[] {
    const isReadable = (name: string) =>
      this.version !== testedReleases.first || !this.#savedByNewer.has(name);
    return [...this.#known].filter(([name]) => name.startsWith('saved-') && isReadable(name));
  }

  /** @param changes kills it soon after that many tasks have changed something */
  async run(command: string, changes?: number): Promise<Outcome> {
    const started = Date.now();
    const { code, stdout, stderr } = await this.#start(command, changes);
    const outcome = { command, code, screen: stdout + stderr };
    const end = code === null ? `killed after ${changes} changes` : `exit ${code}`;
    const shown =
      code === null || code === 0 ? '' : `\n${outcome.screen.slice(-2500).replace(/^/gm, '    | ')}`;
    this.story.push(`fleet ${command}: ${end}, ${Math.round((Date.now() - started) / 1000)} s${shown}`);
    await this.noteSnapshots(code !== null);
    this.#noteApproval(outcome);
    if (command.startsWith('recover') && !code) for (const host of goneIn(command)) this.leftBehind.add(host);
    if (code === 0) await this.#verify(outcome);
    return outcome;
  }

  async noteSnapshots(areJobsOver = true): Promise<void> {
    const found = await this.machines.snapshots();
    const added = [...found.keys()].filter(
      (name) => this.ledger.contentOf((one) => one === name).length === 0,
    );
    const versions =
      added.length === 0 ? [] : await this.machines.onEach(this.machines.servers, 'k3s --version; true');
    if (testedReleases.minor !== '' && versions.join().includes(testedReleases.minor))
      for (const name of added) this.#savedByNewer.add(name);
    this.ledger.sawSnapshots([...found.keys()], areJobsOver);
    this.#known = found;
  }

  /** Reads the objects and adds one, if any server of the cluster answers. */
  async write(): Promise<void> {
    const servers = this.#servers;
    const answers = await Promise.all(servers.map((server) => this.machines.objectsOn(server)));
    const server = servers.find((_, index) => answers[index] !== undefined);
    if (server === undefined) return;
    for (const objects of answers) if (objects !== undefined) this.ledger.observed(objects);
    await this.ledger.write((number) => this.machines.write(server, number));
    this.story.push(`objects: ${this.ledger.possible[0]}`);
  }

  /** Follows the screen until `fleet up` succeeds. Machines that are off return after the first command. */
  async recover(first: Outcome): Promise<void> {
    const { off } = this.machines;
    const advised: string[] = [];
    let last = first;
    for (let turn = 0; last.command !== 'up' || last.code !== 0 || off.size > 0; turn++) {
      const isUpToDate = last.code !== null && off.size === 0;
      const isCheck = last.code === 0;
      if (turn > 0 || isCheck) await this.machines.powerOn();
      last = await this.run(await this.#next(last));
      if (last.code !== 0) await this.write();
      if (isUpToDate && !(isCheck && last.screen.includes('Nothing to change'))) advised.push(last.command);
      if (advised.length > maxAdvisedCommands)
        throw new Error(
          `the screen has not led to a healthy cluster in ${maxAdvisedCommands} commands: ${advised}`,
        );
    }
  }

  async #next({ command, code, screen }: Outcome): Promise<string> {
    if (code === 0) return /Afterwards run `fleet (.*?)`/.exec(screen)?.[1] ?? 'up';
    if (code === null) return this.pick([command, command, 'status', 'up']);
    const { lab, off } = this.machines;
    for (const [, host = '', script = ''] of screen.matchAll(/\bon (\S+) run `(sudo [^`]+)`/g))
      if (!off.has(host))
        this.story.push(
          `on ${host}: ${script}: exit ${(await lab.nodes.exec(lab.nodes.node(host), script)).code}`,
        );
    const quota = /quota-backend-bytes=(\d+) as one item/.exec(screen)?.[1];
    if (quota !== undefined) await this.machines.setQuota(Number(quota));
    // The heading of a run and the last change in a status name commands too.
    const advice = screen.replaceAll(/^(?:fleet \w+: \d|Last change).*/gm, '');
    const offered = [...new Set([...advice.matchAll(offer)].map(([, words = '']) => words))];
    const others = offered.filter(
      (words) => words !== command && goneIn(words).every((host) => off.has(host)),
    );
    return this.pick(others.length > 0 ? others : ['up'])
      .replace(/NAME$/, () => this.pick(this.snapshots)[0])
      .replace(/HOST$/, () => this.pick(this.#servers));
  }

  async #start(command: string, changes: number | undefined): Promise<Ended> {
    const { cli } = this.machines.lab;
    const approval = /^(?:status|snapshot save|kubeconfig)/.test(command)
      ? []
      : /^(?:snapshot restore|rollback|recover)/.test(command)
        ? confirmed
        : ['--yes'];
    const args = [...command.split(' '), ...approval];
    if (changes === undefined) return cli.run(args);
    const running = cli.start([...args, '--output', 'json']);
    const delayMs = this.random() * 400;
    const changed = new Set<unknown>();
    await running
      .until(
        (event) =>
          event.kind === 'task-finished' && event.status === 'changed' && changed.add(event).size >= changes,
      )
      .then(
        () => after(delayMs),
        () => {},
      );
    running.kill('SIGKILL');
    return running.ended;
  }

  #noteApproval({ command, code }: Outcome): void {
    const { ledger } = this;
    const [, snapshot] = /^snapshot restore (\S+)/.exec(command) ?? [];
    if (snapshot === '--back') ledger.wentBack(ledger.beforeRestore, code === 0);
    // A restore or a rollback that is run again keeps the writes since k3s has started.
    else if (snapshot !== undefined) {
      const content = ledger.contentOf((name) => name === snapshot);
      ledger.wentBack(content, code === 0 && !this.#unfinished.has(snapshot));
      if (code === 0) this.#unfinished.clear();
      else this.#unfinished.add(snapshot);
    } else if (command === 'rollback') {
      const before = ledger.contentOf((name) => name.startsWith('fleet-before-'));
      ledger.wentBack(before, code === 0 && !this.#hasRollbackFailed);
      this.#hasRollbackFailed = code !== 0;
    }
  }

  get #servers(): readonly string[] {
    return this.machines.servers.filter((one) => !this.machines.off.has(one) && !this.leftBehind.has(one));
  }

  async #verify({ command, screen }: Outcome): Promise<void> {
    const { lab, hosts, off } = this.machines;
    if (command.startsWith('snapshot save')) {
      const name = /^saved-\S+$/m.exec(screen)?.[0] ?? '';
      expect(this.#servers, 'the snapshot is on a server of the cluster').toContain(this.#known.get(name));
      return;
    }
    if (command.startsWith('remove')) {
      expect(Object.keys(await clusterNodes(lab.cli))).not.toContain(command.split(' ')[1]);
      return;
    }
    if (/^(?:up|recover)/.test(command) && off.size === 0) this.leftBehind.clear();
    if (command === 'status') expect([...this.leftBehind].filter((one) => !off.has(one))).toEqual([]);
    const installed = await Promise.all(
      this.#servers.map(async (one) =>
        (await on(lab, one, `ls ${serverFolder}/token; true`)) === '' ? [] : one,
      ),
    );
    if (command !== 'status' && command !== 'kubeconfig') {
      for (const server of installed.flat()) {
        const objects = await this.machines.objectsOn(server);
        if (objects === undefined) throw new Error(`the API of ${server} does not answer`);
        this.ledger.observed(objects);
      }
      expect(await this.machines.sharingDatastore(installed.flat()), 'one etcd cluster').toEqual(
        installed.flat(),
      );
    }
    if (!/^(?:up|rollback|recover|kubeconfig|snapshot restore [^-])/.test(command)) return;
    const { text } = await askApi(await apiAccess(lab.cli.kubeconfig), '/api/v1/namespaces');
    this.ledger.observed(objectsIn(text));
    if (command !== 'up' && command !== 'rollback') return;
    const records = await this.machines.onEach(this.#servers, 'cat /etc/rancher/k3s/fleet-cluster.json');
    if (off.size === 0) expect(records.join(), 'no operation is open').not.toMatch(/"(?:restore|rotation)"/);
    const nodes = await clusterNodes(lab.cli);
    for (const host of hosts.filter((one) => !off.has(one)))
      expect(nodes[host], host).toMatchObject({ ready: true, version: this.version });
  }
}
