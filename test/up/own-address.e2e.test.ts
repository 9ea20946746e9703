// @module-tag variant: further cases of test/up/rotate.e2e.test.ts
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type Lab, notedToken, on, restartServers, startLab } from './lab.ts';

/** Commands of k3s that fleet runs ask a server at its own port, with its own data folder. */

const data = '/mnt/k3s';

describe('a server at another port', () => {
  let lab: Lab;
  const vars = {
    api_port: 7443,
    k3s_server_location: data,
    token: 'the-very-first-token',
    // The client of `rotate-keys` gives up before that.
    extra_install_envs: { K3S_STANDIN_REENCRYPT_SECONDS: '12' },
  };
  const encrypted = { server_config_yaml: 'secrets-encryption: true\n' };
  const status = (): Promise<string> =>
    on(lab, 'server-1', `k3s secrets-encrypt status --data-dir ${data} --server https://127.0.0.1:7443`);

  beforeAll(async () => {
    lab = await startLab({ servers: 1, agents: 0, vars });
    await lab.cli.up();
  });

  afterAll(async () => {
    await lab?.stop();
  });

  test('begins to encrypt Secrets only with a new key for all of them', async () => {
    const early = await lab.cli.run(['rotate', 'encryption-keys', '--yes'], { expect: 1 });
    expect(early.stdout + early.stderr).toContain('secrets-encryption: true');
    await lab.nodes.writeInventory(encrypted);
    const up = await lab.cli.run(['up', '--yes'], { expect: 1 });
    expect(up.stdout + up.stderr).toContain('fleet rotate encryption-keys');
    expect(await status()).toContain('no configuration file found');

    await lab.cli.run(['rotate', 'encryption-keys', '--yes'], { expect: 0 });
    expect(await status()).toMatch(/Enabled\nCurrent Rotation Stage: reencrypt_finished/);
    await lab.cli.plan({ expect: 0 });

    await lab.nodes.writeInventory({ server_config_yaml: 'secrets-encryption: false\n' });
    const without = await lab.cli.run(['up', '--yes'], { expect: 1 });
    expect(without.stdout + without.stderr).toContain('could not read the Secrets');
  });

  test('gets a new token', async () => {
    await lab.nodes.writeInventory(encrypted);
    await lab.cli.run(['rotate', 'token', '--yes'], { expect: 0 });
    const noted = await notedToken(lab);
    expect(await on(lab, 'server-1', `cat ${data}/server/token`)).toMatch(new RegExp(`::server:${noted}$`));
    expect(noted).not.toBe(vars.token);
    await restartServers(lab);
  });
});
