// @module-tag variant: further cases of test/cli/single-file/file.e2e.test.ts
/** The file without Node where nothing else of fleet is: on arm64 through QEMU, and on Windows through Wine. */

import { createHash } from 'node:crypto';
import { cp, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { type CommandResult, dockerClient, runCommand } from '../../fleet/docker.ts';
import { nodeImage } from '../../fleet/image.ts';
import { airgapFolder, defaultK3sVersion, k3sArtifacts } from '../../fleet/k3s-artifacts.ts';
import { provideProgram } from '../../fleet/machine.ts';
import { type FakeFleet, startNodes } from '../../fleet/nodes.ts';
import { builtFile } from './built-file.ts';

let place: string;

beforeAll(async () => {
  await dockerClient();
  place = await mkdtemp(join(tmpdir(), 'fleet-other-systems-'));
});

afterAll(() => rm(place, { recursive: true, force: true }));

function expectSuccess(ended: CommandResult): void {
  expect(ended.code, ended.stdout + ended.stderr).toBe(0);
}

async function expectReady(nodes: FakeFleet): Promise<void> {
  const { stdout } = await nodes.exec(nodes.node('server-1'), 'k3s kubectl get nodes --no-headers');
  expect(stdout.match(/ Ready /g)).toHaveLength(nodes.servers.length + nodes.agents.length);
}

it('makes a cluster from arm64', async () => {
  await provideProgram('qemu-aarch64', 'qemu-user libstdc++6-arm64-cross', 'the file for arm64 is started');
  const file = await builtFile('linux-arm64', place);
  const k3s = await airgapFolder(await k3sArtifacts(), defaultK3sVersion);
  await using nodes = await startNodes({ servers: 1, vars: { airgap_dir: k3s } });
  const fleet = (...args: string[]) =>
    runCommand('qemu-aarch64', ['-L', '/usr/aarch64-linux-gnu', file, ...args, '-i', nodes.inventoryPath], {
      cwd: nodes.directory,
      env: { PATH: process.env.PATH, HOME: nodes.directory },
    });
  expectSuccess(await fleet('up', '--yes'));
  await expectReady(nodes);
});

describe('on Windows', () => {
  const home = '/root/.wine/drive_c/users/root';
  let nodes: FakeFleet;
  let folder: string;
  let file: string;

  beforeAll(async () => {
    file = await builtFile('windows-x64', place);
    nodes = await startNodes({ servers: 1, agents: 1 });
    folder = join(place, 'windows');
    for (const name of ['.ssh', '.kube', 'My Clusters']) await mkdir(join(folder, name), { recursive: true });
    await cp(nodes.key, join(folder, '.ssh', 'id_ed25519'));
    await writeFile(join(folder, '.ssh', 'known_hosts'), crlf(await readFile(nodes.knownHostsFile, 'utf8')));
    const k3s = await airgapFolder(await k3sArtifacts(), defaultK3sVersion);
    await cp(k3s, join(folder, 'My Clusters', 'k3s'), { recursive: true });
    const inventory = nodes.inventoryText({
      ansible_ssh_private_key_file: null,
      ansible_ssh_common_args: null,
      airgap_dir: 'C:\\users\\root\\My Clusters\\k3s',
    });
    await save('inventory.yml', inventory);
  });

  afterAll(() => nodes?.stop());

  const crlf = (text: string): string => text.replaceAll('\n', '\r\n');
  const save = (name: string, text: string) => writeFile(join(folder, 'My Clusters', name), crlf(text));

  /** Node cannot write to a pipe of Linux under Wine, so its output goes through files. */
  async function fleet(...args: string[]): Promise<CommandResult> {
    const volumes = [
      ...['.ssh', '.kube', 'My Clusters'].map((name) => `${join(folder, name)}:${home}/${name}`),
      `${file}:/opt/${basename(file)}:ro`,
    ];
    const script = 'wine "$@" > /tmp/out 2> /tmp/err; code=$?; cat /tmp/out; cat /tmp/err >&2; exit $code';
    return runCommand('docker', [
      ...['run', '--rm', '--network', nodes.network.name, '--workdir', `${home}/My Clusters`],
      ...volumes.flatMap((volume) => ['--volume', volume]),
      ...[await nodeImage('wine'), 'sh', '-c', script, 'sh', `/opt/${basename(file)}`, ...args],
    ]);
  }

  it('makes a cluster with the keys of the user, and has nothing left to do', async () => {
    expectSuccess(await fleet('up', '--yes'));
    await expectReady(nodes);
    const { clusters } = parse(await readFile(join(folder, '.kube', 'config'), 'utf8'));
    expect(clusters[0].cluster.server).toContain(nodes.node('server-1').address);
    expectSuccess(await fleet('plan'));
    expectSuccess(await fleet('status'));
  });

  it('fetches a snapshot', async () => {
    expectSuccess(await fleet('snapshot', 'save', 'kept'));
    const found = await nodes.exec(nodes.node('server-1'), "find /var/lib/rancher -type f -name 'kept*'");
    const [path = ''] = found.stdout.split('\n');
    expectSuccess(
      await fleet(
        'snapshot',
        'get',
        basename(path),
        '--without-token',
        '--no-encrypt',
        '--to',
        'backups\\today',
      ),
    );
    const fetched = await readFile(join(folder, 'My Clusters', 'backups', 'today', basename(path)));
    const { stdout } = await nodes.exec(nodes.node('server-1'), `sha256sum ${path}`);
    expect(stdout).toContain(createHash('sha256').update(fetched).digest('hex'));
  });

  it('plays steps that import fleet-k3s/steps', async () => {
    await mkdir(join(folder, 'My Clusters', 'steps'));
    await save(
      'steps/note.mjs',
      `import { stepKit } from 'fleet-k3s/steps';
       const { args, ask, change, defineStep, facts, sh, unchanged } = stepKit;
       export const steps = () => [defineStep({
         name: 'note',
         summary: 'A note is there.',
         args: args({}),
         examples: ['- note:'],
         look: () => ({ there: ask(facts.fileAt('/tmp/note')) }),
         plan: ({ there }) => there.self === undefined
           ? change('it is missing', [{ kind: 'run', what: 'write it', script: sh\`echo \${process.platform} >/tmp/note\` }])
           : unchanged('it is there'),
       })];`,
    );
    await save('note.yml', '- hosts: agent\n  gather_facts: false\n  tasks:\n    - note:\n');
    expectSuccess(await fleet('play', '.\\note.yml'));
    expect((await nodes.exec(nodes.node('agent-1'), 'cat /tmp/note')).stdout).toBe('win32\n');
  });
});
