import { chmodSync, chownSync, mkdirSync, readdirSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import Module from 'node:module';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { describe, expect, inject, test } from 'vitest';
import { type Ended, emptyFolder, fleet } from './run-fleet.ts';

const listHosts: readonly string[] = ['inventory', '-i', 'größer,', '--list'];
const listed: Ended = { code: 0, out: expect.stringContaining('größer'), err: '' };
const hasCompileCache: boolean = 'enableCompileCache' in Module;

function run(env: NodeJS.ProcessEnv, args: readonly string[] = listHosts): Ended {
  return fleet(args, {
    env: { NODE_COMPILE_CACHE: undefined, NODE_DISABLE_COMPILE_CACHE: undefined, ...env },
  });
}

function filesIn(directory: string): readonly string[] {
  return readdirSync(directory, { recursive: true, encoding: 'utf8' });
}

test('a command writes nothing to the temporary directory, and a cache only if Node has one', () => {
  const env = { TMPDIR: emptyFolder(), FLEET_CACHE: emptyFolder() };
  expect(run(env)).toEqual(listed);
  expect(filesIn(env.TMPDIR)).toEqual([]);
  expect(readdirSync(env.FLEET_CACHE)).toEqual(hasCompileCache ? ['compiled'] : []);
});

test('the command and a custom step that imports the library share their modules', () => {
  const cwd = emptyFolder();
  const library = pathToFileURL(join(dirname(inject('fleetCommand')), 'steps.js'));
  mkdirSync(join(cwd, 'steps'));
  writeFileSync(
    join(cwd, 'steps', 'probe.mjs'),
    `import { stepKit } from '${library}';
     export const steps = (kit) => { console.log('same sh:', kit.sh === stepKit.sh); return []; };`,
  );
  expect(fleet(['doc', 'service'], { cwd }).out).toContain('same sh: true');
});

describe.runIf(hasCompileCache)("Node's compile cache", () => {
  test('is filled by the first run, and changes no output', () => {
    const env = { FLEET_CACHE: emptyFolder() };
    expect(run(env)).toEqual(listed);
    const files = filesIn(env.FLEET_CACHE);
    expect(files.length).toBeGreaterThan(10);
    expect(run(env)).toEqual(listed);
    expect(filesIn(env.FLEET_CACHE)).toEqual(files);
  });

  test('is in NODE_COMPILE_CACHE if that is set', () => {
    const env = { FLEET_CACHE: emptyFolder(), NODE_COMPILE_CACHE: emptyFolder() };
    expect(run(env)).toEqual(listed);
    expect(filesIn(env.FLEET_CACHE)).toEqual([]);
    expect(filesIn(env.NODE_COMPILE_CACHE).length).toBeGreaterThan(10);
  });
});

describe('the directory of the compile cache', () => {
  /** Replaces Node's functions, which Node 20 lacks, with ones that print the directory. */
  function withCacheApi(env: NodeJS.ProcessEnv, args?: readonly string[]): Ended {
    const preload = join(emptyFolder(), 'cache-api.cjs');
    writeFileSync(
      preload,
      `Object.assign(require('node:module'), {
         enableCompileCache: (directory) => process.stderr.write(String(directory)),
         getCompileCacheDir: () => process.env.NODE_COMPILE_CACHE,
       });`,
    );
    return run({ ...env, NODE_OPTIONS: `--require ${preload}` }, args);
  }

  test("is created below fleet's cache, for the user alone", () => {
    const cache = join(emptyFolder(), '.cache', 'fleet');
    const directory = join(cache, 'compiled');
    expect(withCacheApi({ FLEET_CACHE: cache })).toEqual({ ...listed, err: directory });
    expect(statSync(directory).mode & 0o777).toBe(0o700);
  });

  test.each<[string, (cache: string) => void]>([
    ['its group may write to it', (cache) => chmodSync(join(cache, 'compiled'), 0o770)],
    ['others may write to its parent', (cache) => chmodSync(cache, 0o1777)],
  ])('is not used if %s', (_, change) => {
    const cache = emptyFolder();
    mkdirSync(join(cache, 'compiled'), 0o700);
    change(cache);
    expect(withCacheApi({ FLEET_CACHE: cache })).toEqual(listed);
  });

  test('is not used if it is a symbolic link', () => {
    const cache = emptyFolder();
    symlinkSync(emptyFolder(), join(cache, 'compiled'));
    expect(withCacheApi({ FLEET_CACHE: cache })).toEqual(listed);
  });

  test.runIf(process.getuid?.() === 0)("is not created in another user's home", () => {
    const home = emptyFolder();
    chownSync(home, 1234, 1234);
    expect(withCacheApi({ FLEET_CACHE: join(home, '.cache', 'fleet') })).toEqual(listed);
    expect(filesIn(home)).toEqual([]);
  });

  test('is no cause of an error if it cannot be created', () => {
    const file = join(emptyFolder(), 'file');
    writeFileSync(file, '');
    expect(withCacheApi({ FLEET_CACHE: file })).toEqual(listed);
  });

  test.each(['NODE_COMPILE_CACHE', 'NODE_DISABLE_COMPILE_CACHE'])('is not created with %s', (name) => {
    const cache = emptyFolder();
    expect(withCacheApi({ FLEET_CACHE: cache, [name]: emptyFolder() })).toEqual(listed);
    expect(filesIn(cache)).toEqual([]);
  });

  test('is not created by a mistyped command', () => {
    const cache = emptyFolder();
    expect(withCacheApi({ FLEET_CACHE: cache }, ['inventroy'])).toMatchObject({ code: 64 });
    expect(filesIn(cache)).toEqual([]);
  });
});
