import { execFileSync } from 'node:child_process';
import { chownSync, mkdirSync, readdirSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, test } from 'vitest';
import { emptyFolder, fleet } from '../../cli/run-fleet.ts';
import { variant, withVariants } from '../../fleet/variants.ts';
import { chosenSince, commit, type Files, gitIn, repository, shop, write } from './repository.ts';

const shops: Files = {
  'README.md': 'Our shops.\n',
  'clusters/group_vars/all.yml': 'api_port: 6443\n',
  'clusters/group_vars/north.yml': 'api_port: 6443\n',
  'clusters/host_vars/two-a.yml': 'node_labels: [rack=1]\n',
  'clusters/waves.yml': 'at_once: 5\n',
  'clusters/one.yml': `${shop('one', 1, '    extra_manifests: [manifests/app.yaml]\n')}north: {children: {server: }}\n`,
  'clusters/two.yml': shop('two', 2, "    token: \"{{ lookup('file', inventory_hostname ~ '.token') }}\"\n"),
  'clusters/three/hosts.yml': shop('three', 3, '    airgap_dir: bundle\n'),
  'clusters/three/group_vars/server.yml': 'api_port: 6443\n',
  'clusters/manifests.d': '',
  'clusters/.gitkeep': '',
  'manifests/app.yaml': 'kind: ConfigMap\n',
  'manifests/other.yaml': 'kind: ConfigMap\n',
  'two-a.token': 'x\n',
  'bundle/k3s': 'x\n',
};
const { 'clusters/manifests.d': _noInventory, ...project } = shops;

describe('--since chooses the clusters that use a changed file:', () => {
  const all = ['one', 'three', 'two'];
  const tables = withVariants<readonly [file: string, clusters: readonly string[]]>(
    [
      ['clusters/one.yml', ['one']],
      ['clusters/three/group_vars/server.yml', ['three']],
      ['clusters/group_vars/all.yml', all],
      ['clusters/host_vars/two-a.yml', ['two']],
      ['manifests/app.yaml', ['one']],
      ['manifests/other.yaml', []],
      ['two-a.token', ['two']],
    ],
    [
      ['clusters/three/hosts.yml', ['three']],
      ['clusters/group_vars/north.yml', ['one']],
      ['clusters/group_vars/unknown.yml', []],
      ['clusters/waves.yml', all],
      ['ansible.cfg', all],
      ['bundle/k3s', ['three']],
      ['README.md', []],
      ['clusters/three/README.md', []],
    ],
  );
  for (const [cases, options] of tables)
    it(`${cases.length} kinds of files`, { ...options, timeout: 600_000 }, () => {
      const cwd = repository(project);
      for (const [file, clusters] of cases) {
        gitIn(cwd, 'reset', '--quiet', '--hard', 'main');
        commit(cwd, { [file]: `${project[file] ?? ''}# changed\n` });
        const { touched, untouched, checked } = chosenSince(cwd);
        expect.soft({ touched, checked: checked.toSorted(), untouched: untouched.toSorted() }, file).toEqual({
          touched: Object.fromEntries(clusters.map((name) => [name, file])),
          checked: clusters,
          untouched: all.filter((name) => !clusters.includes(name)),
        });
      }
    });

  it('a file that was deleted', () => {
    const cwd = repository(project);
    rmSync(join(cwd, 'clusters/group_vars/north.yml'));
    rmSync(join(cwd, 'clusters/three/group_vars'), { recursive: true });
    commit(cwd);
    expect(chosenSince(cwd).checked.toSorted()).toEqual(['one', 'three']);
  });

  it('the playbook that decides which variables count, and variables beside it', variant, () => {
    const files = {
      'inventories/lab.yml': shop('one', 1),
      'site.yml': '- hosts: server\n  tasks: []\n',
      'group_vars/server.yml': 'api_port: 6443\n',
    };
    for (const file of ['site.yml', 'group_vars/server.yml']) {
      const cwd = repository(files);
      rmSync(join(cwd, file));
      expect(chosenSince(cwd, 'main', '-i', 'inventories').touched).toEqual({ lab: file });
    }
  });

  it('any file, if the inventory is a program', variant, () => {
    const cwd = repository({ ...project, 'clusters/four.sh': `#!/bin/sh\ncat data/four.json\n` });
    execFileSync('chmod', ['+x', join(cwd, 'clusters/four.sh')]);
    commit(cwd, { 'data/four.json': '{"server": ["four-a"]}' });
    gitIn(cwd, 'branch', '--force', 'main');
    commit(cwd, { 'data/four.json': '{"server": ["four-b"]}' });
    expect(chosenSince(cwd).touched).toEqual({ four: 'data/four.json' });
  });

  it('the target of a link, and the link', variant, () => {
    const cwd = repository({ 'common/shop.yml': shop('one', 1), 'common/other.yml': shop('one', 1) });
    mkdirSync(join(cwd, 'clusters'));
    symlinkSync('../common/shop.yml', join(cwd, 'clusters/one.yml'));
    commit(cwd);
    gitIn(cwd, 'branch', '--force', 'main');
    commit(cwd, { 'common/shop.yml': shop('one', 11) });
    expect(chosenSince(cwd).touched).toEqual({ one: 'common/shop.yml' });
    gitIn(cwd, 'branch', '--force', 'main');
    rmSync(join(cwd, 'clusters/one.yml'));
    symlinkSync('../common/other.yml', join(cwd, 'clusters/one.yml'));
    expect(chosenSince(cwd).touched).toEqual({ one: 'clusters/one.yml' });
  });
});

test('a value that can be no path is none', variant, () => {
  const cwd = repository(project);
  const vars = `    extra_service_envs: {ODD: "a\\0b/c", LONG: "${'x/'.repeat(3000)}"}\n`;
  commit(cwd, { 'clusters/four.yml': shop('four', 4, vars) });
  gitIn(cwd, 'branch', '--force', 'main');
  commit(cwd, { 'clusters/one.yml': shop('one', 11) });
  expect(chosenSince(cwd).touched).toEqual({ one: 'clusters/one.yml' });
});

test('uncommitted and new files count, and so does an inventory that git ignores', () => {
  const cwd = repository({ ...project, '.gitignore': 'clusters/private.yml\nbundle\n' });
  write(cwd, {
    'clusters/one.yml': shop('one', 11),
    'clusters/new shop – Zürich.yml': shop('new', 4),
    'clusters/private.yml': shop('private', 5),
  });
  expect(chosenSince(cwd, 'HEAD').touched).toEqual({
    one: 'clusters/one.yml',
    'new shop – Zürich': 'clusters/new shop – Zürich.yml',
    private: 'clusters/private.yml',
  });
});

test('what others changed on the main branch meanwhile does not count', () => {
  const cwd = repository(project);
  commit(cwd, { 'clusters/one.yml': shop('one', 11) });
  gitIn(cwd, 'switch', '--quiet', 'main');
  commit(cwd, { 'clusters/two.yml': shop('two', 12) });
  gitIn(cwd, 'switch', '--quiet', 'change');
  expect(chosenSince(cwd).touched).toEqual({ one: 'clusters/one.yml' });
});

test('a new cluster on the machine of an old one is found, whichever is read first', variant, () => {
  for (const name of ['clusters/a-copy.yml', 'clusters/z-copy.yml']) {
    const cwd = repository(project);
    commit(cwd, { [name]: shop('copy', 1) });
    const { code, err } = fleet(['validate', '--all', '-i', 'clusters', '--since', 'main'], { cwd });
    expect({ code, err }).toMatchObject({ code: 64, err: expect.stringContaining('error[MACHINE_TWICE]') });
  }
});

test('inventories may lie in a subfolder of the repository, and fleet may run elsewhere', variant, () => {
  const cwd = repository(
    Object.fromEntries(Object.entries(project).map(([name, text]) => [`infra/größere Läden/${name}`, text])),
  );
  const project2 = join(cwd, 'infra/größere Läden');
  commit(project2, { 'clusters/one.yml': shop('one', 11), 'manifests/other.yaml': 'x: 1\n' });
  expect(chosenSince(project2).touched).toEqual({ one: 'clusters/one.yml' });
  const link = join(emptyFolder(), 'link');
  symlinkSync(project2, link);
  const { touched } = chosenSince(emptyFolder(), 'main', '-i', join(link, 'clusters'));
  expect(Object.keys(touched)).toEqual(['one']);
});

describe('an inventory that is gone', () => {
  it('is reported, and nothing is done to its cluster', () => {
    const cwd = repository(project);
    rmSync(join(cwd, 'clusters/two.yml'));
    rmSync(join(cwd, 'clusters/three'), { recursive: true });
    commit(cwd);
    const { gone, checked } = chosenSince(cwd);
    expect({ gone, checked }).toEqual({
      gone: [{ inventory: 'clusters/three' }, { inventory: 'clusters/two.yml' }],
      checked: [],
    });
    const { code, out } = fleet(['plan', '--all', '-i', 'clusters', '--since', 'main'], { cwd });
    expect({ code, out }).toEqual({
      code: 0,
      out: [
        '1 cluster uses no file that differs from main, and is left out: one',
        'clusters/three is gone: its cluster was left as it is.',
        'clusters/two.yml is gone: its cluster was left as it is.',
        '',
      ].join('\n'),
    });
  });

  it(
    'is no longer gone under a new name, unless it has become the inventory of another cluster',
    variant,
    () => {
      const cwd = repository(project);
      renameSync(join(cwd, 'clusters/one.yml'), join(cwd, 'clusters/Eins.yml'));
      rmSync(join(cwd, 'clusters/two.yml'));
      commit(cwd, { 'clusters/four.yml': (project['clusters/two.yml'] ?? '').replaceAll('two', 'four') });
      const { gone, checked } = chosenSince(cwd);
      expect(gone).toEqual([
        { inventory: 'clusters/one.yml', renamedTo: 'clusters/Eins.yml' },
        { inventory: 'clusters/two.yml' },
      ]);
      expect(checked.toSorted()).toEqual(['Eins', 'four']);
    },
  );

  it('may have been the last one', variant, () => {
    const cwd = repository({
      'clusters/one.yml': shop('one', 1),
      'clusters/waves.yml': 'waves: [{clusters: one}]\n',
    });
    rmSync(join(cwd, 'clusters/one.yml'));
    expect(chosenSince(cwd)).toMatchObject({ gone: [{ inventory: 'clusters/one.yml' }], checked: [] });
    rmSync(join(cwd, 'clusters'), { recursive: true });
    expect(chosenSince(cwd)).toMatchObject({ gone: [{ inventory: 'clusters/one.yml' }], checked: [] });
  });
});

test('files in a submodule are not compared: whoever uses them is chosen', variant, () => {
  const charts = repository({ 'app.yaml': 'kind: ConfigMap\n' });
  const cwd = repository({
    'clusters/one.yml': shop('one', 1, '    extra_manifests: [vendor/charts/app.yaml]\n'),
    'clusters/two.yml': shop('two', 2),
  });
  gitIn(cwd, '-c', 'protocol.file.allow=always', 'submodule', '--quiet', 'add', charts, 'vendor/charts');
  commit(cwd);
  gitIn(cwd, 'branch', '--force', 'main');
  expect(chosenSince(cwd).touched).toEqual({});
  commit(join(cwd, 'vendor/charts'), { 'other.yaml': 'kind: ConfigMap\n' });
  commit(cwd);
  const { touched, err } = chosenSince(cwd);
  expect(touched).toEqual({ one: 'vendor/charts' });
  expect(err).toContain('submodules are not compared, so all of them count as changed: vendor/charts');
});

describe('in a shallow clone', () => {
  const clone = (): string => {
    const origin = repository(project);
    commit(origin, { 'clusters/one.yml': shop('one', 11) });
    gitIn(origin, 'tag', 'v1', 'main');
    const cwd = emptyFolder();
    gitIn(cwd, 'clone', '--quiet', '--depth=1', '--branch=change', `file://${origin}`, '.');
    return cwd;
  };

  const tables = withVariants<readonly [string, string]>(
    [['origin/main', 'origin/main']],
    [
      ['main', 'FETCH_HEAD'],
      ['v1', 'FETCH_HEAD'],
      ['HEAD~1', 'HEAD~1'],
    ],
  );
  for (const [rows, options] of tables)
    it.each(rows)('a missing commit %s comes with the command that the error names', options, (ref, next) => {
      const cwd = clone();
      const args = ['validate', '--all', '-i', 'clusters', '--since', ref];
      const { code, err } = fleet(args, { cwd });
      expect({ code, err }).toMatchObject({ code: 64, err: expect.stringContaining('error[GIT_COMMIT]') });
      const [, command = ''] = /: (git -C .*? fetch .*?)(?:, then use .*)?$/m.exec(err) ?? [];
      execFileSync('sh', ['-c', command], { cwd, stdio: 'pipe' });
      expect(chosenSince(cwd, next).touched).toEqual({ one: 'clusters/one.yml' });
    });
});

describe('without --all', () => {
  const files = { 'inventory.yml': shop('one', 1), 'README.md': '' };

  it('there is nothing to do for an inventory that the change does not touch', () => {
    const cwd = repository(files);
    commit(cwd, { 'README.md': 'One shop.\n' });
    const planned = fleet(['plan', '--since', 'main'], { cwd });
    expect(planned).toEqual({
      code: 0,
      out: '1 cluster uses no file that differs from main, and is left out: k3s_cluster\n',
      err: '',
    });
    const { out } = fleet(['plan', '--since', 'main', '-o', 'json'], { cwd });
    expect(JSON.parse(out)).toMatchObject({ kind: 'clusters-compared', untouched: ['k3s_cluster'] });
  });

  it('a touched inventory is worked on as ever', () => {
    const cwd = repository(files);
    write(cwd, { 'inventory.yml': shop('one', 1, '    api_port: many\n') });
    expect(fleet(['validate', '--since', 'main'], { cwd })).toMatchObject({
      code: 64,
      err: expect.stringContaining('error[VARIABLE_TYPE]'),
    });
  });

  it('a deleted inventory is reported, and a typing error is still one', variant, () => {
    const cwd = repository(files);
    rmSync(join(cwd, 'inventory.yml'));
    for (const named of [[], ['-i', 'inventory.yml']])
      expect(fleet(['plan', '--since', 'main', ...named], { cwd })).toEqual({
        code: 0,
        out: 'No cluster is left to check.\ninventory.yml is gone: its cluster was left as it is.\n',
        err: '',
      });
    const typo = fleet(['plan', '--since', 'main', '-i', 'inventroy.yml'], { cwd });
    expect(typo).toMatchObject({ code: 64, err: expect.stringContaining('INVENTORY_NOT_FOUND') });
  });
});

describe('what prevents a comparison is one error:', () => {
  const codeFor = (cwd: string, ref = 'main', env: NodeJS.ProcessEnv = {}): string | undefined => {
    const { code, out, err } = fleet(['plan', '--since', ref], { cwd, env });
    expect({ code, out }).toEqual({ code: 64, out: '' });
    expect(err.match(/^error\[/gm)).toHaveLength(1);
    expect(err).toMatch(/^ {2}fix: /m);
    return /error\[(\w+)\]/.exec(err)?.[1];
  };
  const files = { 'inventory.yml': shop('one', 1) };

  it('a commit that would be a flag, is empty or does not exist', variant, () => {
    const cwd = repository(files);
    for (const ref of ['--output=x', '-p', '', ' ', 'nowhere', 'main..change', '0'.repeat(40)])
      expect(codeFor(cwd, ref), ref).toBe('GIT_COMMIT');
    expect(readdirSync(cwd).toSorted()).toEqual(['.git', 'inventory.yml']);
  });

  it('no repository', () => {
    const cwd = emptyFolder();
    write(cwd, files);
    expect(codeFor(cwd)).toBe('GIT_NO_REPOSITORY');
  });

  it('no git', () => {
    const cwd = repository(files);
    const programs = emptyFolder();
    for (const name of ['sh', 'unshare', 'mkdir', 'mount'])
      symlinkSync(execFileSync('which', [name], { encoding: 'utf8' }).trim(), join(programs, name));
    expect(codeFor(cwd, 'main', { PATH: programs })).toBe('GIT_MISSING');
  });

  it.runIf(process.getuid?.() === 0)('a repository of another user', () => {
    const cwd = repository(files);
    chownSync(cwd, 12345, 12345);
    const { err } = fleet(['plan', '--since', 'main'], { cwd, env: { GIT_CONFIG_GLOBAL: '/dev/null' } });
    expect(err).toContain('error[GIT_OWNER]');
    expect(err).toContain(`git config --global --add safe.directory ${cwd}`);
  });
});

test('a hook of git, which names the repository by variables, gets the same answer', variant, () => {
  const cwd = repository(project);
  write(cwd, { 'clusters/one.yml': shop('one', 11) });
  gitIn(cwd, 'add', '--all');
  const { out } = fleet(['plan', '--all', '-i', 'clusters', '--since', 'HEAD', '-o', 'json'], {
    cwd,
    env: { GIT_DIR: '.git', GIT_INDEX_FILE: '.git/index', GIT_PREFIX: '' },
  });
  expect(JSON.parse(out.split('\n')[0] ?? '')).toMatchObject({ touched: { one: 'clusters/one.yml' } });
});
