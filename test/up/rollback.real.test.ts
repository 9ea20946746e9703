import { expect, test } from 'vitest';
import { k3sArtifacts, realReleases, testedReleases } from '../fleet/k3s-artifacts.ts';
import { clusterNodes, on, startLab } from './lab.ts';
import { deployWebService } from './web-service.ts';

const { first: old, minor: next } = testedReleases;

test.skipIf(realReleases() === undefined).each([1, 3])(
  'a minor upgrade of %i servers is rolled back, and made again',
  async (servers) => {
    const { directory } = await k3sArtifacts([old, next]);
    const config =
      'disable: [traefik, servicelb, metrics-server, local-storage]\netcd-snapshot-compress: true';
    await using lab = await startLab({
      servers,
      agents: 1,
      vars: { k3s_version: old, airgap_dir: directory, server_config_yaml: config },
    });
    const kubectl = (args: string) => on(lab, 'server-1', `k3s kubectl ${args}`);
    const versions = async () => Object.values(await clusterNodes(lab.cli)).map(({ version }) => version);
    const unpacked = () => on(lab, 'server-1', 'cd /var/lib/rancher/k3s/data; readlink current cni/bridge');
    const args = ['--limit', 'server'];
    await lab.cli.up({ args });
    await deployWebService(lab.nodes, 5, 'preferred', lab.nodes.servers);
    const programs = await unpacked();

    await lab.nodes.writeInventory({ k3s_version: next });
    await lab.cli.up({ args });
    await lab.cli.up();
    const image = await kubectl('get deployment web -o jsonpath={..image}');
    await kubectl('delete deployment/web service/web');
    const container = {
      name: 'later',
      image,
      command: ['sh', '-c', 'trap "sleep 2; touch /host/terminated; exit" TERM; sleep 9999 & wait'],
      volumeMounts: [{ name: 'host', mountPath: '/host' }],
    };
    const spec = {
      nodeName: 'agent-1',
      containers: [container],
      volumes: [{ name: 'host', hostPath: { path: '/srv' } }],
    };
    await kubectl(`run later --image ${image} --overrides '${JSON.stringify({ spec })}'`);
    await kubectl('wait pod/later --for condition=Ready --timeout 120s');

    await lab.nodes.writeInventory();
    const { stderr } = await lab.cli.run(['rollback', '--yes', '--confirm', 'k3s-ansible'], { expect: 0 });
    expect(stderr).toContain('joined since the snapshot: agent-1');
    for (const { address } of lab.nodes.nodes)
      expect(await on(lab, 'server-1', `curl -sf -m 5 http://${address}:30080/index.html`)).toBe('hello');
    expect(await kubectl('get pod later --ignore-not-found')).toBe('');
    expect(await on(lab, 'agent-1', 'ls /srv')).toContain('terminated');
    expect([await versions(), await unpacked()]).toEqual([Array(servers + 1).fill(old), programs]);
    await lab.cli.plan({ expect: 0 });

    await lab.nodes.writeInventory({ k3s_version: next });
    await lab.cli.up();
    expect(await versions()).toEqual(Array(servers + 1).fill(next));
    expect(await unpacked()).not.toBe(programs);
  },
  1_800_000,
);
