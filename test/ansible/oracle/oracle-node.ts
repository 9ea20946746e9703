import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { chmod, cp, mkdir, mkdtemp, readdir, readFile, rename, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { stringify } from 'yaml';
import { bundleProgram } from '../../../scripts/bundle.ts';
import { repositoryRoot } from '../../fleet/docker.ts';
import { nodeImageTag } from '../../fleet/image.ts';
import { type FakeFleet, startNodes } from '../../fleet/nodes.ts';
import { ansibleDirectory, installAnsible } from './install-ansible.ts';
import { LineProcess } from './line-process.ts';
import { mounted } from './node/paths.ts';
import { ansibleVersions, type Outcome, type Runner, type RunRequest } from './outcome.ts';

const here = import.meta.dirname;

/**
 * A test node that runs playbooks against itself, each from the same initial state. fleet and Ansible both run inside it, so that
 * `localhost` is the node too, and this machine is not changed.
 */
export class OracleNode {
  private constructor(
    private readonly nodes: FakeFleet,
    private readonly harness: string,
    private readonly worker: LineProcess,
    private readonly cacheDirectory: string,
  ) {}

  /** fleet is bundled from its sources now; later edits do not affect this node. */
  static async start(): Promise<OracleNode> {
    await installAnsible('2.18');
    const harness = await mkdtemp(path.join(tmpdir(), 'fleet-oracle-'));
    await chmod(harness, 0o755);
    await cp(path.join(here, 'node'), harness, { recursive: true });
    await cp(path.join(here, 'files'), path.join(harness, 'files'), { recursive: true });
    const cacheDirectory = path.join(ansibleDirectory, 'outcomes', await digestOfSetup(harness));
    await mkdir(cacheDirectory, { recursive: true });
    for (const name of ['package.json', 'playbooks'])
      await cp(path.join(repositoryRoot, name), path.join(harness, name), { recursive: true });
    await bundleProgram(path.join(here, 'node', 'worker.ts'), path.join(harness, 'worker.mjs'));
    const nodes = await startNodes({
      servers: ['node'],
      ansible: true,
      hostKeyTypes: ['ed25519'],
      mounts: {
        [mounted.harness]: harness,
        [mounted.ansible]: ansibleDirectory,
        [mounted.node]: process.execPath,
      },
    });
    await writeInventory(nodes, harness);
    const command = [
      'exec',
      '-i',
      nodes.node('node').containerId,
      mounted.node,
      `${mounted.harness}/worker.mjs`,
    ];
    return new OracleNode(nodes, harness, new LineProcess(spawn('docker', command)), cacheDirectory);
  }

  /** Ansible's outcomes are cached on disk. */
  async run(runner: Runner, playbook: string): Promise<Outcome> {
    const request: RunRequest = { runner, playbook };
    const line = JSON.stringify(request);
    if (runner === 'fleet' || runner === 'one-by-one')
      return JSON.parse(await this.worker.request(line)) as Outcome;
    const file = path.join(this.cacheDirectory, `${createHash('sha1').update(line).digest('hex')}.json`);
    if (!existsSync(file)) {
      if (runner === '2.19') await installAnsible(runner);
      await writeFile(`${file}.${process.pid}`, await this.worker.request(line));
      await rename(`${file}.${process.pid}`, file);
    }
    return JSON.parse(await readFile(file, 'utf8')) as Outcome;
  }

  async stop(): Promise<void> {
    this.worker.end();
    await this.nodes.stop();
    await rm(this.harness, { recursive: true, force: true });
  }
}

/** Covers all that Ansible's outcome depends on, besides the playbook. */
async function digestOfSetup(harness: string): Promise<string> {
  const hash = createHash('sha1').update(
    `${await nodeImageTag('ansible')} ${JSON.stringify(ansibleVersions)}`,
  );
  for (const name of (await readdir(harness, { recursive: true })).sort()) {
    const file = path.join(harness, name);
    if (name !== 'run-fleet.ts' && (await stat(file)).isFile())
      hash.update(name).update(await readFile(file));
  }
  return hash.digest('hex').slice(0, 16);
}

async function writeInventory(nodes: FakeFleet, harness: string): Promise<void> {
  await cp(nodes.key, path.join(harness, 'key'));
  await cp(nodes.knownHostsFile, path.join(harness, 'known_hosts'));
  const node = {
    ansible_host: nodes.node('node').address,
    ansible_user: 'root',
    ansible_ssh_private_key_file: `${mounted.harness}/key`,
    ansible_ssh_common_args: `-o UserKnownHostsFile=${mounted.harness}/known_hosts -o StrictHostKeyChecking=yes`,
  };
  await writeFile(path.join(harness, 'inventory.yml'), stringify({ all: { hosts: { node } } }));
}
