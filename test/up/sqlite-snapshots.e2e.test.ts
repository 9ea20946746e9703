import { readdir, readFile, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { generateIdentity, identityToRecipient } from 'age-encryption';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { keepOnlyListedPrograms } from '../fleet/bare-node.ts';
import { doneOnce, variant } from '../fleet/variants.ts';
import { etcdSnapshot } from '../k3s/snapshots/etcd-snapshot.ts';
import { endedAs } from './fleet-cli.ts';
import { afterKilled, shortLease } from './killed-move.ts';
import { clusterNodes, kubectl, type Lab, on, remains, restartServers, startLab } from './lab.ts';
import { onTerminal } from './terminal.ts';

/** Snapshots of one server on SQLite, which k3s does not make itself. The nodes have no tar, nor any other program that the manual does not ask for. */

const env = { FLEET_SNAPSHOT_PASSPHRASE: 'a passphrase of this test' };
const confirmed = ['--yes', '--confirm', 'k3s-ansible'];

describe('one server on SQLite and an agent', () => {
  let lab: Lab;
  let saved: string;
  const data = '/var/lib/rancher/k3s/server';
  // Half a day away, so that no scheduled snapshot comes between those of the tests.
  const cron = `0 ${(new Date().getUTCHours() + 12) % 24} * * *`;

  beforeAll(async () => {
    const vars = {
      cluster_context: 'k3s-ansible',
      // The agent then has the token that opens the snapshots.
      agent_bootstrap_token: false,
      server_config_yaml: `etcd-snapshot-schedule-cron: ${cron}`,
    };
    lab = await startLab({ servers: 1, agents: 1, vars });
    for (const node of lab.nodes.nodes) await on(lab, node, keepOnlyListedPrograms());
    await lab.cli.up();
  });

  afterAll(async () => {
    await lab?.stop();
  });

  const note = async (name: string): Promise<void> => {
    const file = path.join(lab.cli.folder, `${name}.json`);
    const metadata = { name: `note-${name}`, namespace: 'default' };
    await writeFile(file, JSON.stringify({ apiVersion: 'v1', kind: 'ConfigMap', metadata }));
    expect(await kubectl(lab.cli, 'create', '-f', file)).toMatchObject({ code: 0, stderr: '' });
  };
  const notes = async (): Promise<string[]> => {
    const { stdout } = await kubectl(lab.cli, 'get', 'configmaps', '-o', 'name');
    return stdout.split('\n').filter((line) => line.startsWith('configmap/note-'));
  };
  const areWell = async (): Promise<void> => {
    expect(await clusterNodes(lab.cli)).toMatchObject({
      'server-1': { ready: true },
      'agent-1': { ready: true },
    });
  };

  const saveAndFetch = doneOnce(async () => {
    await note('kept');
    const started = 'systemctl show -p ActiveEnterTimestampMonotonic k3s';
    const before = await on(lab, 'server-1', started);
    const done = await lab.cli.run(['snapshot', 'save', 'nightly'], { expect: 0 });
    expect(await on(lab, 'server-1', started)).toBe(before);
    saved = done.stdout.trim().split('\n').at(-1) ?? '';
    expect(saved).toMatch(/^nightly-server-1-\d+\.sqlite\.tar$/);
    const listed = await lab.cli.run(['snapshot', 'ls', '--output', 'json'], { expect: 0 });
    expect(JSON.parse(listed.stdout)).toMatchObject({
      snapshots: [{ name: saved, on: 'server-1', isDamaged: false }],
    });
    await lab.cli.run(['snapshot', 'get', saved, '--to', 'backup', '--no-encrypt'], { env, expect: 0 });
  });

  test('save, ls and get, while k3s runs', saveAndFetch);

  test('the schedule saves snapshots, and keeps as many as the settings say', async () => {
    const shown = await lab.cli.run(['snapshot', 'schedule', '--output', 'json'], { expect: 0 });
    expect(JSON.parse(shown.stdout)).toMatchObject({ servers: [{ cron, keep: 5 }] });
    const old = `${data}/db/snapshots/sqlite-snapshot-server-1-100000000`;
    await on(lab, 'server-1', `for one in 1 2 3 4 5 6; do touch ${old}$one.sqlite.tar; done`);
    await on(
      lab,
      'server-1',
      'systemctl is-active fleet-k3s-snapshot.timer && systemctl start fleet-k3s-snapshot',
    );
    const kept = (await on(lab, 'server-1', `ls ${data}/db/snapshots | grep ^sqlite-`)).split('\n');
    expect(kept).toHaveLength(5);
    expect(kept[0]).toContain('1000000003');
    expect(await remains(lab, lab.nodes.node('server-1'))).toEqual([]);
  });

  test('a damaged database replaces no snapshot, and the encrypted download repairs it', async () => {
    await saveAndFetch();
    const identity = await generateIdentity();
    await writeFile(path.join(lab.cli.folder, 'KEY_FILE'), identity);
    const recipient = await identityToRecipient(identity);
    const got = await lab.cli.run(['snapshot', 'get', saved, '--to', 'sealed', '--recipient', recipient], {
      expect: 0,
    });
    expect(await readdir(path.join(lab.cli.folder, 'sealed'))).toEqual([
      `${saved}.age`,
      `${saved}.token.age`,
    ]);

    const names = (): Promise<string> => on(lab, 'server-1', `ls ${data}/db/snapshots`);
    const before = await names();
    await on(
      lab,
      'server-1',
      `systemctl stop k3s; cd ${data}; rm -f db/state.db-*; dd if=/dev/zero of=db/state.db count=16 conv=notrunc`,
    );
    await on(lab, 'server-1', '! systemctl start fleet-k3s-snapshot');
    const unsaved = await lab.cli.run(['snapshot', 'save'], { expect: 1 });
    expect(unsaved.stdout + unsaved.stderr).toContain('state.db is damaged');
    expect(await names()).toBe(before);

    const printed = /^To restore: fleet (.*)$/m.exec(got.stderr)?.[1]?.split(' ') ?? [];
    await lab.cli.run([...printed, ...confirmed], { inventory: null, expect: 0 });
    expect(await notes()).toEqual(['configmap/note-kept']);
    await on(lab, 'server-1', 'systemctl start fleet-k3s-snapshot');
    const { stdout } = await lab.cli.run(['snapshot', 'ls'], { expect: 0 });
    const [, damaged = ''] = /^(before-restore-\S+) .* DAMAGED$/m.exec(stdout) ?? [];
    const refused = await lab.cli.run(['snapshot', 'restore', damaged, '--check'], { expect: 1 });
    expect(refused.stdout + refused.stderr).toContain('no intact SQLite database');
  });

  test('a killed restore is completed by the next run', async () => {
    await note('later');
    const restore = ['snapshot', 'restore', saved, ...confirmed, '--output', 'json'];
    const running = lab.cli.start(restore);
    await running.until(
      (event) => event.kind === 'task-started' && event.task === 'Restore SQLite from the snapshot',
    );
    running.kill('SIGKILL');
    await running.ended;
    await lab.cli.run(restore, { expect: 0 });
    expect(await notes()).toEqual(['configmap/note-kept']);
    await areWell();
    expect(endedAs((await lab.cli.up()).events, 'changed')).toEqual([]);
    await restartServers(lab);
  });

  test('a restore that was killed after the start of k3s is finished, and keeps the writes since', async () => {
    const restore = ['snapshot', 'restore', saved, ...confirmed];
    const running = lab.cli.start([...restore, '--output', 'json'], { env: shortLease });
    await running.until(
      (event) => event.kind === 'task-started' && event.play === 'Agents join the restored cluster',
    );
    running.kill('SIGKILL');
    await running.ended;
    await note('since');
    expect(await afterKilled(lab.cli, restore)).toMatchObject({ code: 0 });
    expect(await notes()).toEqual(['configmap/note-kept', 'configmap/note-since']);
    await areWell();
    await lab.cli.run(restore, { expect: 0 });
    expect(await notes()).toEqual(['configmap/note-kept']);
  });

  test('a damaged file is refused, and the cluster runs on', variant, async () => {
    await saveAndFetch();
    const file = path.join(lab.cli.folder, 'backup', saved);
    const damaged = path.join(lab.cli.folder, 'damaged.sqlite.tar');
    const bytes = await readFile(file);
    bytes.write('?', 5000);
    await writeFile(damaged, bytes);
    const refused = await lab.cli.run(['snapshot', 'restore', damaged, ...confirmed]);
    expect(refused.code).toBe(1);
    expect(refused.stdout + refused.stderr).toContain('Nothing was changed');
    expect(endedAs((await lab.cli.up()).events, 'changed')).toEqual([]);
  });

  test('empty machines with another token get the old cluster back', variant, async () => {
    await saveAndFetch();
    await lab.cli.run(['reset', ...confirmed], { expect: 0 });
    expect(await on(lab, 'server-1', 'ls /etc/systemd/system /usr/local/lib')).not.toContain('fleet');
    const other = ['-e', 'token=another'];
    await lab.cli.up({ args: other });
    expect(await notes()).toEqual([]);
    const file = path.join(lab.cli.folder, 'backup', saved);
    await lab.cli.run(['snapshot', 'restore', file, ...confirmed, ...other], { env, expect: 0 });
    expect(await notes()).toEqual(['configmap/note-kept']);
    await areWell();
    // The inventory has the token of the snapshot.
    await lab.cli.plan({ expect: 0 });
    await restartServers(lab);
  });

  describe('the only server is lost, and its agent lives', () => {
    let authority: string;

    beforeAll(async () => {
      await lab.nodes.writeInventory({ token: null });
      authority = await on(lab, 'server-1', `cat ${data}/tls/server-ca.crt`);
      await note('lost');
    });

    /** Fetches a new snapshot, and wipes the server. */
    async function fetchAndLose(): Promise<string> {
      const name = (await lab.cli.run(['snapshot', 'save'], { expect: 0 })).stdout.trim();
      await lab.cli.run(['snapshot', 'get', name, '--to', lab.cli.folder, '--no-encrypt'], {
        env,
        expect: 0,
      });
      await on(lab, 'server-1', 'k3s-uninstall.sh 2> /dev/null; rm -rf /etc/rancher /usr/local/lib/fleet');
      return path.join(lab.cli.folder, name);
    }

    async function expectTheOldCluster(): Promise<void> {
      await areWell();
      expect(await kubectl(lab.cli, 'get', 'configmap', 'note-lost')).toMatchObject({ code: 0 });
      expect(await on(lab, 'agent-1', 'cat /var/lib/rancher/k3s/agent/server-ca.crt')).toBe(authority);
      await lab.cli.plan({ expect: 0 });
    }

    test('SQLite: a wrong token installs nothing, and the agent has the right one', async () => {
      const file = await fetchAndLose();
      await rm(`${file}.token.age`);
      const wrong = path.join(lab.cli.folder, 'wrong');
      await writeFile(wrong, 'the-token-of-another-cluster\n');
      const refused = await lab.cli.run(['snapshot', 'restore', file, '--token', wrong, ...confirmed], {
        expect: 1,
      });
      expect(refused.stderr).toContain('made with another token');
      expect(refused.stderr).not.toContain('[secret]');
      await on(lab, 'server-1', '[ ! -e /usr/local/bin/k3s ]');
      // As if the lost machine had had another address.
      await on(
        lab,
        'agent-1',
        `sed -i 's,^K3S_URL=.*,K3S_URL=https://127.0.0.9:6443,' /etc/systemd/system/k3s-agent.service.env`,
      );
      const { code, before, after } = await onTerminal(
        lab.cli,
        ['snapshot', 'restore', file],
        () => 'k3s-ansible',
      );
      expect(code, before + after).toBe(0);
      expect(before).toMatch(/! Reset the cluster to on-demand/);
      await expectTheOldCluster();
      await restartServers(lab);
    });

    test('a server that has etcd refuses a snapshot of SQLite', variant, async () => {
      await lab.nodes.writeInventory({ token: null, server_config_yaml: 'cluster-init: true' });
      await lab.cli.up();
      const file = path.join(lab.cli.folder, 'backup', saved);
      const refused = await lab.cli.run(['snapshot', 'restore', file, ...confirmed], { env });
      expect(refused.stderr).toContain('is a SQLite snapshot, but server-1 uses etcd');
      await areWell();
    });

    test(
      'etcd: a damaged file begins no cluster, also not at a boot, and the sealed token opens the right one',
      variant,
      async () => {
        const file = await fetchAndLose();
        const damaged = path.join(lab.cli.folder, 'damaged');
        await writeFile(damaged, etcdSnapshot('no snapshot'));
        await lab.cli.run(['snapshot', 'restore', damaged, ...confirmed], { expect: 1 });
        const back = await onTerminal(lab.cli, ['snapshot', 'restore', '--back'], () => 'k3s-ansible');
        expect(back.code, back.before + back.after).toBe(0);
        expect(await on(lab, 'server-1', 'systemctl is-enabled k3s; systemctl is-active k3s; true')).toBe(
          'disabled\ninactive',
        );
        await lab.cli.run(['snapshot', 'restore', file, ...confirmed], { env, expect: 0 });
        await expectTheOldCluster();
        // Once more, now that the server has data: the plan names all that the run does.
        await rm(file);
        const again = await onTerminal(
          lab.cli,
          ['snapshot', 'restore', path.basename(file)],
          () => 'k3s-ansible',
        );
        expect(again.code, again.before + again.after).toBe(0);
        await lab.cli.run(['reset', ...confirmed], { expect: 0 });
        await on(lab, 'server-1', '[ ! -e /var/lib/rancher ]');
      },
    );
  });
});
