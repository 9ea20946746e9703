import { spawn, spawnSync } from 'node:child_process';
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import about from '../../../package.json' with { type: 'json' };
import { nodes } from '../../../scripts/single-file/nodes.ts';
import { releasesIn } from '../../airgap/releases-folder.ts';
import { runCommand } from '../../fleet/docker.ts';
import { nodeImage } from '../../fleet/image.ts';
import { startReleaseServer } from '../../fleet/release-server.ts';
import { variant } from '../../fleet/variants.ts';
import { statusThroughWorker } from '../../queue/queue-lab.ts';
import { type Ended, emptyFolder, withOwnLock } from '../run-fleet.ts';
import { builtFile } from './built-file.ts';

let place: string;
let file: string;

beforeAll(async () => {
  place = mkdtempSync(join(tmpdir(), 'fleet-single-file-'));
  file = await builtFile('linux-x64', place);
  // Every program of this machine but Node.
  const programs = join(place, 'bin');
  mkdirSync(programs);
  const paths = ['/usr/sbin', '/usr/bin'].flatMap((folder) =>
    readdirSync(folder).map((name) => join(folder, name)),
  );
  for (const [name, path] of new Map(paths.map((path) => [basename(path), path])))
    if (!/^(node|nodejs|npm|npx)$/.test(name)) symlinkSync(path, join(programs, name));
});

afterAll(() => rmSync(place, { recursive: true, force: true }));

/** Somebody who has the file and nothing else of fleet. */
interface Person {
  readonly folder: string;
  readonly env: NodeJS.ProcessEnv;
}

function newPerson(more: NodeJS.ProcessEnv = {}): Person {
  const folder = emptyFolder();
  const [home, temporary] = ['home', 'tmp'].map((name) => join(folder, name));
  for (const path of [home, temporary]) mkdirSync(path ?? '');
  return { folder, env: { HOME: home, TMPDIR: temporary, PATH: join(place, 'bin'), NO_COLOR: '1', ...more } };
}

/** @param before a line of sh that runs first */
function run({ folder, env }: Person, args: readonly string[], before = ':'): Ended {
  const [program = 'sh', ...rest] = [
    ...withOwnLock,
    'sh',
    '-c',
    `${before} && exec "$@"`,
    'sh',
    file,
    ...args,
  ];
  const { status, stdout, stderr } = spawnSync(program, rest, {
    cwd: folder,
    env,
    encoding: 'utf8',
    input: '',
  });
  return { code: status, out: stdout, err: stderr };
}

const itsVersion = { code: 0, out: `${about.version}\n`, err: '' };
const programsOf = ({ folder }: Person): string => join(folder, 'home', '.cache', 'fleet', 'programs');

describe('fleet as one file', () => {
  it('starts several times at once when it is new', variant, async () => {
    const { folder, env } = newPerson();
    const starts = Array.from({ length: 4 }, async () => {
      const child = spawn(file, ['doc', 'service'], { cwd: folder, env });
      const said: string[] = [];
      for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => said.push(String(text)));
      const code = await new Promise((resolve) => child.on('close', resolve));
      return { code, said: said.join('') };
    });
    const all = await Promise.all(starts);
    expect(all[0]).toEqual({ code: 0, said: expect.stringContaining('service') });
    expect(new Set(all.map((each) => JSON.stringify(each))).size).toBe(1);
  });

  it('plays steps that import fleet-k3s/steps', () => {
    const person = newPerson();
    mkdirSync(join(person.folder, 'steps'));
    writeFileSync(
      join(person.folder, 'steps', 'note.mjs'),
      `import { stepKit } from 'fleet-k3s/steps';
       import { stepsUnderTest } from 'fleet-k3s/testing';
       const { args, ask, change, defineStep, facts, path, sh, unchanged } = stepKit;
       export const steps = () => [defineStep({
         name: 'note',
         summary: 'A note is there.',
         args: args({ at: path('Where.') }),
         examples: ['- note: {at: /srv/note}'],
         look: ({ at }) => ({ there: ask(facts.fileAt(at)) }),
         plan: ({ there }, { at }) => there.self === undefined
           ? change('it is missing', [{ kind: 'run', what: 'write it', script: sh\`echo \${typeof stepsUnderTest} >\${at}\` }])
           : unchanged('it is there'),
       })];`,
    );
    const note = join(person.folder, 'note.txt');
    writeFileSync(
      join(person.folder, 'site.yml'),
      `- {hosts: all, gather_facts: false, tasks: [{note: {at: ${note}}}]}\n`,
    );
    const play = ['play', 'site.yml', '-i', 'localhost,', '-e', 'ansible_connection=local'];
    expect(run(person, play)).toMatchObject({ code: 0 });
    expect(readFileSync(note, 'utf8')).toBe('function\n');
    expect(run(person, play).err).toMatch(/Nothing to change/);
  });

  it("prints the licences, with Node's, that are also beside it for its archive", () => {
    const text = readFileSync(`${file}.LICENSES.txt`, 'utf8');
    expect(run(newPerson(), ['licenses'])).toEqual({ code: 0, out: text, err: '' });
    expect(text).toContain(`\nNode.js ${nodes['linux-x64'].version} (MIT)\n`);
    expect(text).toContain('- OpenSSL, located at deps/openssl, is licensed as follows');
    expect(text).toMatch(/^ssh2 \S+ \(MIT\)$/m);
    expect(run(newPerson(), ['licenses', '-o', 'json']).out).toBe(readFileSync(`${file}.cdx.json`, 'utf8'));
  });

  it('is a worker, and hands out jobs', variant, async () => {
    const codes = await statusThroughWorker([file], { PATH: join(place, 'bin') });
    expect(codes).toEqual(['one: HOST_UNREACHABLE', 'two: HOST_UNREACHABLE']);
  });

  it('leaves options for Node to Node', () => {
    expect(run(newPerson({ NODE_OPTIONS: '--import /nowhere.mjs' }), ['--version'])).toEqual(itsVersion);
    expect(run(newPerson(), ['--inspect', 'validate'])).toMatchObject({
      code: 64,
      err: expect.stringContaining('fleet validate has no flag --inspect'),
    });
  });

  it('mends what was damaged in its folder', variant, () => {
    const person = newPerson();
    expect(run(person, ['init', '--server', '127.0.0.1', '--k3s-version', 'v1.35.0+k3s1'])).toMatchObject({
      code: 0,
    });
    const [name = ''] = readdirSync(programsOf(person));
    const unpacked = join(programsOf(person), name);
    truncateSync(join(unpacked, 'dist', 'fleet.js'), 10);
    writeFileSync(join(unpacked, 'package.json'), '{}');
    rmSync(join(unpacked, 'playbooks'), { recursive: true });
    expect(run(person, ['--version'])).toEqual(itsVersion);
    expect(run(person, ['up', '--list-steps'])).toMatchObject({ code: 0 });
  });

  it.runIf(process.getuid?.() === 0)('works with a home that cannot be written to', () => {
    const person = newPerson();
    const readOnly = 'mount -t tmpfs -o ro none "$HOME"';
    expect(run(person, ['--version'], readOnly)).toEqual(itsVersion);
    expect(run(person, ['doc', 'service'], readOnly)).toMatchObject({ code: 0 });
    const [name = ''] = readdirSync(join(person.folder, 'tmp'));
    expect(statSync(join(person.folder, 'tmp', name)).mode & 0o777).toBe(0o700);
  });

  it('puts itself into the folder of airgap pull, where it runs', async () => {
    const person = newPerson();
    const version = 'v1.33.4+k3s1';
    await using server = await startReleaseServer({
      artifacts: releasesIn(join(person.folder, 'releases'), [version], 1000),
    });
    const pull = spawn(
      file,
      [
        ...['airgap', 'pull', '--version', version, '--out', 'bundle'],
        ...['--artifact-url', `${server.releasesUrl}/download`, '--install-script', server.installScriptUrl],
      ],
      { cwd: person.folder, env: person.env, stdio: 'ignore' },
    );
    expect(await new Promise((resolve) => pull.on('close', resolve))).toBe(0);
    expect(run(person, ['airgap', 'verify', 'bundle'])).toMatchObject({ code: 0 });
    const path = join(person.folder, 'bundle', 'fleet', basename(file));
    expect(spawnSync(path, ['--version'], { env: person.env, encoding: 'utf8' }).stdout).toBe(itsVersion.out);
  });
});

it('needs no package beyond those of a minimal Debian', async () => {
  const image = await nodeImage('plain');
  const script =
    'fleet --version && fleet init --server 127.0.0.1 --k3s-version v1.35.0+k3s1 > /dev/null && fleet validate';
  const flags = [
    '--rm',
    '--network',
    'none',
    '--volume',
    `${file}:/usr/local/bin/fleet:ro`,
    '--workdir',
    '/srv',
  ];
  const ended = await runCommand('docker', ['run', ...flags, image, 'sh', '-c', script]);
  expect(ended.code, ended.stdout + ended.stderr).toBe(0);
  expect(ended.stdout).toContain(`${about.version}\n`);
});
