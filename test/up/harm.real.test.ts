import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { realReleases } from '../fleet/k3s-artifacts.ts';
import { endedAs, errorsOf, wavesOf } from './fleet-cli.ts';
import { type Lab, on, startLab } from './lab.ts';
import { deployWebService, WebClient } from './web-service.ts';

describe.skipIf(realReleases() === undefined)(
  'three servers and an agent, with a Service whose replicas need 30 s to start',
  () => {
    let lab: Lab;

    const configure = (setting = '') =>
      lab.nodes.writeInventory({
        server_config_yaml: `disable: [traefik, servicelb, metrics-server, local-storage]\n${setting}`,
        agent_config_yaml: `debug: false\n${setting}`,
      });
    const kubectl = (args: string) => on(lab, 'server-3', `k3s kubectl ${args}`);
    const webNodes = async () =>
      (await kubectl("get pods -l app=web -o jsonpath='{.items[*].spec.nodeName}'")).split(' ').sort();

    async function withoutFailedRequest(work: () => Promise<unknown>): Promise<void> {
      const client = new WebClient(lab.nodes.node('server-3'));
      await work();
      const { sent, failed } = await client.stop();
      process.stderr.write(`${failed} of ${sent} requests failed\n`);
      expect([sent > 200, failed]).toEqual([true, 0]);
    }

    beforeAll(async () => {
      lab = await startLab({ servers: 3, agents: 1 });
      await configure();
      await lab.cli.up();
      await deployWebService(lab.nodes, 30, 'preferred');
    });

    afterAll(async () => {
      await lab?.stop();
    });

    test('the removal of the node with both replicas loses no request, and is done when they are back', async () => {
      expect(await webNodes()).toEqual(['agent-1', 'agent-1']);
      // For the next tests, the first server has no replica, and the others have one each.
      await kubectl('cordon server-1');
      await withoutFailedRequest(() => lab.cli.run(['remove', 'agent-1', '--yes'], { expect: 0 }));
      expect(await kubectl('get deployment web -o jsonpath={.status.availableReplicas}')).toBe('2');
      await kubectl('uncordon server-1');
      await lab.cli.up();
    });

    test.each([
      ['eviction-hard=memory.available<99%', /MemoryPressure|low on resource: memory/],
      ['max-pods=1', /OutOfpods|admits only 1/],
    ])('%s gets no further than the first server, which is rolled back', async (argument, reason) => {
      await configure(`kubelet-arg+: ["${argument}"]`);
      await withoutFailedRequest(async () => {
        for (let run = 0; run < 2; run += 1) {
          const ended = await lab.cli.up({ expect: 1 });
          expect([wavesOf(ended), errorsOf(ended)]).toMatchObject([
            ['server-1'],
            [{ code: 'ROLLED_BACK', message: expect.stringMatching(reason) }],
          ]);
        }
        await configure();
        expect(wavesOf(await lab.cli.up())).toEqual([]);
      });
      expect(await kubectl('get pods -A -o name')).not.toContain('node-check');
    });

    test('after a power cut, up changes nothing, and status names the workload that is not back', async () => {
      const history = async () => (await lab.cli.run(['history'], { expect: 0 })).stdout;
      const before = await history();
      await Promise.all(lab.nodes.nodes.map((node) => lab.nodes.kill(node)));
      await Promise.all(lab.nodes.nodes.map((node) => lab.nodes.start(node)));
      expect(endedAs((await lab.cli.up()).events, 'changed')).toEqual([]);
      const { stdout } = await lab.cli.run(['status']);
      expect(stdout).toMatch(/default\/web: [01] of 2 run/);
      expect([stdout.includes('code 255'), await history()]).toEqual([false, before]);
    });
  },
);
