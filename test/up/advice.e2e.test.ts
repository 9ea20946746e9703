import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { guardPath } from '../../src/k3s/facts/start-guard.ts';
import { configPath, fleetConfigPath, keptFolder } from '../../src/k3s/rules/paths.ts';
import { realReleases } from '../fleet/k3s-artifacts.ts';
import { doneOnce, variant } from '../fleet/variants.ts';
import { endedAs, errorsOf } from './fleet-cli.ts';
import {
  adviceOf,
  confirmed,
  damage,
  expectHealthyWithData,
  follow,
  savedSnapshot,
  serverFolder,
  upWithData,
  whileStopped,
  withoutAddons,
} from './follow-advice.ts';
import { type Lab, notedToken, on, restartServers, startLab } from './lab.ts';
import { startUpgradeLab } from './upgrade-lab.ts';

const vars = { server_config_yaml: withoutAddons };
const withEtcd = { server_config_yaml: `${withoutAddons}\ncluster-init: true` };
let lab: Lab;

function useCluster(servers: number, agents: number, settings = vars): void {
  beforeAll(async () => {
    lab = await startLab({ servers, agents, vars: settings, user: 'root' });
    await upWithData(lab);
  });
  afterEach(() => expectHealthyWithData(lab));
  afterAll(() => lab?.stop());
}

/** k3s ignores a difference of less than three seconds. */
const edit = (files: string): string => `for f in ${files}; do echo >> $f; touch -d '10 seconds' $f; done`;

describe('the advice repairs the only server and its agent', () => {
  useCluster(1, 1);

  test('a file that is newer than the SQLite database', variant, async () => {
    await whileStopped(lab, 'server-1', edit('cred/passwd'));
    await follow(lab, await adviceOf(lab, 'newer than datastore'));
    await on(lab, 'server-1', `ls ${serverFolder}/cred/passwd.old-*`);
  });

  test('a rejected node password', variant, async () => {
    const uid = () => on(lab, 'server-1', 'k3s kubectl get node agent-1 -o jsonpath={.metadata.uid}');
    const before = await uid();
    await on(lab, 'agent-1', 'systemctl stop k3s-agent; echo other > /etc/rancher/node/password');
    await follow(lab, await adviceOf(lab, 'Node password rejected'));
    expect(await uid()).toBe(before);
  });

  test('a damaged SQLite database', async () => {
    const snapshot = await savedSnapshot(lab, 'sqlite');
    await whileStopped(lab, 'server-1', `rm -f db/state.db-*; ${damage('db/state.db')}`);
    await follow(lab, await adviceOf(lab, 'SQLite database is damaged'), snapshot);
    await on(lab, 'server-1', `ls ${serverFolder}/db-before-restore-*/state.db`);
  });

  describe('an agent-token for a cluster that was created without one', () => {
    const password = 'only-for-the-agents';
    const config = `${withoutAddons}\nagent-token: ${password}\n`;
    let snapshot: string;

    beforeAll(async () => {
      snapshot = await savedSnapshot(lab, 'without');
      await lab.nodes.writeInventory({ server_config_yaml: config });
    });

    const status = async (): Promise<string> => (await lab.cli.run(['status', '--output', 'json'])).stdout;
    const startWithIt = doneOnce(async () => {
      await on(lab, 'server-1', `printf %s '${config}' > ${configPath}; rm ${guardPath}`);
      await restartServers(lab);
    });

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
      await startWithIt();
      expect(await status()).toContain('AGENT_TOKEN_NOT_SAVED');
      await expect(restartServers(lab)).rejects.toThrow('cred/passwd newer than datastore');
      expect((await lab.cli.up()).stdout).toContain('fleet rotate token');
      await restartServers(lab);
      await restartServers(lab);
    });

    test('rotate token saves it, so that k3s starts without the guard', variant, async () => {
      await startWithIt();
      await lab.cli.up();
      await lab.cli.run(['rotate', 'token', '--yes'], { expect: 0 });
      await lab.nodes.writeInventory({ server_config_yaml: config, token: await notedToken(lab) });
      expect(await status()).not.toContain('AGENT_TOKEN_NOT_SAVED');
      await on(lab, 'server-1', `rm ${guardPath}`);
      await restartServers(lab);
      await restartServers(lab);
    });

    test('the server starts again after the restore of a snapshot without it', variant, async () => {
      await lab.cli.run(['snapshot', 'restore', snapshot, ...confirmed], { expect: 0 });
      await restartServers(lab);
      await expectHealthyWithData(lab);
    });
  });
});

describe('the advice repairs the only server with etcd', variant, () => {
  useCluster(1, 1, withEtcd);

  test('many files that are newer than etcd', async () => {
    await whileStopped(lab, 'server-1', edit('cred/passwd tls/*-ca.key tls/*-ca.crt tls/etcd/*-ca.key'));
    await follow(lab, await adviceOf(lab, 'newer than datastore'));
  });

  test('damaged etcd data', async () => {
    const snapshot = await savedSnapshot(lab, 'single');
    await whileStopped(lab, 'server-1', damage('db/etcd/member/snap/db'));
    await follow(lab, await adviceOf(lab, 'etcd data is damaged'), snapshot);
    await on(lab, 'server-1', `ls ${serverFolder}/db-before-restore-*/etcd/member/snap/db`);
  });

  test('a removed member without a server to join', async () => {
    const snapshot = await savedSnapshot(lab, 'removed');
    await whileStopped(lab, 'server-1', 'touch db/etcd/tombstone');
    await follow(lab, await adviceOf(lab, 'no other server has the data', ['start', '--yes']), snapshot);
    await on(lab, 'server-1', `ls ${serverFolder}/db-before-restore-*/etcd/tombstone`);
  });
});

describe('the advice repairs one of three servers', variant, () => {
  useCluster(3, 0);

  test('damaged etcd data on the server that began the cluster', async () => {
    await whileStopped(lab, 'server-1', damage('db/etcd/member/snap/db'));
    await follow(lab, await adviceOf(lab, 'etcd data is damaged'));
  });

  test('a member whose data was deleted', async () => {
    await whileStopped(lab, 'server-3', 'rm -r db/etcd');
    await follow(lab, await adviceOf(lab, 'duplicate node name', ['start', '--yes']));
  });

  test('a failed join of the server that began the cluster', async () => {
    // An earlier join has replaced its `cluster-init`, also in the files for a rollback.
    const configs = `${fleetConfigPath} ${keptFolder}/*/files${fleetConfigPath}`;
    await whileStopped(
      lab,
      'server-1',
      `rm -r db/etcd; sed -i 's/^server: .*/cluster-init: true/' ${configs}`,
    );
    await adviceOf(lab, 'second cluster', ['start', '--yes']);
    const mistake = '/etc/rancher/k3s/config.yaml.d/mistake.yaml';
    await on(lab, 'server-1', `echo 'disable-helm-controller: true' > ${mistake}`);
    await adviceOf(lab, 'critical configuration value mismatch');
    expect(await on(lab, 'server-1', `cat ${fleetConfigPath}`)).not.toContain('cluster-init');
    await on(lab, 'server-1', `rm ${mistake}`);
    await lab.cli.up();
  });
});

test.skipIf(realReleases() !== undefined)('the advice for a downgrade keeps the data', variant, async () => {
  const [old, next] = ['v1.33.10+k3s1', 'v1.34.1+k3s1'];
  await using lab = await startUpgradeLab({ servers: 1, agents: 1, vars: withEtcd }, [next, old]);
  await upWithData(lab);
  await lab.write({ k3s_version: `{{ '${old}' if inventory_hostname == 'agent-1' else '${next}' }}` });
  await follow(lab, await adviceOf(lab, 'a node cannot go back'), 'agent-1');

  const url = `${lab.releases.releasesUrl}/download/${encodeURIComponent(old)}/k3s`;
  await whileStopped(lab, 'server-1', `curl -fsSLo /tmp/k3s ${url} && install /tmp/k3s /usr/local/bin/k3s`);
  await follow(lab, await adviceOf(lab, 'invalid downgrade', ['start', '--yes']));
  await expectHealthyWithData(lab);
  expect(await lab.versions()).toEqual({ 'server-1': next, 'agent-1': old });
});
