import { afterAll, beforeAll, expect, test } from 'vitest';
import { guardPath } from '../../src/k3s/facts/start-guard.ts';
import { configPath } from '../../src/k3s/rules/paths.ts';
import { runsVariants } from '../fleet/tiers.ts';
import { endedAs, errorsOf } from './fleet-cli.ts';
import {
  confirmed,
  expectHealthyWithData,
  savedSnapshot,
  upWithData,
  withoutAddons,
} from './follow-advice.ts';
import { type Lab, notedToken, on, restartServers, startLab } from './lab.ts';

/** A cluster that was created without an `agent-token` gets one. */

const password = 'only-for-the-agents';
const config = `${withoutAddons}\nagent-token: ${password}\n`;
let lab: Lab;
let snapshot: string;

beforeAll(async () => {
  lab = await startLab({ servers: 1, agents: 1, user: 'root', vars: { server_config_yaml: withoutAddons } });
  await upWithData(lab);
  snapshot = await savedSnapshot(lab, 'without');
  await lab.nodes.writeInventory({ server_config_yaml: config });
});

afterAll(() => lab?.stop());

const status = async (): Promise<string> => (await lab.cli.run(['status', '--output', 'json'])).stdout;

test('up refuses it before any change', async () => {
  const refused = await lab.cli.run(['up', '--yes', '--output', 'json'], { expect: 1 });
  expect(errorsOf(refused)).toContainEqual(
    expect.objectContaining({ code: 'SETTING_FIXED', host: 'server-1' }),
  );
  expect(endedAs(refused.events, 'changed')).toEqual([]);
  expect(refused.stdout + refused.stderr).not.toContain(password);
  expect(await status()).not.toContain('AGENT_TOKEN_NOT_SAVED');
});

test('a server that has started with it is named, and starts again after up', async () => {
  await on(lab, 'server-1', `printf %s '${config}' > ${configPath}; rm ${guardPath}`);
  await restartServers(lab);
  expect(await status()).toContain('AGENT_TOKEN_NOT_SAVED');
  await expect(restartServers(lab)).rejects.toThrow('cred/passwd newer than datastore');
  expect((await lab.cli.up()).stdout).toContain('fleet rotate token');
  await restartServers(lab);
  await restartServers(lab);
});

test.runIf(runsVariants)('rotate token saves it, so that k3s starts without the guard', async () => {
  await lab.cli.run(['rotate', 'token', '--yes'], { expect: 0 });
  await lab.nodes.writeInventory({ server_config_yaml: config, token: await notedToken(lab) });
  expect(await status()).not.toContain('AGENT_TOKEN_NOT_SAVED');
  await on(lab, 'server-1', `rm ${guardPath}`);
  await restartServers(lab);
  await restartServers(lab);
});

test.runIf(runsVariants)('the server starts again after the restore of a snapshot without it', async () => {
  await lab.cli.run(['snapshot', 'restore', snapshot, ...confirmed], { expect: 0 });
  await restartServers(lab);
  await expectHealthyWithData(lab);
});
