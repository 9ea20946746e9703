import { execFile, execFileSync, spawnSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { version } from '../../src/core/fleet-version.ts';
import { testedReleases } from '../fleet/k3s-artifacts.ts';
import { variant } from '../fleet/variants.ts';
import { statusThroughWorker } from '../queue/queue-lab.ts';
import { startUpgradeLab, type UpgradeLab } from '../up/upgrade-lab.ts';
import { withOwnLock } from './run-fleet.ts';

const root = join(import.meta.dirname, '..', '..');
/** Without the settings that `npm test` gives its children. */
const env = Object.fromEntries(
  Object.entries(process.env).filter(([name]) => !/^npm_|^INIT_CWD$/i.test(name)),
);
let folder: string;
let tarball: string;
/** The project that has the packed file as a dependency. */
let project: string;

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'fleet-packed-'));
  await npm(root, 'pack', '--silent', '--pack-destination', folder);
  tarball = join(
    folder,
    readdirSync(folder).find((name) => name.endsWith('.tgz')) ?? 'npm pack made no file',
  );
  project = newFolder('project');
  writeFileSync(join(project, 'package.json'), '{"private": true, "type": "module"}');
  await npm(project, 'install', ...fromNothing, tarball);
});

afterAll(() => rmSync(folder, { recursive: true, force: true }));

function newFolder(name: string): string {
  mkdirSync(join(folder, name));
  return join(folder, name);
}

/** For an installation that this machine cannot help by accident: the cache is new, and nothing is downloaded. */
const fromNothing = ['--offline', '--cache', 'new-cache'];

/** Runs npm, and returns its output. */
async function npm(cwd: string, ...args: readonly string[]): Promise<string> {
  return (await promisify(execFile)('npm', args, { cwd, env })).stdout;
}

function run(command: string, ...args: readonly string[]) {
  const { status, stdout, stderr } = spawnSync(command, args, {
    cwd: project,
    env,
    encoding: 'utf8',
    input: '',
  });
  return { code: status, out: stdout, err: stderr };
}

function installed(...args: readonly string[]) {
  return run(join(project, 'node_modules/.bin/fleet'), ...args);
}

/** Compiles files of the project with strict types. */
function compile(files: readonly string[]): void {
  writeFileSync(
    join(project, 'tsconfig.json'),
    JSON.stringify({
      compilerOptions: {
        strict: true,
        module: 'NodeNext',
        target: 'ES2023',
        types: ['node'],
        typeRoots: [join(root, 'node_modules/@types')],
      },
      files,
    }),
  );
  expect(run(process.execPath, join(root, 'node_modules/typescript/bin/tsc'))).toEqual({
    code: 0,
    out: '',
    err: '',
  });
}

const itsVersion = { code: 0, out: `${version}\n`, err: '' };

describe('the packed file', () => {
  test('is one package with a command', () => {
    expect(readdirSync(join(project, 'node_modules')).filter((name) => !name.startsWith('.'))).toEqual([
      'fleet-k3s',
    ]);
    expect(installed('--version')).toEqual(itsVersion);
  });

  test('can be installed globally, and removed', async () => {
    const prefix = newFolder('global');
    await npm(prefix, 'install', '--global', '--prefix', prefix, ...fromNothing, tarball);
    expect(run(join(prefix, 'bin/fleet'), '--version')).toEqual(itsVersion);
    await npm(prefix, 'rm', '--global', '--prefix', prefix, 'fleet-k3s');
    expect(existsSync(join(prefix, 'bin/fleet'))).toBe(false);
  });

  test('runs through npx', variant, async () => {
    // An absolute path is a program to npx.
    const path = `../${basename(tarball)}`;
    const answer = await npm(newFolder('npx'), 'exec', '--yes', ...fromNothing, '--', path, '--version');
    expect(answer).toBe(`${version}\n`);
  });
});

describe('a git URL', variant, () => {
  let url: string;

  beforeAll(() => {
    const repository = newFolder('repository');
    const git = (cwd: string, ...args: readonly string[]): string =>
      execFileSync('git', ['-c', 'user.name=test', '-c', 'user.email=test@localhost', ...args], {
        cwd,
        encoding: 'utf8',
      });
    for (const path of git(root, 'ls-files', '-z', '--cached', '--others', '--exclude-standard').split(
      '\0',
    )) {
      if (path !== '' && existsSync(join(root, path))) cpSync(join(root, path), join(repository, path));
    }
    git(repository, 'init', '--quiet');
    git(repository, 'add', '--all');
    git(repository, 'commit', '--quiet', '--message', 'As it is now');
    url = `git+file://${repository}`;
  });

  test.concurrent('as a dependency gives the files of the packed file, and the command', async () => {
    const cwd = newFolder('from-git');
    await npm(cwd, 'install', '--prefer-offline', url);
    const files = (home: string): readonly string[] =>
      readdirSync(join(home, 'node_modules/fleet-k3s'), { recursive: true }).map(String).toSorted();
    expect(files(cwd)).toEqual(files(project));
    expect(run(join(cwd, 'node_modules/.bin/fleet'), '--version')).toEqual(itsVersion);
  });

  test.concurrent('can be installed globally', async () => {
    const prefix = newFolder('global-from-git');
    await npm(prefix, 'install', '--global', '--install-links', '--prefix', prefix, '--prefer-offline', url);
    expect(run(join(prefix, 'bin/fleet'), '--version')).toEqual(itsVersion);
  });
});

describe('the installed package', () => {
  test('writes an inventory and finds it valid', () => {
    expect(
      installed(
        'init',
        '--server',
        'debian@10.0.0.1',
        '--agent',
        '10.0.0.2',
        '--k3s-version',
        'v1.35.0+k3s1',
      ),
    ).toMatchObject({
      code: 0,
    });
    expect(installed('validate')).toMatchObject({ code: 0 });
    const listed = JSON.parse(installed('inventory', '--list').out);
    expect(listed.server.hosts).toEqual(['server1']);
    // Templates work in the bundle too.
    expect(installed('inventory', '--host', 'agent1', '--resolve').out).toContain(
      '"api_endpoint": "10.0.0.1"',
    );
  });

  test('contains the pipelines, playbooks, probes and schemas', () => {
    for (const path of [
      'pipelines/actions.yml',
      'playbooks/site.yml',
      'probes/firewall/find-filters.sh',
      'schemas/inventory.schema.json',
      'schemas/playbook.schema.json',
    ]) {
      expect(existsSync(join(project, 'node_modules/fleet-k3s', path))).toBe(true);
    }
    expect(installed('up', '--list-steps')).toMatchObject({ code: 0 });
  });

  test('runs a command on this machine, without ssh', () => {
    const args = ['run', '-i', 'localhost,', '-e', 'ansible_connection=local', '--', 'echo', 'hello'];
    const [program = '', ...before] = [...withOwnLock, join(project, 'node_modules', '.bin', 'fleet')];
    expect(run(program, ...before, ...args)).toMatchObject({ code: 0, out: 'hello\n' });
  });

  test('is a worker, and hands out jobs', async () => {
    const program = [join(project, 'node_modules/.bin/fleet')];
    expect(await statusThroughWorker(program)).toEqual(['one: HOST_UNREACHABLE', 'two: HOST_UNREACHABLE']);
  });

  test('has help and documentation without a network', () => {
    for (const args of [['help'], ['doc', 'service'], ['explain', 'k3s_version'], ['completion', 'bash']]) {
      expect(installed(...args)).toMatchObject({ code: 0, err: '' });
    }
  });

  test('prints its licences, and a bill of materials with the packages whose types it contains', () => {
    const dist = join(project, 'node_modules/fleet-k3s/dist');
    expect(installed('licenses')).toEqual({
      code: 0,
      out: readFileSync(join(dist, 'LICENSES.txt'), 'utf8'),
      err: '',
    });
    const { components } = JSON.parse(installed('licenses', '--output', 'json').out);
    const names = components.map(({ group, name }: { group?: string; name: string }) => group ?? name);
    expect(names).toEqual(expect.arrayContaining(['ssh2', ...readdirSync(join(dist, 'types/packages'))]));
  });

  test('has modules for steps and their tests, with whole types', () => {
    writeFileSync(
      join(project, 'motd.ts'),
      `import type { StepFile } from 'fleet-k3s/steps';
import { stepsUnderTest } from 'fleet-k3s/testing';

const steps: StepFile = ({ defineStep, args, text, ask, facts, unchanged }) => [
  defineStep({
    name: 'motd',
    summary: 'There is a message.',
    args: args({ line: text('The line.') }),
    examples: ['- motd: {line: x}'],
    look: () => ({ motd: ask(facts.contentOf('/etc/motd')) }),
    plan({ motd }, { line }) {
      // @ts-expect-error: types that cannot be found would allow everything
      const wrong: number = line;
      return unchanged(motd.text ?? String(wrong));
    },
  }),
];
console.log(stepsUnderTest(steps).motd?.plan({ line: 'x' }, { motd: { text: 'hello' } }).because);
`,
    );
    compile(['motd.ts']);
    expect(run(process.execPath, 'motd.js')).toEqual({ code: 0, out: 'hello\n', err: '' });
  });
});

describe.skipIf(testedReleases.secondMinor === '')('the library', () => {
  const { first, patch, minor, secondMinor } = testedReleases;
  let lab: UpgradeLab;

  /** What docs/library.md does not show. It exits by itself only if no handle is left. */
  const rest = `import assert from 'node:assert/strict';
import * as fleet from 'fleet-k3s';

const state = () => JSON.stringify([process.env, process.cwd(), process.eventNames(), process.exitCode]);
const before = state();
const cluster = await fleet.loadCluster('inventory.yml', { extraVars: { k3s_version: '${patch}' } });
assert.deepEqual(await fleet.plan(cluster), { changes: [], dangers: [], errors: [] });

const modes: string[] = [];
const emit = (event: fleet.FleetEvent) => event.kind === 'run-started' && modes.push(event.mode);
await assert.rejects(fleet.upgrade(cluster, { to: '${secondMinor}', upgradePath: ['${minor}'], confirm: () => false, emit }), { code: 'NOT_CONFIRMED' });
assert.deepEqual(modes, ['plan']);
await assert.rejects(fleet.removeNodes(cluster, { hosts: ['server-1'], confirm: () => true }), { code: 'LAST_SERVER' });

const snapshot = (await fleet.listSnapshots(cluster)).snapshots.find(({ name }) => name.startsWith('before-release'))?.name ?? '';
const restore = { snapshot, clusterName: cluster.name, confirm: () => true };
const failure = new Error('the log is full');
const failing = (event: fleet.FleetEvent) => {
  if (event.kind === 'task-started') throw failure;
};
await assert.rejects(fleet.restoreSnapshot(cluster, { ...restore, emit: failing }), failure);
// The stopped run has released its lock, and the next one resumes.
assert.equal((await fleet.restoreSnapshot(cluster, restore)).changed, true);

const confirm = ({ dangers }: fleet.Plan) => dangers.some(({ kind }) => kind === 'removes');
assert.deepEqual(await fleet.reset(cluster, { clusterName: cluster.name, confirm }), { changed: true });
assert.equal(state(), before);
`;

  beforeAll(async () => {
    const page = readFileSync(join(root, 'docs/library.md'), 'utf8');
    const examples = [...page.matchAll(/```ts\n(\/\/ (\S+)\n.*?)```/gs)].map(
      ([, text = '', name = '']) => [name, text] as const,
    );
    expect(examples).toHaveLength(3);
    const files = new Map([...examples, ['rest.ts', rest]]);
    for (const [name, text] of files) writeFileSync(join(project, name), text);
    compile([...files.keys()]);
    lab = await startUpgradeLab({ servers: 1 }, [first, patch, minor, secondMinor]);
    cpSync(lab.nodes.inventoryPath, join(lab.cli.folder, 'inventory.yml'));
  });

  afterAll(() => lab?.stop());

  /** Asynchronous, because this process serves the downloads. @throws unless it exits with 0 and an empty stderr */
  async function output(file: string, ...args: readonly string[]): Promise<string> {
    const options = { cwd: lab.cli.folder, env: { PATH: env.PATH, HOME: lab.cli.home } };
    const { stdout, stderr } = await promisify(execFile)(
      process.execPath,
      [join(project, file), ...args],
      options,
    );
    expect(stderr).toBe('');
    return stdout;
  }

  test('applies an inventory', async () => {
    expect(await output('apply.js')).toMatch(/^(server-1: .+\n)+\S+ was changed\n$/);
  });

  test('checks two clusters with the same host name at once', async () => {
    const { k3s_cluster: group } = parse(readFileSync(lab.nodes.inventoryPath, 'utf8'));
    const server = group.children.server.hosts['server-1'];
    // The example renders no templates.
    const vars = {
      ...group.vars,
      ...server,
      api_endpoint: server.ansible_host,
      cluster_labels: { note: 'ab{#cd' },
    };
    const sites = [
      { name: 'north', vars },
      { name: 'south', vars: { ...vars, ansible_host: '127.0.0.1', ansible_port: 1 } },
    ];
    writeFileSync(join(lab.cli.folder, 'sites.json'), JSON.stringify(sites));
    expect(await output('check-sites.js')).toMatch(/^north: healthy\nsouth: server-1 does not answer.*\n$/);
  });

  test('saves a snapshot and upgrades', async () => {
    expect(await output('upgrade.js', patch)).toMatch(/^saved before-release\S+\nupgraded\n$/);
  });

  test('stops at a declined plan, restores and resets, and leaves the process as it was', async () => {
    expect(await output('rest.js')).toBe('');
  });
});
