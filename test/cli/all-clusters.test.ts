import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { emptyFolder, fleet } from './run-fleet.ts';

const names = ['one', 'two', 'other', 'four', 'six'];

/** A cluster whose only server is a port of this machine that nobody listens on. */
const shop = (name: string, vars = '', port = names.indexOf(name) + 1): string => `server:
  hosts:
    ${name}-a: {ansible_host: 127.0.0.1, ansible_port: ${port}}
  vars:
    cluster_labels: {site: north}
${vars}`;

function folderWith(files: Readonly<Record<string, string>>): string {
  const cwd = emptyFolder();
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(cwd, name)), { recursive: true });
    writeFileSync(join(cwd, name), text);
  }
  return cwd;
}

const noDownloads = 'artifact_url: https://releases.invalid\nk3s_install_url: https://releases.invalid\n';

const shops = {
  'clusters/group_vars/all.yml': `k3s_version: v1.33.4+k3s1\n${noDownloads}`,
  'clusters/shop-2/group_vars/all.yml': noDownloads,
  'clusters/shop-1.yml': shop('one'),
  'clusters/shop-2/hosts.yml': shop('two'),
  'clusters/shop-2/group_vars/server.yml': 'k3s_version: v1.33.4+k3s1\ncluster_labels: {site: south}\n',
  'clusters/README.md': 'Our shops.\n',
  'clusters/waves.yml': 'at_once: 1\n',
};

interface Row {
  readonly name: string;
  readonly state: string;
  readonly labels: object;
  readonly fault?: { readonly code: string; readonly where?: object };
}

/** The clusters of a document of `--output json`. */
function rowsOf(out: string): readonly Row[] {
  return (JSON.parse(out) as { clusters: readonly Row[] }).clusters;
}

describe('--all', () => {
  it('takes each file and each folder as a cluster, with the variables that belong to it', () => {
    const cwd = folderWith({
      ...shops,
      'clusters/both.yml': `east: {children: {east_server: {hosts: {e: }}}, vars: {server_group: east_server, agent_group: none}}
west: {children: {west_server: {hosts: {w: }}}, vars: {server_group: west_server, agent_group: none}}
`,
    });
    const { code, out, err } = fleet(['validate', '--all', '-i', 'clusters/', '-o', 'json'], { cwd });
    expect({ code, err }).toEqual({ code: 0, err: '' });
    expect(rowsOf(out).map(({ name, state, labels }) => [name, state, labels])).toEqual([
      ['east', 'well', {}],
      ['west', 'well', {}],
      ['shop-1', 'well', { site: 'north' }],
      ['shop-2', 'well', { site: 'south' }],
    ]);
  });

  it('with --quiet prints nothing for a check that passes, and the report for one that fails', () => {
    const quiet = (command: string) =>
      fleet([command, '--all', '-q', '-i', 'clusters'], { cwd: folderWith(shops) });
    expect(quiet('validate')).toEqual({ code: 0, out: '', err: '' });
    expect(quiet('status')).toEqual({
      code: 1,
      out: expect.stringContaining('shop-2'),
      err: expect.stringContaining('2 of 2 clusters failed'),
    });
  });

  it('refuses two clusters of one name, and says where they are', () => {
    const cwd = folderWith({ ...shops, 'clusters/shop-2.yml': shop('other') });
    const { code, err } = fleet(['status', '--all', '-i', 'clusters'], { cwd });
    expect(code).toBe(64);
    expect(err).toMatch(/CLUSTER_TWICE.*"shop-2": in clusters\/shop-2 and in clusters\/shop-2.yml/);
  });

  it('is unknown to commands that destroy', () => {
    const { code, err } = fleet(['reset', '--all'], {});
    expect({ code, err }).toMatchObject({ code: 64, err: expect.stringContaining('no flag --all') });
  });
});

describe('a broken inventory among others', () => {
  const broken = {
    ...shops,
    'clusters/shop-3.yml': 'server: [\n',
    'clusters/shop-4.yml': shop('four', '    api_port: many\n'),
  };

  it('stops a command that changes clusters before the first, with all errors', () => {
    const { code, out, err } = fleet(['up', '--all', '--yes', '-i', 'clusters'], {
      cwd: folderWith(broken),
    });
    expect({ code, out }).toEqual({ code: 64, out: '' });
    expect(err).toMatch(/at: clusters\/shop-3.yml:\d+:\d+/);
    expect(err).toMatch(/"api_port" must be.*\n {2}at: clusters\/shop-4.yml:6:5/);
    expect(err).not.toContain('UNREACHABLE');
  });

  it('tells no secret of its own', () => {
    const vars = '    ansible_password: tulip-harbour-49\n    api_port: tulip-harbour-49\n';
    const { err } = fleet(['up', '--all', '--yes', '-i', 'clusters'], {
      cwd: folderWith({ ...shops, 'clusters/shop-4.yml': shop('four', vars) }),
    });
    expect(err).toContain('"api_port" must be');
    expect(err).not.toContain('tulip');
  });

  it('does not matter if another cluster is named', () => {
    const args = ['up', '--all', '--yes', '-i', 'clusters', '--cluster', 'shop-1'];
    const { code, err } = fleet(args, { cwd: folderWith(broken) });
    expect({ code, err }).toMatchObject({ code: 1, err: expect.stringContaining('HOST_UNREACHABLE') });
  });

  it('is one failed line of the status', () => {
    const { code, out } = fleet(['status', '--all', '-i', 'clusters', '-o', 'json'], {
      cwd: folderWith(broken),
    });
    expect(code).toBe(1);
    expect(rowsOf(out).map(({ name, state, fault }) => [name, state, fault?.code])).toEqual([
      ['shop-1', 'failed', 'HOST_UNREACHABLE'],
      ['shop-2', 'failed', 'HOST_UNREACHABLE'],
      ['shop-3', 'failed', 'YAML_SYNTAX'],
      ['shop-4', 'failed', 'VARIABLE_TYPE'],
    ]);
  });
});

describe('a rollout whose first cluster fails', () => {
  it('stops with an exit code of its own, and names the cluster in each event', () => {
    const { code, out } = fleet(['up', '--all', '--yes', '-i', 'clusters', '-o', 'json'], {
      cwd: folderWith(shops),
    });
    expect(code).toBe(3);
    const events = out
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line) as { readonly kind: string; readonly cluster?: string });
    expect(new Set(events.flatMap(({ cluster }) => cluster ?? []))).toEqual(new Set(['shop-1']));
    expect(events).toContainEqual(
      expect.objectContaining({ kind: 'cluster-finished', cluster: 'shop-1', state: 'failed' }),
    );
    expect(events.find(({ kind }) => kind === 'run-started')?.cluster).toBe('shop-1');
  });

  it('goes on without a rule, and then only tells that some failed', () => {
    const { 'clusters/waves.yml': _, ...files } = shops;
    const { code, err } = fleet(['up', '--all', '--yes', '-i', 'clusters'], { cwd: folderWith(files) });
    expect(code).toBe(1);
    expect(err).toMatch(/shop-1[\s\S]*HOST_UNREACHABLE/);
    expect(err).toMatch(/shop-2[\s\S]*HOST_UNREACHABLE/);
  });
});

it('refuses a copied inventory in which the address was forgotten', () => {
  const cwd = folderWith({ ...shops, 'clusters/shop-3.yml': shop('six', '', 1) });
  for (const command of [['validate'], ['up', '--yes']]) {
    const { code, err } = fleet([...command, '--all', '-i', 'clusters'], { cwd });
    expect(code).toBe(64);
    expect(err).toMatch(/MACHINE_TWICE\] six-a of shop-3 is the same machine as one-a of shop-1/);
  }
});

it('accepts the same address at another site, behind another jump host', () => {
  const vars = '    ansible_ssh_common_args: -J site-3.invalid\n';
  const cwd = folderWith({ ...shops, 'clusters/shop-3.yml': shop('six', vars, 1) });
  const { code, err } = fleet(['validate', '--all', '-i', 'clusters'], { cwd });
  expect([code, err]).toEqual([0, expect.stringMatching(/^Checked 3 clusters \(3 ok, /)]);
});

it('a wrong path, or no inventory at all, is an error of the command line', () => {
  const cwd = emptyFolder();
  const codes = [['-i', 'shops'], []].map((args) => {
    const { code, err } = fleet(['status', '--all', ...args], { cwd });
    return [code, /error\[(\w+)\]/.exec(err)?.[1]];
  });
  expect(codes).toEqual([
    [64, 'INVENTORY_NOT_FOUND'],
    [64, 'INVENTORY_MISSING'],
  ]);
});
