// @module-tag variant: further cases of test/up/upgrade.e2e.test.ts
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { hasFeature } from '../../src/k3s/rules/k3s-features.ts';
import { mustParseVersion } from '../../src/k3s/rules/version.ts';
import { k3sArtifacts, testedReleases } from '../fleet/k3s-artifacts.ts';
import { clusterNodes, type Lab, on, restartServers, serviceStarts, startLab } from './lab.ts';

const { first, minor } = testedReleases;
const data = '/var/lib/rancher/k3s';
const confirmed = ['--yes', '--confirm', 'k3s-ansible'];

describe.each(['sqlite', 'etcd'])('a server with %s', (datastore) => {
  let lab: Lab;
  const hasAgent = datastore === 'sqlite';
  const onServer = (script: string) => on(lab, 'server-1', script);
  const fleet = async (code: number, ...args: string[]) => {
    const { stdout, stderr } = await lab.cli.run(args, { expect: code });
    return `${stdout}${stderr}`.replace(/\s+/g, ' ');
  };
  const starts = () => serviceStarts(lab, lab.nodes.node('server-1'));
  /** Shrinks a tmpfs. */
  const leave = (mountPoint: string, freeMB: number) =>
    onServer(`mount -o remount,size=$(($(df -B1 --output=used ${mountPoint} | tail -n 1) + ${freeMB || 1}000000)) ${mountPoint}
      ${freeMB === 0 ? `cat /dev/zero > ${mountPoint}/filler || :` : ''}`);
  const leaveInodes = (mountPoint: string, free: number) =>
    onServer(
      `mount -o remount,nr_inodes=$(($(df --output=iused ${mountPoint} | tail -n 1) + ${free})) ${mountPoint}`,
    );
  const makeRoom = () =>
    onServer(
      `for point in ${data} /run; do mount -o remount,size=20g,nr_inodes=1m $point; rm -f $point/filler; done`,
    );

  beforeAll(async () => {
    const { directory } = await k3sArtifacts([first, minor]);
    const config = `disable: [coredns, traefik, servicelb, metrics-server, local-storage]\ncluster-init: ${datastore === 'etcd'}`;
    lab = await startLab({
      servers: 1,
      agents: hasAgent ? 1 : 0,
      vars: { k3s_version: first, airgap_dir: directory, server_config_yaml: config },
    });
    await onServer(`mkdir -p ${data} && mount -t tmpfs -o size=20g,mode=755 none ${data}`);
    await lab.cli.up();
  });
  afterEach(async () => {
    await makeRoom();
    await lab.nodes.writeInventory();
  });
  afterAll(() => lab?.stop());

  test('an upgrade that k3s cannot unpack is refused, and a run that needs no space is not', async () => {
    const before = await starts();
    await leave(data, 136);
    await fleet(0, 'up', '--yes');
    await lab.nodes.writeInventory({ k3s_version: minor });
    const refused = await fleet(1, 'up', '--yes');
    expect(refused).toMatch(
      /NO_SPACE.*rancher\/k3s has only 1\d\d MB free, and server-1 needs \d{3} MB there for .*the unpacked k3s/,
    );
    expect(refused).not.toContain('k3s_version');
    await makeRoom();
    await leaveInodes(data, 100);
    expect(await fleet(1, 'upgrade', '--yes')).toMatch(/only \d+ free inodes, and server-1 needs \d+ inodes/);
    expect(await starts()).toEqual(before);
  });

  test.runIf(hasAgent)('a full /run is named by a run and by check', async () => {
    await leave('/run', 0);
    expect(await fleet(1, 'snapshot', 'save')).toMatch(/LOCK_FAILED.*the file system \/run is full/);
    expect(await fleet(0, 'check')).toContain('the file system /run is full');
    await makeRoom();
    await fleet(0, 'snapshot', 'save');
  });

  test.runIf(hasAgent)('k3s is not restarted on a file system that has become read-only', async () => {
    const before = await starts();
    await onServer(`mount --bind -o ro ${data}/agent ${data}/agent`);
    try {
      expect(await fleet(1, 'restart', '--yes')).toContain(`${data}/agent is read-only`);
      await lab.nodes.writeInventory({ extra_server_args: '--kubelet-arg=max-pods=99' });
      expect(await fleet(1, 'up', '--yes')).toMatch(/NO_SPACE.*agent is read-only/);
    } finally {
      await onServer(`umount -l ${data}/agent`);
    }
    expect(await starts()).toEqual(before);
    expect(await onServer('cat /etc/systemd/system/k3s.service')).not.toContain('max-pods');
  });

  test('a restore goes without its own snapshot, and a snapshot is deleted while k3s is down', async () => {
    const snapshots = `${data}/server/db/snapshots`;
    await onServer(`mkdir -p ${snapshots} && mount -t tmpfs -o mode=700 none ${snapshots}`);
    await fleet(0, 'snapshot', 'save');
    const name = await onServer(`ls ${snapshots}`);
    await onServer('k3s kubectl create configmap later');
    await leave(snapshots, 0);
    expect(await fleet(1, 'snapshot', 'save')).toMatch(/NO_SPACE.*snapshots is full.*for the snapshot/);

    const before = await starts();
    await leaveInodes(data, 40);
    expect(await fleet(1, 'snapshot', 'restore', name, ...confirmed)).toMatch(/NO_SPACE.*the new database/);
    expect(await starts()).toEqual(before);
    await makeRoom();
    await leave(data, 80);
    expect(await fleet(0, 'snapshot', 'restore', name, ...confirmed)).toContain('SNAPSHOT_SKIPPED');
    expect(await onServer('k3s kubectl get configmap later --ignore-not-found')).toBe('');

    await onServer('systemctl stop k3s');
    await leave(data, 0);
    await fleet(0, 'snapshot', 'delete', name, '--yes');
    expect(await onServer(`ls ${snapshots}; umount ${snapshots}`)).toBe('filler');
    await makeRoom();
    await restartServers(lab);
  });

  test('an upgrade that would start evictions is refused', async () => {
    const before = await starts();
    await lab.nodes.writeInventory({
      k3s_version: minor,
      extra_server_args: '--kubelet-arg=eviction-hard=imagefs.available<2900M',
    });
    await leave(data, 3000);
    expect(await fleet(1, 'up', '--yes')).toMatch(/EVICTION_THRESHOLD.*below 2.9 GB/);
    expect(await starts()).toEqual(before);
  });

  test('the upgrade passes with the space that was asked for, and the rollback with little', async () => {
    await leave(data, 136);
    await lab.nodes.writeInventory({ k3s_version: minor });
    const neededMB = Number(/needs (\d+) MB/.exec(await fleet(1, 'plan'))?.[1]);
    // The kubelet wants 5 % of the disk, and the snapshot comes on top.
    await leave(data, neededMB + 60);
    await lab.cli.up();
    expect((await clusterNodes(lab.cli))['server-1']).toMatchObject({ ready: true, version: minor });
    if (datastore === 'etcd' && !hasFeature(mustParseVersion(minor), 'copiesOnlyEtcdDatabase')) {
      const sparse = `${data}/server/db/etcd/member/snap/sparse`;
      await onServer(`truncate -s 320M ${sparse}`);
      await leave(data, 200);
      for (const command of ['restart', 'reboot', 'rotate certs', 'rotate token'])
        expect(await fleet(1, ...command.split(' '), '--yes'), command).toMatch(/NO_SPACE.*copy of db\/etcd/);
      expect(await fleet(2, 'stop', '--check')).toContain('to start again');
      await onServer(`rm ${sparse}`);
    }
    await leave(data, 70);
    await lab.nodes.writeInventory();
    await fleet(0, 'rollback', ...confirmed);
    expect((await clusterNodes(lab.cli))['server-1']).toMatchObject({ ready: true, version: first });
  });

  test.runIf(hasAgent)('an agent that cannot restart keeps no server from being restored', async () => {
    await fleet(0, 'snapshot', 'save');
    const name = await onServer(`ls -t ${data}/server/db/snapshots | head -n 1`);
    await onServer('k3s kubectl create configmap later');
    await on(lab, 'agent-1', `mount --bind -o ro ${data}/agent ${data}/agent`);
    const output = await fleet(1, 'snapshot', 'restore', name, ...confirmed).finally(() =>
      on(lab, 'agent-1', `umount -l ${data}/agent`),
    );
    expect(output).toMatch(/NO_SPACE.*agent-1/);
    expect(await onServer('k3s kubectl get configmap later --ignore-not-found'), output).toBe('');
    await lab.cli.up();
  });

  test.runIf(hasAgent)('the old data directories of an agent are named until they are gone', async () => {
    await on(
      lab,
      'agent-1',
      `mount -t tmpfs -o mode=755 none /srv; cd ${data}
      # Pods in a container need these settings of containerd.
      for to in /srv/one /srv/two; do mkdir $to; find agent -name container.toml -exec cp --parents {} $to ';'; done`,
    );
    await lab.nodes.writeInventory({ extra_agent_args: '--data-dir /srv/one' });
    expect(await fleet(0, 'up', '--yes')).toContain(`keys stay in ${data}`);
    for (const command of ['status', 'plan', 'check'])
      expect(await fleet(0, command), command).toContain(`sudo rm -r ${data}/agent`);
    await on(lab, 'agent-1', `rm -r ${data}/agent && timeout 120 systemctl restart k3s-agent`);
    expect(await fleet(0, 'check')).not.toContain('old data directory');
    await lab.nodes.writeInventory({ extra_agent_args: '--data-dir /srv/two' });
    await fleet(0, 'up', '--yes');
    expect(await fleet(0, 'status')).toContain('sudo rm -r /srv/one/agent');
    await fleet(0, 'remove', 'agent-1', '--yes');
    expect(await on(lab, 'agent-1', 'ls -A /srv /usr/local/lib')).not.toMatch(/one|two|fleet/);
  });

  test.runIf(!hasAgent)('a reset needs no space', async () => {
    for (const folder of ['/tmp', '/usr/local', '/etc/rancher', '/etc/systemd/system']) {
      await onServer(
        `mount -t tmpfs none /mnt && cp -a ${folder}/. /mnt && mount --bind /mnt ${folder} && umount /mnt`,
      );
      await leave(folder, 0);
    }
    await leave(data, 0);
    await fleet(0, 'reset', ...confirmed);
    expect(await onServer(`find ${data} -mindepth 1`)).toBe(`${data}/filler`);
  });
});
