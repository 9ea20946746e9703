import { readFile, rm } from 'node:fs/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { runsVariants } from '../fleet/tiers.ts';
import { endedAs } from './fleet-cli.ts';
import { clusterNodes, type Lab, officeKubeconfig, on, startLab, writeKubeconfig } from './lab.ts';

/** A cluster whose certificates have expired, as after a year without a restart. */

const tls = '/var/lib/rancher/k3s/server/tls';
const admin = `${tls}/client-admin.crt`;
const servers = ['server-1', 'server-2', 'server-3'];

let lab: Lab;

beforeAll(async () => {
  lab = await startLab({
    servers: 3,
    agents: 0,
    vars: { server_config_yaml: 'disable: [traefik, servicelb, metrics-server, local-storage]\n' },
  });
  await writeKubeconfig(lab.cli, officeKubeconfig);
  await lab.cli.up();
});

afterAll(() => lab?.stop());

/** The kubeconfigs get the expired admin certificate too. */
async function expire(hosts: readonly string[], files: string): Promise<void> {
  const script = await readFile(new URL('expire-certificates.sh', import.meta.url), 'utf8');
  await Promise.all(hosts.map((host) => on(lab, host, `set -- ${files}\n${script}`)));
  const expired = await on(lab, 'server-1', `base64 -w0 ${admin}`);
  const text = await readFile(lab.cli.kubeconfig, 'utf8');
  await writeKubeconfig(lab.cli, text.replace(/(?<=client-certificate-data: ).*/, expired));
}

async function expectRenewed(): Promise<void> {
  await lab.cli.run(['certs'], { expect: 0 });
  expect(Object.keys(await clusterNodes(lab.cli))).toEqual(servers);
  expect(await readFile(lab.cli.kubeconfig, 'utf8')).toContain('office-token');
  for (const host of servers) await on(lab, host, 'cmp /etc/rancher/k3s/k3s.yaml /home/debian/.kube/config');
}

test('up renews all certificates of all etcd members together, whatever --forks says', async () => {
  await expire(servers, `${tls}/*.crt ${tls}/etcd/*.crt`);
  const status = await lab.cli.run(['status', '--wait'], { expect: 1 });
  expect(status.stderr).toContain('certificates of server-3 expired');
  expect(status.stderr).toContain(`${lab.cli.kubeconfig} expired`);
  const plan = await lab.cli.run(['plan'], { expect: 2 });
  expect(plan.stdout).toContain('Renew expired certificates and restart k3s');
  const withChange = await lab.cli.run(['plan', '-e', 'extra_server_args=--debug'], { expect: 1 });
  expect(withChange.stdout + withChange.stderr).toContain('RENEWAL_NEEDED');
  await lab.cli.run(['up', '--yes', '--forks', '1'], { expect: 0 });
  await expectRenewed();
});

test.runIf(runsVariants).each(['restart', 'reboot'])(
  '%s --limit updates the kubeconfigs',
  async (command) => {
    await expire(['server-1'], admin);
    const { stderr } = await lab.cli.run(['certs'], { expect: 1 });
    expect(stderr).toContain(`${lab.cli.kubeconfig} expired`);
    await lab.cli.run([command, '--yes', '--limit', 'server-1'], { expect: 0 });
    await expectRenewed();
  },
);

test.runIf(runsVariants)('a file that k3s does not renew causes no restart', async () => {
  await on(lab, 'server-1', `cp ${admin} ${tls}/client-old.crt`);
  await expire(['server-1'], `${tls}/client-old.crt`);
  await lab.cli.plan({ expect: 0 });
  expect((await lab.cli.run(['certs'], { expect: 1 })).stderr).toContain('do not renew this file');
});

test('start creates no kubeconfig', async () => {
  await rm(lab.cli.kubeconfig);
  await on(lab, 'server-1', 'rm /home/debian/.kube/config');
  const { events } = await lab.cli.run(['start', '--output', 'json'], { expect: 0 });
  expect(endedAs(events, 'changed')).toEqual([]);
});
