import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { k3sArtifacts, realReleases, testedReleases } from '../fleet/k3s-artifacts.ts';
import { ofKind } from './fleet-cli.ts';
import { type Lab, on, startLab } from './lab.ts';
import { crashMarker, deployWebService, WebClient } from './web-service.ts';

const { first, patch } = testedReleases;

describe.skipIf(realReleases() === undefined)('a Service whose two replicas need 45 s to start', () => {
  let lab: Lab;

  beforeAll(async () => {
    const { directory } = await k3sArtifacts([first, patch]);
    const vars = {
      airgap_dir: directory,
      drain: 'all',
      server_config_yaml: 'disable: [traefik, servicelb, metrics-server, local-storage]',
    };
    lab = await startLab({ servers: 1, agents: 2, vars });
    await lab.cli.up();
    await deployWebService(lab.nodes, 45);
  });

  afterAll(async () => {
    await lab?.stop();
  });

  async function expectNoFailure(client: WebClient): Promise<void> {
    const { sent, failed } = await client.stop();
    process.stderr.write(`${failed} of ${sent} requests failed\n`);
    expect(sent).toBeGreaterThan(400);
    expect(failed).toBe(0);
  }

  test('keeps a replica when its pods never come back, also in the next run, and is whole after going back', async () => {
    for (const node of lab.nodes.nodes) await on(lab, node, `install -D /dev/null ${crashMarker}`);
    const client = new WebClient(lab.nodes.node('server-1'));
    for (const timeoutS of [45, 5]) {
      await lab.nodes.writeInventory({ k3s_version: patch, workload_timeout: timeoutS });
      const { stderr } = await lab.cli.run(['up', '--yes'], { expect: 1 });
      expect(stderr).toMatch(/WORKLOAD_UNAVAILABLE.*default\/web has 1 of 2 .*exits with code 1/s);
    }
    for (const node of lab.nodes.nodes) await on(lab, node, `rm ${crashMarker}`);
    await lab.nodes.writeInventory();
    await lab.cli.up();
    expect(
      await on(lab, 'server-1', 'k3s kubectl get deployment web -o jsonpath={.status.availableReplicas}'),
    ).toBe('2');
    await expectNoFailure(client);
  });

  test('answers every request through an upgrade with drains, which has a snapshot of its own', async () => {
    const client = new WebClient(lab.nodes.node('server-1'));
    await lab.nodes.writeInventory({ k3s_version: patch });
    const { events } = await lab.cli.up();
    await expectNoFailure(client);
    expect(ofKind(events, 'task-finished')).toContainEqual(
      expect.objectContaining({ step: 'k3s_saved_before', status: 'changed' }),
    );
  });

  test('answers every request through fleet reboot', async () => {
    const client = new WebClient(lab.nodes.node('agent-2'));
    const running = lab.cli.start(['reboot', '--yes', '--output', 'json']);
    await running.until((event) => event.kind === 'wave-started' && event.hosts.includes('agent-2'));
    client.via = lab.nodes.node('server-1');
    expect((await running.ended).code).toBe(0);
    await expectNoFailure(client);
  });
});
