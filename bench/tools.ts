/** The command lines of the compared tools, for the same inventory. */
import { mkdir, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { FakeFleet } from '../test/fleet/nodes.ts';
import type { Command, Reading } from './measure.ts';
import type { Peers } from './peers.ts';

export const tools = ['fleet', 'mitogen', 'ansible'] as const;
export type Tool = (typeof tools)[number];

/** Starts the tools with their settings. */
export class Toolbox {
  readonly #fleet: string;
  readonly #folder: string;
  readonly peers: Peers;

  constructor(options: { readonly fleetEntry: string; readonly folder: string; readonly peers: Peers }) {
    this.peers = options.peers;
    this.#fleet = options.fleetEntry;
    this.#folder = options.folder;
  }

  /** A run of a playbook, with the output for users. */
  async playbook(
    tool: Tool,
    run: {
      readonly inventory: string;
      readonly playbook: string;
      readonly forks: number;
    },
  ): Promise<Command> {
    if (tool === 'fleet') {
      return {
        argv: ['node', this.#fleet, 'play', run.playbook, '-i', run.inventory],
        cwd: this.#folder,
      };
    }
    return await this.#ansible(tool, run.forks, ['ansible-playbook', '-i', run.inventory, run.playbook]);
  }

  /** A run of pyinfra's operations, as root, without the pass that only predicts changes. */
  async pyinfra(nodes: FakeFleet, operations: string): Promise<Command> {
    const hosts = nodes.nodes.map(({ address }) => address);
    const data = { ssh_user: 'debian', ssh_key: nodes.key, ssh_known_hosts_file: nodes.knownHostsFile };
    await writeFile(
      path.join(this.#folder, 'hosts.py'),
      `nodes = (${JSON.stringify(hosts)}, ${JSON.stringify(data)})\n`,
    );
    await writeFile(path.join(this.#folder, 'deploy.py'), operations);
    return {
      argv: [path.join(this.peers.bin, 'pyinfra'), '--yes', '--sudo', 'hosts.py', 'deploy.py'],
      cwd: this.#folder,
    };
  }

  /** Settings that Ansible's own manual recommends for speed; no discovery of the interpreter, no compression on a fast network. */
  async #ansible(
    tool: 'ansible' | 'mitogen',
    forks: number,
    argv: readonly [string, ...string[]],
  ): Promise<Command> {
    const folder = path.join(this.#folder, tool);
    await mkdir(folder, { recursive: true });
    const configuration = path.join(folder, 'ansible.cfg');
    await writeFile(
      configuration,
      [
        '[defaults]',
        `forks = ${forks}`,
        'gathering = explicit',
        'host_key_checking = true',
        'interpreter_python = /usr/bin/python3',
        'retry_files_enabled = false',
        `collections_path = ${this.peers.collections}`,
        'deprecation_warnings = false',
        `local_tmp = ${folder}/tmp`,
        ...(tool === 'mitogen'
          ? [`strategy_plugins = ${this.peers.mitogenPlugins}`, 'strategy = mitogen_linear']
          : []),
        '[ssh_connection]',
        'pipelining = true',
        'ssh_args = -o ControlMaster=auto -o ControlPersist=60s -o PreferredAuthentications=publickey',
        // A socket's path must be short, whatever the path of the checkout.
        `control_path_dir = ${path.join(tmpdir(), `fleet-bench-${tool}`)}`,
        '',
      ].join('\n'),
    );
    const [program, ...args] = argv;
    return {
      argv: [path.join(this.peers.bin, program), ...args],
      cwd: folder,
      env: { ANSIBLE_CONFIG: configuration, ANSIBLE_NOCOLOR: '1', LC_ALL: 'C.UTF-8' },
    };
  }
}

/** The result that a run prints. */
export interface Outcome {
  readonly changed: number;
  readonly failed: number;
  readonly hosts: number;
}

/** @throws Error with the tool's output if it has no result, or if a host failed. */
export function outcomeOf(tool: Tool, reading: Reading): Outcome {
  const outcome = tool === 'fleet' ? fleetOutcome(reading) : ansibleOutcome(reading);
  if (outcome === undefined || outcome.failed > 0 || reading.code !== 0) {
    const printed = `${reading.stdout.slice(-4000)}\n${reading.stderr.slice(-4000)}`;
    throw new Error(`${tool} ended with status ${reading.code}:\n${printed}`);
  }
  return outcome;
}

/** `Nothing to change on 20 hosts (0.9s)`, or `Done on 20 hosts (31 changed, 0.9s)`. */
function fleetOutcome({ stderr }: Reading): Outcome | undefined {
  const [, hosts, changed = 0] =
    /^(?:Nothing to change|Done) on (\d+) hosts? \((?:(\d+) changed, )?/m.exec(stderr) ?? [];
  return hosts === undefined ? undefined : { changed: Number(changed), failed: 0, hosts: Number(hosts) };
}

function ansibleOutcome({ stdout }: Reading): Outcome | undefined {
  const recaps = [...stdout.matchAll(/^\S+\s+: ok=\d+\s+changed=(\d+)\s+unreachable=(\d+)\s+failed=(\d+)/gm)];
  if (recaps.length === 0) return undefined;
  return {
    changed: sum(recaps.map((recap) => Number(recap[1]))),
    failed: sum(recaps.map((recap) => Number(recap[2]) + Number(recap[3]))),
    hosts: recaps.length,
  };
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, each) => total + each, 0);
}
