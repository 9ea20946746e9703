// @module-tag variant: further cases of test/up/life/life.e2e.test.ts
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { recordPath } from '../../src/k3s/workloads/facts/rollout-record.ts';
import { k3sArtifacts, realReleases, testedReleases } from '../fleet/k3s-artifacts.ts';
import { moved } from '../k3s/volumes/objects.ts';
import { errorsOf } from './fleet-cli.ts';
import { clusterNodes, type Lab, notedToken, on, restartServers, startLab, withOneLogin } from './lab.ts';
import { onTerminal } from './terminal.ts';

const { first: old, minor: next } = testedReleases;
const confirmed = ['--yes', '--confirm', 'k3s-ansible'];
const server = '/var/lib/rancher/k3s/server';

describe.skipIf(realReleases() !== undefined)('a server on SQLite and an agent, offline', () => {
  let lab: Lab;
  let token: string;
  let undo: string[];

  const rollback = async (code: number, ...args: string[]) =>
    (await lab.cli.run(['rollback', ...confirmed, ...args], { expect: code })).stderr;
  const state = async () => [
    ...Object.values(await clusterNodes(lab.cli)).map(({ version }) => version),
    await on(lab, 'server-1', "k3s kubectl get namespaces -o name | grep -o 'made-.*'"),
  ];

  beforeAll(async () => {
    const { directory } = await k3sArtifacts([old, next]);
    const vars = {
      k3s_version: old,
      airgap_dir: directory,
      drain: false,
      extra_server_args: '--disable=local-storage,metrics-server,servicelb,traefik',
    };
    lab = await startLab({ servers: 1, agents: 1, vars });
    await lab.cli.up({ args: ['--limit', 'server-1'] });
    await on(lab, 'server-1', 'k3s kubectl create namespace made-before');
    // The snapshot has a volume on a node from which it has moved since.
    await on(lab, 'server-1', `k3s kubectl create --validate=false -f - <<'END'\n${moved.to}\nEND`);
    await on(lab, 'agent-1', `mkdir -p ${moved.path}`);
    await lab.nodes.writeInventory({ k3s_version: next });
    await lab.cli.up();
    await withOneLogin(lab, ['server-1'], () => lab.cli.run(['rotate', 'token', '--yes'], { expect: 0 }));
    token = await notedToken(lab);
    await on(
      lab,
      'server-1',
      'k3s kubectl create namespace made-after; k3s kubectl delete namespace made-before',
    );
  });

  afterAll(async () => {
    await lab?.stop();
  });

  test('nothing stops while the inventory is not reverted, a node is unreachable or the snapshot is damaged', async () => {
    const started = () => lab.nodes.activeEnter(lab.nodes.node('server-1'), 'k3s.service');
    const before = await started();
    expect(await rollback(1)).toContain(`Set k3s_version: ${old}`);
    await lab.nodes.writeInventory({ ansible_port: "{{ 9 if inventory_hostname == 'agent-1' else 22 }}" });
    expect(await rollback(1)).toContain('--gone agent-1');
    await lab.nodes.writeInventory();
    await on(lab, 'server-1', `cd ${server}/db/snapshots; head -c 600 fleet-before-* > cut.sqlite.tar`);
    expect(await rollback(1, '--snapshot', 'cut.sqlite.tar')).toContain('error[SNAPSHOT_DAMAGED]');
    expect(errorsOf(await lab.cli.up({ expect: 1 }))[0]).toMatchObject({
      code: 'MINOR_DOWNGRADE',
      fix: expect.stringContaining('fleet rollback'),
    });
    expect(await started()).toEqual(before);
  });

  test('no other command starts the old binary of a failed rollback, and the newer version abandons it', async () => {
    const obstacle = '/usr/local/lib/fleet/k3s-before-rollback';
    await on(lab, 'agent-1', `touch ${obstacle}`);
    await rollback(1);
    await on(lab, 'agent-1', `rm ${obstacle}`);
    expect(await on(lab, 'server-1', 'k3s --version')).toContain(old);
    for (const command of [['start'], ['up', '--yes'], ['snapshot', 'restore', '--back', ...confirmed]])
      expect((await lab.cli.run(command, { expect: 1 })).stderr).toContain('error[ROLLBACK_UNFINISHED]');
    await lab.nodes.writeInventory({ k3s_version: next, token });
    await withOneLogin(lab, ['server-1', 'agent-1'], () => rollback(0));
    expect(await state()).toEqual([next, next, 'made-after']);
  });

  test('with the API down after a harmful change, the plan names all losses, and the cluster goes back', async () => {
    const starving = 'kubelet-arg+: ["eviction-hard=memory.available<99%"]';
    await lab.nodes.writeInventory({ k3s_version: next, token, server_config_yaml: starving });
    await lab.cli.up({ expect: 1, env: { FLEET_PRESSURE_WATCH: '120' } });
    const newer = `${server}/manifests/gateway-api-crd.yaml /var/lib/kubelet/cpu_manager_state`;
    await on(
      lab,
      'server-1',
      `set -e; ls ${recordPath}; systemctl stop k3s; mkdir -p /var/lib/kubelet; touch ${newer} ${server}/manifests/mine.yaml`,
    );
    await lab.nodes.writeInventory();
    const { code, before, after } = await onTerminal(lab.cli, ['rollback'], () => 'k3s-ansible');
    expect(code, before + after).toBe(0);
    for (const loss of [
      /saved .* ago/,
      /End every pod/,
      /volumes do not go back/,
      /joined since the snapshot: agent-1/,
      /the old cluster token/,
    ])
      expect(before).toMatch(loss);
    expect(before).not.toContain('error[');
    expect(await state()).toEqual([old, old, 'made-before']);
    expect(await on(lab, 'server-1', 'k3s kubectl get pv -o jsonpath={..values[0]}')).toBe('agent-1');
    expect(await on(lab, 'server-1', `ls ${newer} ${recordPath} ${server}/manifests/mine.yaml; true`)).toBe(
      `${server}/manifests/mine.yaml`,
    );
    await lab.cli.plan({ expect: 0 });
    expect((await lab.cli.run(['history'])).stdout).toMatch(/succeeded +rollback +v1\.33.*\n$/);
    expect(await rollback(0)).toMatch(/is complete.*0 changed/s);
    undo = /k3s_version: (\S+) and run: fleet rollback --snapshot (\S+)\s*$/.exec(after)?.slice(1) ?? [];
  });

  test('a restore refuses the newer snapshot, and the last line of the rollback returns to it', async () => {
    const [version, snapshot = ''] = undo;
    const listed = JSON.parse((await lab.cli.run(['snapshot', 'ls', '--output', 'json'])).stdout).snapshots;
    expect([listed[0], listed.at(-1)]).toMatchObject([
      { k3sVersion: old },
      { name: snapshot, k3sVersion: next },
    ]);
    expect(
      (await lab.cli.run(['snapshot', 'restore', snapshot, ...confirmed], { expect: 1 })).stderr,
    ).toContain('SNAPSHOT_NEWER');
    await lab.nodes.writeInventory({ k3s_version: version });
    await rollback(0, '--snapshot', snapshot);
    expect([...(await state()), await notedToken(lab)]).toEqual([next, next, 'made-after', token]);
    await restartServers(lab);
  });
});
