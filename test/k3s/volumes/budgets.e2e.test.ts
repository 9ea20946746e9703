// @module-tag variant: further cases of test/k3s/volumes/moves.e2e.test.ts
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { describe, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { type ControlPlane, controlPlaneNeeds } from '../../fleet/control-plane.ts';
import { realReleases } from '../../fleet/k3s-artifacts.ts';
import { type Lab, on } from '../../up/lab.ts';
import { slowly } from '../workloads/kubernetes/apps.ts';
import { pods, useVolumeCluster } from './volume-cluster.ts';

describe.skipIf(controlPlaneNeeds() !== undefined || realReleases() !== undefined)(
  'a single database pod',
  () => {
    let lab: Lab;
    let api: ControlPlane;
    const { directoryOf, nodeOf, provision, deploy, expectReadyOn } = useVolumeCluster(
      { workload_timeout: 8, drain_timeout: 3 },
      (started) => ({ lab, api } = started),
    );

    /** An inventory without agent-1, or with it among the servers. */
    async function moved(isServer: boolean): Promise<string> {
      const inventory = parse(lab.nodes.inventoryText());
      const { server, agent } = inventory.k3s_cluster.children;
      if (isServer) server.hosts['agent-1'] = agent.hosts['agent-1'];
      delete agent.hosts['agent-1'];
      const file = path.join(lab.nodes.directory, `moved-${isServer}.yml`);
      await writeFile(file, stringify(inventory));
      return file;
    }

    test('whose operator has a budget keeps its node in the cluster, and moves with drain=false', async () => {
      await provision('data');
      await deploy(['data']);
      const budgets = '/apis/policy/v1/namespaces/default/poddisruptionbudgets';
      const owner = { apiVersion: 'postgresql.cnpg.io/v1', kind: 'Cluster', name: 'db', uid: 'db' };
      await api.send('POST', budgets, {
        metadata: { name: 'db-primary', ownerReferences: [owner] },
        spec: { minAvailable: 1, selector: { matchLabels: { app: 'db' } } },
      });
      await expect
        .poll(async () => (await api.send('GET', `${budgets}/db-primary`)).status.currentHealthy, slowly)
        .toBe(1);
      const { metadata } = await api.send('GET', `${pods}/db-0`);
      for (const [args, inventory] of [
        [['remove', 'agent-1', '--yes'], undefined],
        [['remove', 'agent-1', '--yes', '--gone'], await moved(false)],
        [['up', '--prune', '--check'], await moved(false)],
        [['up', '--prune', '--yes'], await moved(false)],
        [['up', '--yes'], await moved(true)],
      ] as const) {
        const { stdout, stderr } = await lab.cli.run([...args], { inventory, expect: 1 });
        expect((stdout + stderr).replace(/\s+/g, ' '), args.join(' ')).toMatch(
          /default\/db-primary blocks the drain of agent-1: .* never allows .*-e drain=false/,
        );
      }
      await on(lab, 'server-1', 'test ! -e /var/lib/rancher/k3s/server/db/etcd/member');
      expect((await api.send('GET', '/api/v1/nodes/agent-1')).spec.unschedulable).toBeUndefined();
      expect((await api.send('GET', `${pods}/db-0`)).metadata.uid).toBe(metadata.uid);

      await lab.cli.run(['remove', 'agent-1', '--yes', '-e', 'drain=false'], { expect: 0 });
      expect(await nodeOf('data')).toBe('agent-2');
      expect(await on(lab, 'agent-2', `cat ${directoryOf('data')}/table`)).toBe('rows');
      await expectReadyOn('agent-2');
    });
  },
);
