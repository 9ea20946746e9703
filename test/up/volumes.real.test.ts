import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { parse, stringify } from 'yaml';
import { realReleases } from '../fleet/k3s-artifacts.ts';
import { type Lab, on, startLab } from './lab.ts';
import { postgresArchive, postgresManifest, query, RowWriter } from './postgres.ts';

describe.skipIf(realReleases() === undefined)(
  'PostgreSQL on a local-path volume of an agent, under writes',
  () => {
    const storage = '/var/lib/rancher/k3s/storage';
    const patiently = { timeout: 240_000, interval: 500 };
    let lab: Lab;
    let writer: RowWriter;

    const kubectl = (args: string) => on(lab, 'server-1', `k3s kubectl ${args}`);
    const sql = (text: string) => query(lab.nodes.node('server-1'), text);

    beforeAll(async () => {
      const vars = {
        server_config_yaml: 'disable: [traefik, servicelb, metrics-server]',
        cluster_context: 'shop',
      };
      lab = await startLab({ servers: 1, agents: 1, vars });
      const archive = join(lab.nodes.directory, 'postgres.tar');
      await writeFile(archive, await postgresArchive());
      const dest = '/var/lib/rancher/k3s/agent/images/';
      await lab.cli.run(['run', 'all', '--become', '-m', 'copy', '-a', `src=${archive} dest=${dest}`], {
        expect: 0,
      });
      await lab.cli.up();
      await kubectl('label node agent-1 disk=ssd');
      await kubectl(`apply -f - <<'END'${postgresManifest}END`);
      await vi.waitFor(() => sql('create table rows (id uuid primary key)'), patiently);
      writer = new RowWriter(lab.nodes.node('server-1'));
    });

    afterAll(async () => {
      await writer?.stop();
      await lab?.stop();
    });

    async function untilWritten(): Promise<void> {
      const before = writer.acknowledged.length;
      await vi.waitUntil(() => writer.acknowledged.length > before + 20, patiently);
    }

    async function expectCleanStops(stops: number): Promise<void> {
      await untilWritten();
      const acknowledged = [...writer.acknowledged];
      const rows = new Set(sql('select id from rows').split('\n'));
      process.stderr.write(`${acknowledged.length} rows were acknowledged\n`);
      expect(acknowledged.filter((id) => !rows.has(id))).toEqual([]);
      const log = await on(lab, 'agent-1', `cat ${storage}/pvc-*/log`);
      expect(log).not.toMatch(/interrupted|not properly shut down/);
      expect(log.match(/preStop|database system is shut down/g)).toEqual(
        Array(stops).fill(['preStop', 'database system is shut down']).flat(),
      );
    }

    test.each([
      ['a promotion', 'server', 1],
      ['a demotion', 'agent', 2],
    ])('%s ends when the database is back, with all its rows', async (_, role, stops) => {
      const inventory = parse(lab.nodes.inventoryText());
      const { server, agent } = inventory.k3s_cluster.children;
      if (role === 'server') [server.hosts, agent.hosts] = [{ ...server.hosts, ...agent.hosts }, {}];
      await writeFile(lab.nodes.inventoryPath, stringify(inventory));
      await untilWritten();
      await lab.cli.up();
      expect(await kubectl('get statefulset db -o jsonpath={.status.availableReplicas}')).toBe('1');
      expect((await kubectl('get node agent-1')).includes('control-plane')).toBe(role === 'server');
      await expectCleanStops(stops);
    });

    test('stop --pods ends the database cleanly', async () => {
      await untilWritten();
      const { stdout, stderr } = await lab.cli.run(['stop', '--pods', '--yes'], { expect: 0 });
      expect(stdout + stderr).not.toContain('VOLUME_NOT_FLUSHED');
      expect(await on(lab, 'agent-1', 'pgrep postgres || true')).toBe('');
      await lab.cli.run(['start'], { expect: 0 });
      await expectCleanStops(3);
    });

    test('its node stays while no other can run it, and after --delete-volumes it begins anew', async () => {
      const refused = await lab.cli.run(['remove', 'agent-1', '--yes'], { expect: 64 });
      expect(refused.stderr).toContain('VOLUME_NOT_MOVABLE');
      await expectCleanStops(3);
      await kubectl('label node server-1 disk=ssd');
      await lab.cli.run(['remove', 'agent-1', '--delete-volumes', '--confirm', 'shop'], {
        expect: 0,
      });
      await vi.waitFor(() => expect(sql("select to_regclass('rows') is null")).toBe('t'), patiently);
      expect((await kubectl('get pv -o name')).split('\n')).toHaveLength(1);
      await on(lab, 'agent-1', `test ! -e ${storage}`);
    });
  },
);
