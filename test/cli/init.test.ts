import { once } from 'node:events';
import { chmodSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import { version } from '../../src/core/fleet-version.ts';
import { firstInventory, parseMachine } from '../../src/k3s/inventory/first-inventory.ts';
import { inventorySchema } from '../../src/k3s/inventory/inventory-schema.ts';
import { variant } from '../fleet/variants.ts';
import { emptyFolder, fleet, startFleet } from './run-fleet.ts';

/** Nothing listens there. */
const init = ['init', '--channels-url', 'http://127.0.0.1:9/channels'];

describe('fleet init', () => {
  test('writes an annotated inventory that other users cannot read', () => {
    const cwd = emptyFolder();
    const { code, out, err } = fleet(
      [...init, '--server', 'debian@10.0.0.1', '--agent', '10.0.0.2', '--agent', 'pi@node3.lan:2222'],
      { cwd },
    );
    expect({ code, out }).toEqual({ code: 0, out: '' });
    expect(err).toContain('Wrote inventory.yml for 3 nodes');
    const path = join(cwd, 'inventory.yml');
    expect(statSync(path).mode & 0o777).toBe(0o600);
    const text = readFileSync(path, 'utf8');
    // Editors find the schema wherever the folder is taken, and nothing takes it for an inventory.
    const [, schema = ''] = /^# yaml-language-server: \$schema=(\S+)\n---\n/.exec(text) ?? [];
    expect(JSON.parse(readFileSync(join(cwd, schema), 'utf8'))).toEqual(inventorySchema());
    expect(fleet(['validate', '-i', cwd], { cwd })).toMatchObject({ code: 0 });
    const { k3s_cluster: cluster } = parse(text);
    expect(cluster.children).toEqual({
      server: { hosts: { server1: { ansible_host: '10.0.0.1' } } },
      agent: {
        hosts: {
          agent1: { ansible_host: '10.0.0.2' },
          'node3.lan': { ansible_port: 2222, ansible_user: 'pi' },
        },
      },
    });
    expect(cluster.vars).toMatchObject({ ansible_user: 'debian', k3s_version: 'stable' });
    expect(cluster.vars.token).toMatch(/^[0-9a-f]{64}$/);
  });

  test.each([
    ['stable', 'v1.35.2+k3s1', 'k3s_version is pinned to v1.35.2+k3s1, the current version of stable'],
    ['v1.34', 'v1.34.7+k3s1', 'k3s_version is pinned to v1.34.7+k3s1, the current version of v1.34'],
    ['v1.99', 'v1.99', 'k3s_version is not pinned, because v1.99 could not be resolved'],
  ])('writes the channel %s as %s, and says so', async (channel, written, note) => {
    const data = [
      { id: 'stable', latest: 'v1.35.2+k3s1' },
      { id: 'v1.34', latest: 'v1.34.7+k3s1' },
    ];
    const server = createServer((_request, response) => response.end(JSON.stringify({ data })));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void server.close());
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const cwd = emptyFolder();
    const args = ['init', '--server', '10.0.0.1', '--channels-url', url, '--k3s-version', channel];
    expect(await startFleet(args, cwd).ended).toEqual({ code: 0, err: expect.stringContaining(note) });
    expect(parse(readFileSync(join(cwd, 'inventory.yml'), 'utf8')).k3s_cluster.vars.k3s_version).toBe(
      written,
    );
  });

  test('never makes the same token twice', variant, () => {
    const tokens = [1, 2].map(() => {
      const cwd = emptyFolder();
      fleet([...init, '--server', '10.0.0.1'], { cwd });
      return parse(readFileSync(join(cwd, 'inventory.yml'), 'utf8')).k3s_cluster.vars.token;
    });
    expect(tokens[0]).not.toBe(tokens[1]);
  });

  test('keeps the token out of the file with --token-from-env', () => {
    const cwd = emptyFolder();
    const { err } = fleet([...init, '--server', '10.0.0.1', '--token-from-env'], { cwd });
    expect(err).toContain('Wrote inventory.yml for 1 node.');
    const { token } = parse(readFileSync(join(cwd, 'inventory.yml'), 'utf8')).k3s_cluster.vars;
    expect(token).toBe("{{ lookup('env', 'FLEET_TOKEN') }}");
  });

  test.each([
    ['with --no-token', ['--no-token'], false],
    ['in a git repository', [], true],
  ])('writes a valid inventory without a token %s', (_, flags, hasGit) => {
    const cwd = emptyFolder();
    if (hasGit) mkdirSync(join(cwd, '.git'));
    const { err } = fleet([...init, '--server', '10.0.0.1', '--out', 'clusters/shop.yml', ...flags], { cwd });
    expect(err).toContain('It has no token');
    const { vars } = parse(readFileSync(join(cwd, 'clusters/shop.yml'), 'utf8')).k3s_cluster;
    // Without cluster_context, the name of the cluster follows the file.
    expect(Object.keys(vars)).toEqual(['k3s_version', 'api_endpoint']);
    expect(fleet(['validate', '-i', 'clusters/shop.yml'], { cwd }).code).toBe(0);
  });

  test('writes a token that it is given, also in a git repository, and warns', () => {
    const cwd = emptyFolder();
    mkdirSync(join(cwd, '.git'));
    const { err } = fleet(
      [...init, '--server', '10.0.0.1', '--token', 'correct-horse', '--cluster-name', 'lab'],
      { cwd },
    );
    expect(err).toContain('Do not commit it.');
    const { vars } = parse(readFileSync(join(cwd, 'inventory.yml'), 'utf8')).k3s_cluster;
    expect(vars).toMatchObject({ token: 'correct-horse', cluster_context: 'lab' });
  });

  test('overwrites only with --force', () => {
    const cwd = emptyFolder();
    const path = join(cwd, 'inventory.yml');
    writeFileSync(path, 'mine\n');
    const { code, err } = fleet([...init, '--server', '10.0.0.1'], { cwd });
    expect(code).toBe(64);
    expect(err).toContain('error[FILE_EXISTS] inventory.yml already exists');
    expect(readFileSync(path, 'utf8')).toBe('mine\n');
    chmodSync(path, 0o644);
    expect(fleet([...init, '--server', '10.0.0.1', '--force'], { cwd }).code).toBe(0);
    expect(statSync(path).mode & 0o777).toBe(0o600);
  });

  test.each([
    ['no server and no terminal', []],
    ['--no-token with a token', ['--server', 'a', '--no-token', '--token', 'x']],
    ['two servers', ['--server', 'a', '--server', 'b']],
    ['a machine in both roles', ['--server', 'a', '--agent', 'a']],
    ['what is no machine', ['--server', 'a b@']],
    ['a port that is none', ['--server', 'a:70000']],
  ])('refuses %s with 64, and writes nothing', (_, args) => {
    const cwd = emptyFolder();
    const { code, err } = fleet([...init, ...args], { cwd });
    expect(code).toBe(64);
    expect(err).toMatch(/^error\[[A-Z_]+\] .*\n {2}fix: /);
    expect(() => statSync(join(cwd, 'inventory.yml'))).toThrow();
  });
});

describe('fleet init --ci', () => {
  test.each([
    ['github', '.github/workflows/fleet.yml'],
    ['gitlab', '.gitlab-ci.yml'],
    ['gitea', '.gitea/workflows/fleet.yml'],
  ])('prints the pipeline for %s, and writes the same', (platform, path) => {
    const cwd = emptyFolder();
    const { code, out: text, err } = fleet(['init', '--ci', platform], { cwd });
    expect({ code, err }).toEqual({ code: 0, err: expect.stringContaining(path) });
    expect(fleet(['init', '--ci', platform, '--out', path], { cwd })).toMatchObject({
      code: 0,
      err: expect.stringContaining(`Wrote ${path}.`),
    });
    expect(readFileSync(join(cwd, path), 'utf8')).toBe(text);
    expect(text).toContain(`FLEET_PACKAGE: ./fleet-k3s-${version}.tgz`);
    // Nothing of the templates is left.
    expect(text).not.toMatch(/INCLUDE|PLATFORM|VERSION|#(github|gitea)$/m);
  });

  test('keeps a pipeline that is there', () => {
    const cwd = emptyFolder();
    const path = join(cwd, '.gitlab-ci.yml');
    writeFileSync(path, 'mine\n');
    const { code, err } = fleet(['init', '--ci', 'gitlab', '--out', path], { cwd });
    expect(code).toBe(64);
    expect(err).toContain(`error[FILE_EXISTS] ${path} already exists`);
    expect(readFileSync(path, 'utf8')).toBe('mine\n');
    expect(fleet(['init', '--ci', 'gitlab', '--out', path, '--force'], { cwd }).code).toBe(0);
  });

  test.each([
    [['--ci', 'jenkins'], '--ci'],
    [['--ci', 'github', '--server', '10.0.0.1'], '--server describes an inventory'],
    [['--ci', 'github', '--token-from-env'], '--token-from-env describes an inventory'],
  ])('refuses %j', (args, why) => {
    const { code, err } = fleet(['init', ...args]);
    expect({ code, err }).toEqual({ code: 64, err: expect.stringContaining(why) });
  });
});

describe('a machine', () => {
  test.each([
    ['10.0.0.1', { user: undefined, host: '10.0.0.1', port: undefined }],
    ['debian@node1.lan:2222', { user: 'debian', host: 'node1.lan', port: 2222 }],
    ['fd00::1', { user: undefined, host: 'fd00::1', port: undefined }],
    ['root@[fd00::1]:22', { user: 'root', host: 'fd00::1', port: 22 }],
  ])('%s', (text, machine) => {
    expect(parseMachine(text)).toEqual(machine);
  });

  test.each(['', '@', 'a@b@c', 'a b', '-x', 'a:', 'a:b', '[::1', '$(id)'])('%j is refused', (text) => {
    expect(() => parseMachine(text)).toThrow(/is not a valid SSH destination/);
  });
});

test('every value in a new inventory is read as the same text', () => {
  for (const word of ['yes', '1.33', "it's", 'a: b', '"x"', '{{ x', '# no', '0123']) {
    const text = firstInventory({
      servers: [{ user: word, host: '10.0.0.1', port: undefined }],
      agents: [],
      version: word,
      token: { from: 'text', text: word },
      context: word,
    });
    expect(parse(text).k3s_cluster.vars).toMatchObject({
      ansible_user: word,
      k3s_version: word,
      token: word,
      cluster_context: word,
    });
  }
});
