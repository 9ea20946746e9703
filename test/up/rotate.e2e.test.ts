import { copyFile, readFile, rm } from 'node:fs/promises';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { doneOnce, variant, withVariants } from '../fleet/variants.ts';
import { ArgvWatch } from './argv-watch.ts';
import { endedAs } from './fleet-cli.ts';
import {
  clusterNodes,
  kubectl,
  type Lab,
  notedToken,
  officeKubeconfig,
  on,
  restartServers,
  startLab,
  writeKubeconfig,
} from './lab.ts';

/** Replaces the token, encryption keys and certificates on every node while the cluster stays up, and renews expired certificates. */

const oldToken = 'the-old-token-of-this-cluster';
const data = '/var/lib/rancher/k3s';

describe('three servers and an agent', () => {
  let lab: Lab;
  let firstIdentity: string;

  beforeAll(async () => {
    lab = await startLab({
      servers: 3,
      agents: 1,
      vars: { token: oldToken, server_config_yaml: 'secrets-encryption: true\n' },
    });
    await writeKubeconfig(lab.cli, officeKubeconfig.replace('current-context: office\n', ''));
    await lab.cli.up();
    firstIdentity = await identityOf('server-1');
  });

  afterAll(async () => {
    await lab?.stop();
  });

  const identityOf = (server: string): Promise<string> =>
    on(lab, server, `cd ${data}/server && sha256sum token tls/server-ca.crt cred/passwd`);

  /** The HTTP status that a joining server gets from k3s with this token. */
  const answerTo = (server: string, password: string): Promise<string> =>
    on(
      lab,
      server,
      `printf 'user = "server:%s"' '${password}' |
       curl -sk -o /dev/null -w '%{http_code}' -K - https://127.0.0.1:6443/v1-k3s/server-bootstrap`,
    );

  /** Expects all nodes to be Ready, and the three servers to have a vote in etcd. */
  const expectAllWell = async (): Promise<void> => {
    const nodes = await clusterNodes(lab.cli);
    expect(Object.values(nodes).map(({ ready, voter }) => [ready, voter])).toEqual([
      [true, undefined],
      [true, true],
      [true, true],
      [true, true],
    ]);
  };

  test('certs lists the certificates of every node, with the remaining days', async () => {
    const { stdout } = await lab.cli.run(['certs', '--output', 'json'], { expect: 0 });
    const { nodes } = JSON.parse(stdout) as {
      nodes: { host: string; certificates: { days: number }[]; authorities: { days: number }[] }[];
    };
    expect(nodes.map(({ host }) => host)).toEqual(['server-1', 'server-2', 'server-3', 'agent-1']);
    expect(nodes[0]?.certificates[0]?.days).toBeGreaterThan(350);
    expect(nodes[0]?.authorities[0]?.days).toBeGreaterThan(3000);
  });

  test('certs warns of certificates that expire soon', async () => {
    await on(
      lab,
      'server-2',
      `openssl req -x509 -newkey rsa:2048 -nodes -keyout /dev/null -subj /CN=soon -days 20 -out ${data}/server/tls/soon.crt 2> /dev/null`,
    );
    const { stderr } = await lab.cli.run(['certs'], { expect: 0 });
    expect(stderr).toContain('certificates of server-2 expire in 19 days');
    await on(lab, 'server-2', `rm ${data}/server/tls/soon.crt`);
  });

  test('rotate certs: every server gets new certificates, and kubectl keeps working', async () => {
    const certificate = (server: string): Promise<string> =>
      on(lab, server, `sha256sum < ${data}/server/tls/client-admin.crt`);
    const before = await certificate('server-1');
    const kubeconfig = await readFile(lab.cli.kubeconfig, 'utf8');
    await lab.cli.run(['rotate', 'certs', '--yes', '--output', 'json'], { expect: 0 });
    expect(await certificate('server-1')).not.toBe(before);
    expect(await readFile(lab.cli.kubeconfig, 'utf8')).not.toBe(kubeconfig);
    expect(Object.values(await clusterNodes(lab.cli)).every(({ ready }) => ready)).toBe(true);
    await lab.cli.plan({ expect: 0 });
    await restartServers(lab);
  });

  const rotateToken = doneOnce(async () => {
    const watch = await ArgvWatch.start(lab, lab.nodes.node('server-2'));
    const rotate = ['rotate', 'token', '--yes', '--output', 'json'];
    const running = lab.cli.start(rotate);
    await running.until((event) => event.kind === 'task-started' && event.task === 'Restart k3s');
    running.kill('SIGKILL');
    await running.ended;
    // As k3s does when it loses the leader of etcd. With the old token it could not start again.
    for (const server of ['server-2', 'server-3']) await on(lab, server, 'systemctl kill --signal=KILL k3s');
    await lab.cli.run(['start'], { expect: 0 });
    const made = await on(lab, 'server-1', `cat ${data}/server/token`);

    const again = await lab.cli.run(rotate, { expect: 0 });
    const observed = await watch.stop();
    expect(endedAs(again.events, 'changed')).not.toContain('server-1: k3s gets a new token');
    const fresh = made.split(':').at(-1) ?? '';
    expect(fresh).toMatch(/^[0-9a-f]{32}$/);
    expect(await on(lab, 'server-1', `cat ${data}/server/token`)).toBe(made);

    for (const server of ['server-1', 'server-2', 'server-3']) {
      expect([await answerTo(server, fresh), await answerTo(server, oldToken)]).toEqual(['200', '401']);
    }
    expect(await on(lab, 'agent-1', 'cat /etc/systemd/system/k3s-agent.service.env')).not.toContain(fresh);
    expect(Object.values(await clusterNodes(lab.cli)).every(({ ready }) => ready)).toBe(true);
    expect(observed.filter((line) => line.includes(fresh) || line.includes(oldToken))).toEqual([]);
    expect(observed.length).toBeGreaterThan(3);
    expect(again.stdout + again.stderr + (await lab.cli.journals()).join('')).not.toContain(fresh);

    // The old token is kept for older snapshots, readable only by root.
    const kept = await on(
      lab,
      'server-1',
      `stat -c '%a %U' ${data}/server/fleet-old-tokens; cat ${data}/server/fleet-old-tokens/*`,
    );
    expect(kept).toMatch(new RegExp(`^700 root\\nK10[0-9a-f]{64}::server:${oldToken}$`));

    // `up` is refused until the inventory has the new token, and then has nothing to do.
    const refused = await lab.cli.run(['up', '--yes']);
    expect(refused.code).toBe(1);
    expect(refused.stdout + refused.stderr).toContain('fleet rotate token');
    const noted = await notedToken(lab);
    expect(noted).toBe(fresh);
    await lab.nodes.writeInventory({ token: noted, server_config_yaml: 'secrets-encryption: true\n' });
    await lab.cli.plan({ expect: 0 });
    await restartServers(lab);
  });

  test(
    'rotate token: killed, while the other servers end by themselves, and run again; no token in any command line',
    rotateToken,
  );

  test('rotate encryption-keys: a new key, and all servers are restarted', async () => {
    const key = async (): Promise<string> =>
      (await on(lab, 'server-1', 'k3s secrets-encrypt status | grep -F "*"')).trim();
    const before = await key();
    const done = await lab.cli.run(['rotate', 'encryption-keys', '--yes', '--output', 'json'], { expect: 0 });
    expect(await key()).not.toBe(before);
    expect(endedAs(done.events, 'changed')).toEqual(
      expect.arrayContaining(['server-1', 'server-2', 'server-3'].map((name) => `${name}: Restart k3s`)),
    );
    expect((await kubectl(lab.cli, 'get', 'nodes')).code).toBe(0);
    await restartServers(lab);
  });

  const rotateCa = doneOnce(async () => {
    const before = path.join(lab.cli.folder, 'before.kubeconfig');
    await copyFile(lab.cli.kubeconfig, before);
    const tokenOf = (server: string): Promise<string> => on(lab, server, `cat ${data}/server/token`);
    const [hash, credentials] = (await tokenOf('server-1')).split('::');
    const rotate = ['rotate', 'ca', '--yes', '--output', 'json'];
    const running = lab.cli.start(rotate);
    await running.until((event) => event.kind === 'task-started' && event.task === 'Restart k3s');
    running.kill('SIGKILL');
    await running.ended;
    // As k3s does when it loses the leader of etcd. With the old token it could not start again.
    for (const server of ['server-2', 'server-3']) {
      await on(lab, server, 'systemctl kill --signal=KILL k3s');
      await lab.cli.run(['start'], { expect: 0 });
      await on(lab, server, "timeout 120 sh -c 'until systemctl is-active --quiet k3s; do sleep 1; done'");
    }
    // The tokens of the servers now contain different CA hashes, which must not be taken for two clusters.
    const between = await lab.cli.run(['up', '--yes']);
    expect(between.code).toBe(1);
    expect(between.stdout + between.stderr).toContain('fleet rotate ca');

    const again = await lab.cli.run(rotate, { expect: 0 });
    expect(endedAs(again.events, 'changed')).not.toContain('server-1: Load them into the datastore');
    const root = await on(
      lab,
      'server-1',
      `awk '/BEGIN/{n++} n==2' ${data}/server/tls/server-ca.crt | openssl x509 -outform DER | sha256sum | cut -d ' ' -f 1`,
    );
    expect(`K10${root}`).not.toBe(hash);
    for (const server of ['server-1', 'server-2', 'server-3']) {
      expect(await tokenOf(server)).toBe(`K10${root}::${credentials}`);
      expect(await on(lab, server, `ls -d ${data}/server/fleet-ca-rotation 2> /dev/null || echo gone`)).toBe(
        'gone',
      );
    }
    expect(await on(lab, 'agent-1', 'cat /etc/systemd/system/k3s-agent.service.env')).toContain(
      `K10${root}::`,
    );
    await expectAllWell();
    expect(await readFile(lab.cli.kubeconfig, 'utf8')).not.toBe(await readFile(before, 'utf8'));
    expect((await kubectl(lab.cli, '--kubeconfig', before, 'get', 'nodes')).code).toBe(0);
    await lab.cli.plan({ expect: 0 });
    await restartServers(lab);
  });

  test(
    'rotate ca: killed and run again; clients that trust the old authorities trust the new ones',
    rotateCa,
  );

  test(
    'a snapshot from before these rotations is restored: all servers get its token and authorities',
    variant,
    async () => {
      await rotateToken();
      await rotateCa();
      const { stdout } = await lab.cli.run(['snapshot', 'ls', '--output', 'json'], { expect: 0 });
      const { snapshots } = JSON.parse(stdout) as { snapshots: { name: string }[] };
      const name = snapshots.find((one) => one.name.startsWith('before-token-rotation'))?.name ?? '';
      expect(await identityOf('server-2')).not.toBe(firstIdentity);
      await lab.cli.run(['snapshot', 'restore', name, '--yes', '--confirm', 'k3s-ansible'], { expect: 0 });
      for (const { name: server } of lab.nodes.servers) expect(await identityOf(server)).toBe(firstIdentity);
      expect(await answerTo('server-3', oldToken)).toBe('200');
      expect(await notedToken(lab)).toBe(oldToken);
      await expectAllWell();
      await lab.nodes.writeInventory();
      await lab.cli.plan({ expect: 0 });
      await restartServers(lab);
    },
  );

  describe('after a year without a restart', () => {
    const tls = `${data}/server/tls`;
    const admin = `${tls}/client-admin.crt`;
    const servers = ['server-1', 'server-2', 'server-3'];

    /** The kubeconfigs get the expired admin certificate too. */
    async function expire(hosts: readonly string[], files: string, days = -1): Promise<void> {
      const script = await readFile(new URL('expire-certificates.sh', import.meta.url), 'utf8');
      await Promise.all(hosts.map((host) => on(lab, host, `days=${days}; set -- ${files}\n${script}`)));
      const expired = await on(lab, 'server-1', `base64 -w0 ${admin}`);
      const text = await readFile(lab.cli.kubeconfig, 'utf8');
      await writeKubeconfig(lab.cli, text.replace(/(?<=client-certificate-data: ).*/, expired));
    }

    async function expectRenewed(): Promise<void> {
      await lab.cli.run(['certs'], { expect: 0 });
      expect(Object.keys(await clusterNodes(lab.cli))).toEqual(['agent-1', ...servers]);
      expect(await readFile(lab.cli.kubeconfig, 'utf8')).toContain('office-token');
      for (const host of servers)
        await on(lab, host, 'cmp /etc/rancher/k3s/k3s.yaml /home/debian/.kube/config');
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

    test('up renews a certificate that expires in a week', async () => {
      await expire(['server-1'], admin, 7);
      expect((await lab.cli.run(['status'], { expect: 1 })).stderr).toContain('error[CERTIFICATE_ENDS]');
      const before = await readFile(lab.cli.kubeconfig, 'utf8');
      const { stdout } = await lab.cli.run(['plan'], { expect: 2 });
      expect(stdout).toContain('Renew certificates and restart k3s');
      await lab.cli.up();
      expect(await readFile(lab.cli.kubeconfig, 'utf8')).not.toBe(before);
      await expectRenewed();
      await lab.cli.plan({ expect: 0 });
    });

    for (const [commands, options] of withVariants(['reboot'], ['restart']))
      test.each(commands)('%s --limit updates the kubeconfigs', options, async (command) => {
        await expire(['server-1'], admin);
        const { stderr } = await lab.cli.run(['certs'], { expect: 1 });
        expect(stderr).toContain(`${lab.cli.kubeconfig} expired`);
        await lab.cli.run([command, '--yes', '--limit', 'server-1'], { expect: 0 });
        await expectRenewed();
      });

    test('a file that k3s does not renew causes no restart', variant, async () => {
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
  });
});
