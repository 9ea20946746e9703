/**
 * fleet as npm installs it, each time in a folder of its own. The packed file is installed with an empty cache and without a network, because
 * the package needs no other. An installation from git also builds, with packages from the cache that `npm ci` filled.
 */
import { execFile, execFileSync, spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { version } from '../../src/core/fleet-version.ts';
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

  test('runs through npx', async () => {
    // An absolute path is a program to npx.
    const path = `../${basename(tarball)}`;
    const answer = await npm(newFolder('npx'), 'exec', '--yes', ...fromNothing, '--', path, '--version');
    expect(answer).toBe(`${version}\n`);
  });

  test('has its command at the earlier path too', () => {
    const path = join(project, 'node_modules/fleet-k3s/dist/fleet.cjs');
    expect(run(process.execPath, path, '--version')).toEqual(itsVersion);
  });
});

describe('a git URL', () => {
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

  test('contains the pipelines, playbooks and schemas', () => {
    for (const path of [
      'pipelines/actions.yml',
      'playbooks/site.yml',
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

  test('has help and documentation without a network', () => {
    for (const args of [['help'], ['doc', 'service'], ['explain', 'k3s_version'], ['completion', 'bash']]) {
      expect(installed(...args)).toMatchObject({ code: 0, err: '' });
    }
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
        files: ['motd.ts'],
      }),
    );
    expect(run(process.execPath, join(root, 'node_modules/typescript/bin/tsc'))).toEqual({
      code: 0,
      out: '',
      err: '',
    });
    expect(run(process.execPath, 'motd.js')).toEqual({ code: 0, out: 'hello\n', err: '' });
  });
});
