import { appendFile, mkdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { overflowingProse } from '../ui/overflow.ts';
import { type Lab, officeKubeconfig, on, startLab, writeKubeconfig } from './lab.ts';
import { onScreen } from './terminal.ts';

/** The life of a cluster with long names, on a terminal of 80 columns. Each test continues the one before. */

const server = 'control-plane-01.rack-12.frankfurt.example.org';
const agent = 'worker-with-accelerators-01.frankfurt.example.org';
const cluster = 'customer-of-the-northern-region-production';

let lab: Lab;
let inventory: string;

beforeAll(async () => {
  lab = await startLab({ servers: 1, agents: 1, vars: { cluster_context: cluster } });
  const short = await readFile(lab.nodes.inventoryPath, 'utf8');
  inventory = path.join(lab.cli.folder, 'inventory.yml');
  await writeFile(inventory, short.replace('server-1:', `${server}:`).replace('agent-1:', `${agent}:`));
  await writeKubeconfig(lab.cli, officeKubeconfig);
});

afterAll(async () => {
  await lab?.stop();
});

/** The screen after a command, with runs of white space as one space. @throws unless it fits */
async function fitting(line: string, answer?: string): Promise<string> {
  const screen = await onScreen(lab.cli, line.split(' '), answer);
  expect.soft(overflowingProse(screen), `fleet ${line}:\n${screen}`).toEqual([]);
  return screen.replace(/\s+/g, ' ');
}

test('without a cluster', async () => {
  expect(await fitting('init --server pi@192.0.2.1 --k3s-version v1.34.1+k3s1 --out new.yml')).toContain(
    'fleet up -i new.yml',
  );
  expect(await fitting('ping')).toMatch(/USER BECOMES.* ok debian root/);
  const status = await fitting('status');
  expect(status).toContain(`k3s is not installed on ${server}, ${agent}: run fleet up.`);
  expect(status).not.toContain('API');
  for (const line of ['validate', 'check', 'plan --diff', 'explain', 'doc']) await fitting(line);
});

test('a healthy cluster', async () => {
  expect(await fitting('up')).toMatch(/current context of kubectl is still office.* is ready/);
  await fitting('snapshot save before-the-upgrade-of-the-northern-region --yes');
  expect((await fitting('snapshot ls')).match(/\/var\/lib\/rancher/g)).toHaveLength(1);
  expect(await fitting('status')).not.toMatch(/INSTALLED|ETCD/);
  for (const line of ['snapshot schedule', 'certs', 'history']) await fitting(line);
  await appendFile(inventory, '    extra_agent_args: --kubelet-arg=no-such-flag=1\n');
  for (const line of ['drift', 'plan --diff']) await fitting(line);
});

test('a broken cluster', async () => {
  expect(await fitting('up')).toContain('rolled back');
  await on(lab, 'server-1', 'systemctl stop k3s');
  await lab.nodes.disconnect(lab.nodes.node('agent-1'));
  expect(await fitting('status')).toContain('unreachable');
  expect(await fitting('up --yes --verbose --timeout 1s')).toMatch(/Stopped: nothing was changed\.$/);
  await mkdir(path.join(lab.cli.folder, 'clusters'));
  await writeFile(path.join(lab.cli.folder, 'clusters', `${cluster}.yml`), await readFile(inventory));
  expect(await fitting('status --all -i clusters --timeout 1s')).toContain(cluster);
  const partial = await fitting(`reset --limit ${server}`, cluster);
  expect(partial).toContain(`! Delete 1 snapshot on ${server}`);
  expect(partial).toMatch(/The other hosts of the cluster \S+ were not reset\.$/);
  await lab.nodes.connect(lab.nodes.node('agent-1'));
  expect(await fitting('reset', cluster)).toMatch(new RegExp(`Cluster ${cluster} is removed\\.$`));
});
