import { expect, test } from 'vitest';
import { realReleases } from '../fleet/k3s-artifacts.ts';
import { errorsOf } from './fleet-cli.ts';
import { startLab } from './lab.ts';

test.skipIf(realReleases() === undefined)('up and status name why no pod gets a sandbox', async () => {
  const config =
    'disable: [traefik, servicelb, metrics-server, local-storage]\npause-image: localhost:1/pause:1\n';
  await using lab = await startLab({
    servers: 1,
    agents: 0,
    vars: { server_config_yaml: config, node_ready_timeout: 150 },
  });
  const cause = /Failed to create pod sandbox: .*localhost:1\/pause/;
  const up = await lab.cli.up({ expect: 1 });
  expect(errorsOf(up)).toMatchObject([{ code: 'DNS_NOT_READY', message: expect.stringMatching(cause) }]);
  expect(JSON.stringify(up.events.filter(({ kind }) => kind === 'task-waiting'))).toMatch(cause);
  expect((await lab.cli.run(['status', '--output', 'json'])).stdout).toMatch(cause);
});
