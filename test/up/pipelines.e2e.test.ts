// @module-tag variant: further cases of test/gitops/pipelines/flows.test.ts
import { readFile } from 'node:fs/promises';
import { afterAll, beforeAll, expect, inject, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { Secret } from '../../src/core/secrets/secret.ts';
import { encryptVault } from '../ansible/inventory/encrypt-vault.ts';
import type { JobResult } from '../gitops/pipelines/actions-runner.ts';
import { PipelineLab } from '../gitops/pipelines/lab.ts';
import { git } from '../gitops/pipelines/repository.ts';
import { type Lab, on, startLab } from './lab.ts';

/** The pipeline for GitHub as `fleet init --ci` writes it, with its commands run here: two clusters of one node each, in a git repository. */

interface Inventory {
  readonly k3s_cluster: {
    readonly vars: Readonly<Record<string, unknown>>;
    readonly children: { readonly server: { readonly hosts: Readonly<Record<string, unknown>> } };
  };
}

let nodes: Lab;
let lab: PipelineLab;

beforeAll(async () => {
  nodes = await startLab({
    servers: ['east', 'west'],
    user: 'root',
    vars: { ansible_ssh_private_key_file: null, ansible_ssh_common_args: null },
  });
  const { k3s_cluster: all } = parse(await readFile(nodes.nodes.inventoryPath, 'utf8')) as Inventory;
  const { token: _, ...vars } = all.vars;
  const token = encryptVault('q7Vd2mXw9LbT4hRz', new Secret('opens the vault'));
  const files = {
    'clusters/group_vars/all.yml': `${stringify(vars)}token: !vault |\n  ${token.trim().replaceAll('\n', '\n  ')}\n`,
    'clusters/east.yml': stringify({ server: { hosts: { east: all.children.server.hosts.east } } }),
    'clusters/west.yml': stringify({ server: { hosts: { west: all.children.server.hosts.west } } }),
    known_hosts: await readFile(nodes.nodes.knownHostsFile, 'utf8'),
  };
  lab = await PipelineLab.start('github', {
    files,
    sshKey: await readFile(nodes.nodes.key, 'utf8'),
    vaultPassword: 'opens the vault',
    programs: {
      fleet: `#!/bin/sh\nexec '${process.execPath}' '${inject('fleetCommand')}' "$@"\n`,
      // That the package can be installed is tested elsewhere.
      npm: '#!/bin/sh\n',
    },
  });
});

afterAll(async () => {
  await lab?.[Symbol.asyncDispose]();
  await nodes?.stop();
});

const commentText = () => lab.host.comments[0]?.body ?? '';
const site = (node: string) =>
  on(nodes, node, `k3s kubectl get node ${node} -o 'jsonpath={.metadata.labels.site}'`);

function succeeded(result: JobResult | undefined): void {
  if (result?.outcome !== 'success') throw new Error(result?.log ?? 'no job began');
}

/** Asks for another label on a branch of its own. Returns the commit. */
async function wantSite(name: string, value: string): Promise<string> {
  const inventory = parse(await git(lab.repository.clone, 'show', `main:clusters/${name}.yml`));
  const server = { ...inventory.server, vars: { node_labels: { site: value } } };
  return lab.repository.commit(value, { [`clusters/${name}.yml`]: stringify({ server }) });
}

test('a pull request is checked without keys', async () => {
  await lab.repository.commit('typo', {
    'clusters/east.yml': 'server: {hosts: {east: {ansible_port: ssh}}}\n',
  });
  expect(await lab.open('main')).toMatchObject({ job: 'validate', outcome: 'success' });
  expect(await lab.open('typo')).toMatchObject({
    outcome: 'failure',
    log: expect.stringContaining('ansible_port'),
  });
});

test('both clusters are built from a plan that a maintainer has approved', async () => {
  const commit = await git(lab.repository.clone, 'rev-parse', 'main');
  succeeded(await lab.ask(`fleet plan ${commit}`));
  expect(commentText()).toMatch(/east[\s\S]*west/);
  succeeded(await lab.ask(`fleet up ${commit}`));
  expect(await site('east')).toBe('');
});

test('a merge runs the plan of the pull request', async () => {
  succeeded(await lab.ask(`fleet plan ${await wantSite('east', 'north')}`));
  expect(commentText()).toContain('fleet plan of east: 1 to change on 1 host');
  expect(commentText()).toContain('site=north');
  succeeded(await lab.merge('north'));
  expect(await site('east')).toBe('north');
});

test('drift is reported in one night, and not again in the next', async () => {
  succeeded(await lab.night());
  await on(nodes, 'west', 'echo "# by hand" >> /etc/rancher/k3s/config.yaml.d/90-fleet.yaml');
  expect(await lab.night()).toMatchObject({ outcome: 'failure', log: expect.stringMatching(/new \(west\)/) });
  expect(await lab.night()).toMatchObject({ outcome: 'success', log: expect.stringMatching(/known/) });
});

test('a merge runs nothing if its plan is stale, until the new plan is approved', async () => {
  await lab.ask(`fleet plan ${await wantSite('east', 'south')}`);
  await on(nodes, 'east', 'k3s kubectl label --overwrite node east site=nowhere');
  expect(await lab.merge('south')).toMatchObject({ outcome: 'failure' });
  expect(await site('east')).toBe('nowhere');
  const [, command = ''] = /`(fleet up .*?)`/.exec(commentText()) ?? [];
  succeeded(await lab.ask(command));
  expect(await site('east')).toBe('south');
});
