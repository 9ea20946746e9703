import path from 'node:path';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { type ControlPlane, controlPlaneNeeds } from '../../fleet/control-plane.ts';
import { realReleases } from '../../fleet/k3s-artifacts.ts';
import { variant } from '../../fleet/variants.ts';
import { type Ended, errorsOf, FleetCli, ofKind } from '../../up/fleet-cli.ts';
import { afterKilled, killedAt } from '../../up/killed-move.ts';
import { type Lab, on } from '../../up/lab.ts';
import { onTerminal } from '../../up/terminal.ts';
import { slowly } from '../workloads/kubernetes/apps.ts';
import type { Kubelets } from '../workloads/kubernetes/kubelets.ts';
import { describeExtras, describeFiles, makeOddFiles } from './odd-files.ts';
import { agents, claims, containers, pods, storage, useVolumeCluster } from './volume-cluster.ts';

/**
 * A pod without a controller on each agent stops the drain that follows a move, so that the nodes stay for the next test.
 */
describe.skipIf(controlPlaneNeeds() !== undefined || realReleases() !== undefined)(
  'the volumes of a removed node',
  () => {
    let lab: Lab;
    let api: ControlPlane;
    let kubelets: Kubelets;
    const { directoryOf, volumeOf, nodeOf, entriesOn, operation, provision, deploy, expectReadyOn, shim } =
      useVolumeCluster(
        { workload_timeout: 8, drain_timeout: 3 },
        (started) => ({ lab, api, kubelets } = started),
      );

    beforeAll(async () => {
      for (const agent of agents) {
        const metadata = { name: `anchor-${agent}`, labels: { app: 'anchor' } };
        await api.send('POST', pods, { metadata, spec: { nodeName: agent, containers } });
      }
    });

    const isCordoned = async (node: string) =>
      (await api.send('GET', `/api/v1/nodes/${node}`)).spec.unschedulable === true;
    const other = (agent: string): string => agents.find((one) => one !== agent) ?? '';
    const remove = (host: string, ...flags: string[]) =>
      lab.cli.run(['remove', host, '--yes', '--output', 'json', ...flags]);
    const said = (ended: Ended): string =>
      ended.events.length === 0
        ? ended.stderr
        : errorsOf(ended)
            .map(({ code, message }) => `${code}: ${message}`)
            .join('\n');
    const stoppedByAnchor = /^[^\n]*drain agent-.*anchor-agent/s;

    /** One copy, one PersistentVolume as it was, a ready pod, and nothing open. @returns its node */
    async function expectWhole(rows = 'rows', where = ''): Promise<string> {
      const node = await nodeOf('data');
      const { metadata, spec } = await volumeOf('data');
      expect(spec.persistentVolumeReclaimPolicy, where).toBe('Delete');
      expect(metadata, where).toMatchObject({
        labels: { member: 'one' },
        finalizers: ['kubernetes.io/pv-protection'],
      });
      expect(metadata.deletionTimestamp, where).toBeUndefined();
      expect(metadata.annotations, where).toEqual({
        'pv.kubernetes.io/provisioned-by': 'rancher.io/local-path',
        'local.path.provisioner/selected-node': node,
      });
      expect(await on(lab, node, `cat ${directoryOf('data')}/table`), where).toBe(rows);
      expect([await entriesOn(node), await entriesOn(other(node))], where).toEqual([
        path.basename(directoryOf('data')),
        '',
      ]);
      expect(await operation(), where).toEqual({});
      await expectReadyOn(node);
      return node;
    }

    test('go back if the disk of the target fills up, or a byte arrives wrong', async () => {
      await provision('data', 'echo rows > table; head -c 20000000 /dev/urandom > random');
      await deploy(['data']);
      await on(lab, 'agent-2', `mkdir -p ${storage} && mount -t tmpfs -o size=30m tmpfs ${storage}`);
      await shim(
        'agent-2',
        'tar',
        `[ "$1" != -x ] || head -c 20000000 /dev/zero > ballast; exec /usr/bin/tar "$@"`,
      );
      expect(said(await remove('agent-1'))).toMatch(
        /^VOLUME_NOT_MOVED: .* agent-1 keeps the data .*(No space left|Wrote only)/s,
      );
      expect([await expectWhole(), await isCordoned('agent-1')]).toEqual(['agent-1', false]);
      await shim(
        'agent-2',
        'tar',
        `/usr/bin/tar "$@" && { [ "$1" != -x ] || { echo rots > table; touch -r random table; }; }`,
      );
      const damaged = await remove('agent-1');
      expect(ofKind(damaged.events, 'task-progress').map(({ text }) => text)).toContain(
        'copy the claim default/data',
      );
      expect(said(damaged)).toMatch(/^VOLUME_NOT_MOVED: .*differs from the original.* \.\/table/s);
      expect(await expectWhole()).toBe('agent-1');
    });

    test('go back if no pod starts on the target', variant, async () => {
      await provision('data');
      await deploy(['data']);
      kubelets.switchOff('agent-2');
      onTestFinished(() => kubelets.boot('agent-2', undefined));
      expect(said(await remove('agent-1'))).toMatch(
        /^VOLUME_NOT_MOVED: .* agent-1 keeps the data .*pod default\/db-0/s,
      );
      expect([await expectWhole(), await isCordoned('agent-1')]).toEqual(['agent-1', false]);
    });

    test('stay on both nodes while a pod has started and is not ready', variant, async () => {
      await provision('data');
      await deploy(['data'], { fails: 'replaced' });
      kubelets.arm();
      expect(said(await remove('agent-1'))).toMatch(
        /^MOVED_PODS_NOT_READY: .*agent-1 still has .*pvc-data\.fleet-old/s,
      );
      expect([await nodeOf('data'), await entriesOn('agent-1'), await isCordoned('agent-1')]).toEqual([
        'agent-2',
        'pvc-data.fleet-old',
        false,
      ]);
      expect((await lab.cli.run(['status'], { expect: 1 })).stderr).toContain('MOVED_PODS_NOT_READY');
      kubelets.arm(false);
      await api.send('DELETE', `${pods}/db-0`, {});
      await lab.cli.run(['repair', '--yes'], { expect: 0 });
      expect(await expectWhole()).toBe('agent-2');
    });

    test(
      'do not go back from a copy that was written to, even if the API shows no such pod',
      variant,
      async () => {
        await provision('data');
        await deploy(['data']);
        kubelets.switchOff('agent-2');
        const running = lab.cli.start(['remove', 'agent-1', '--yes', '--output', 'json']);
        await running.until(
          (event) => event.kind === 'task-started' && event.task === 'Wait for the pods on the new copy',
        );
        await on(lab, 'agent-2', `echo more >> ${directoryOf('data')}/table`);
        expect(said(await running.ended)).toMatch(/^MOVED_PODS_NOT_READY/);
        expect(await nodeOf('data')).toBe('agent-2');
        await kubelets.boot('agent-2', undefined);
        // The way back that the manual shows.
        await on(lab, 'agent-2', `mv ${directoryOf('data')} /root/broken && rm -r /root/broken`);
        await on(lab, 'agent-1', `mv ${storage}/pvc-data.fleet-old ${directoryOf('data')}`);
        await lab.cli.run(['repair', '--yes'], { expect: 0 });
        expect(await expectWhole()).toBe('agent-1');
      },
    );

    test('go back if the target is lost during the copy', variant, async () => {
      await provision('data');
      await deploy(['data']);
      await shim(
        'agent-2',
        'tar',
        `[ "$1" != -x ] || { systemctl stop ssh; pkill -9 sshd; }; exec /usr/bin/tar "$@"`,
      );
      onTestFinished(async () => void (await on(lab, 'agent-2', 'systemctl start ssh; rm -rf /run/fleet')));
      const ended = await remove('agent-1');
      expect(said(ended)).toMatch(/^VOLUME_NOT_MOVED: .* agent-1 keeps the data/s);
      expect(ofKind(ended.events, 'warning').map(({ code }) => code)).toContain('VOLUME_COPY_LEFT');
      await on(lab, 'agent-2', `rm -rf ${storage}/pvc-data.fleet-new`);
      expect([await expectWhole(), await isCordoned('agent-1')]).toEqual(['agent-1', false]);
    });

    test('stay untouched if a policy would refuse their PersistentVolume', variant, async () => {
      await provision('data');
      const group = '/apis/admissionregistration.k8s.io/v1';
      const resourceRules = [
        { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['persistentvolumes'] },
      ];
      const metadata = { name: 'no-volumes' };
      await api.send('POST', `${group}/validatingadmissionpolicies`, {
        metadata,
        spec: { matchConstraints: { resourceRules }, validations: [{ expression: 'false' }] },
      });
      await api.send('POST', `${group}/validatingadmissionpolicybindings`, {
        metadata,
        spec: { policyName: metadata.name, validationActions: ['Deny'] },
      });
      const checked = async () => (await lab.cli.run(['remove', 'agent-1', '--check'])).stderr;
      await expect.poll(checked, slowly).toMatch(/VOLUME_NOT_MOVABLE.*no-volumes/s);
      await api.send('DELETE', `${group}/validatingadmissionpolicybindings`, {});
      await expect.poll(checked, slowly).not.toContain('VOLUME_NOT_MOVABLE');
    });

    test(
      'stay beside a directory without a volume, whose advice would not delete them',
      variant,
      async () => {
        await provision('data');
        await on(lab, 'agent-1', `mkdir ${directoryOf('left')}`);
        const refusal = said(await remove('agent-1'));
        expect(refusal).toMatch(/DATA_WOULD_BE_DELETED.*pvc-left_default_left/s);
        expect(refusal).not.toContain('--delete-volumes');
        for (const flags of [['agent-1'], ['agent-9'], ['agent-2', '--delete-volumes']])
          expect(said(await remove('agent-1', '--volumes-to', ...flags))).toContain('VOLUME_TARGET');
      },
    );

    test('stay if a budget forbids the eviction', variant, async () => {
      await provision('data');
      await deploy(['data']);
      const { metadata } = await api.send('GET', `${pods}/db-0`);
      const budget = {
        metadata: { name: 'db' },
        spec: { minAvailable: 1, selector: { matchLabels: { app: 'db' } } },
      };
      const budgets = '/apis/policy/v1/namespaces/default/poddisruptionbudgets';
      await api.send('POST', budgets, budget);
      const healthy = async () => (await api.send('GET', `${budgets}/db`)).status.currentHealthy;
      await expect.poll(healthy, slowly).toBe(1);
      expect(said(await remove('agent-1'))).toMatch(/EVICTION_REFUSED.*default\/db blocks/s);
      // A second pod, which fleet expects to become ready.
      await api.send('POST', pods, {
        metadata: { name: 'late', labels: { app: 'db' } },
        spec: { containers, nodeSelector: { absent: 'true' } },
      });
      // As after a move by hand.
      const annotate = (node: string) =>
        api.send('PATCH', '/api/v1/persistentvolumes/pvc-data', {
          metadata: { annotations: { 'local.path.provisioner/selected-node': node } },
        });
      await annotate('former');
      const undone = await remove('agent-1');
      expect(said(undone)).toMatch(/^VOLUME_NOT_MOVED: .*disruption budget/s);
      expect(errorsOf(undone)[0]?.fix).toContain('-e drain=false');
      await annotate('agent-1');
      expect([await expectWhole(), (await api.send('GET', `${pods}/db-0`)).metadata.uid]).toEqual([
        'agent-1',
        metadata.uid,
      ]);
    });

    test(
      "arrive with all but attributes and holes through BusyBox' tar, which the plan says",
      variant,
      async () => {
        await provision('data', makeOddFiles);
        const before = await on(lab, 'agent-1', `cd ${directoryOf('data')}; ${describeFiles}`);
        for (const name of 'tar find stat touch xargs sort uniq sync awk timeout readlink sed'.split(' '))
          await shim('agent-2', name, `exec /opt/busybox ${name} "$@"`);
        expect((await lab.cli.run(['remove', 'agent-1', '--check'], { expect: 2 })).stderr).toMatch(
          /VOLUME_COPY_PLAIN.*tar of agent-2/s,
        );
        expect(said(await remove('agent-1'))).toMatch(stoppedByAnchor);
        expect(await on(lab, 'agent-2', `cd ${directoryOf('data')}; ${describeFiles}`)).toBe(before);
        expect(said(await remove('agent-2'))).toMatch(stoppedByAnchor);
        expect(await on(lab, 'agent-1', `cd ${directoryOf('data')}; ${describeFiles}`)).toBe(before);
      },
    );

    /** Another control node, which knows nothing of the killed run. */
    const elsewhere = () => FleetCli.make(lab.nodes.directory, lab.nodes.inventoryPath);

    test('are in the record while their PersistentVolume does not exist, and no other run uncordons the node', async () => {
      await provision('data');
      await deploy(['data']);
      const { point } = await killedAt(lab.cli, 12, ['remove', 'agent-1', '--yes']);
      expect(point).toBe('after: wait up to 120 s for the PersistentVolumes to be deleted');
      await expect(volumeOf('data')).rejects.toMatchObject({ status: 404 });
      const cli = await elsewhere();
      expect((await cli.run(['status'], { expect: 1 })).stderr).toMatch(
        /VOLUME_MOVE_UNDER_WAY.*default\/data from agent-1 to agent-2/s,
      );
      expect((await cli.run(['restart', '--yes'], { expect: 1 })).stderr).toContain('VOLUME_MOVE_UNDER_WAY');
      expect(await isCordoned('agent-1')).toBe(true);
      expect((await afterKilled(cli, ['repair', '--yes'])).code).toBe(0);
      expect([await expectWhole(), await isCordoned('agent-1')]).toEqual(['agent-1', false]);
    });

    test('leave no tar on the old node after a killed run and a repair', variant, async () => {
      await provision('data');
      await deploy(['data']);
      await on(lab, 'agent-1', 'cp /bin/sleep /opt/hangs');
      await shim('agent-1', 'tar', '[ "$1" != -c ] || exec /opt/hangs 600; exec /usr/bin/tar "$@"');
      const hanging = () => on(lab, 'agent-1', 'pgrep -cx hangs; true');
      const running = lab.cli.start(['remove', 'agent-1', '--yes']);
      await expect.poll(hanging, slowly).toBe('1');
      running.kill('SIGKILL');
      await running.ended;
      expect(await hanging()).toBe('1');
      expect((await afterKilled(lab.cli, ['repair', '--yes'])).code).toBe(0);
      expect([await hanging(), await expectWhole()]).toEqual(['0', 'agent-1']);
    });

    test('are whole after a run that was killed at any point', {
      ...variant,
      timeout: 1_800_000,
    }, async () => {
      await provision('data');
      await deploy(['data']);
      const cli = await elsewhere();
      let [node, rows, at] = ['agent-1', 'rows', 0];
      for (; ; at += 1) {
        const removal = ['remove', node, '--yes', '--output', 'json'];
        const { point } = await killedAt(lab.cli, at, removal);
        if (point === undefined) break;
        const next = await afterKilled(cli, at % 2 === 0 ? ['repair', '--yes', '--output', 'json'] : removal);
        expect(said(next), point).toMatch(at % 2 === 0 ? /^$/ : stoppedByAnchor);
        const now = await expectWhole(rows, point);
        if (at % 2 === 1) expect(now, point).toBe(other(node));
        [node, rows] = [now, `${rows}\n${at}`];
        await on(lab, node, `echo ${at} >> ${directoryOf('data')}/table`);
      }
      expect(at).toBeGreaterThan(20);
    });

    test(
      'are bound by repair to the node that has their directory, as after a restore',
      variant,
      async () => {
        await provision('data');
        await deploy(['data']);
        await on(
          lab,
          'agent-2',
          `mkdir -p ${directoryOf('data')} && echo rows > ${directoryOf('data')}/table`,
        );
        await on(lab, 'agent-1', `rm -r ${directoryOf('data')}`);
        expect((await killedAt(lab.cli, 5, ['repair', '--yes'])).point).toBe(
          'after PATCH /api/v1/persistentvolumes/pvc-data',
        );
        await expect(volumeOf('data')).rejects.toMatchObject({ status: 404 });
        expect((await afterKilled(await elsewhere(), ['repair', '--yes'])).code).toBe(0);
        expect(await expectWhole()).toBe('agent-2');
      },
    );

    test('move with their files as they were, and then the node leaves', async () => {
      await provision('data', makeOddFiles);
      await provision('wal');
      await provision('unused', 'echo old > table', 'Retain');
      await deploy(['data', 'wal']);
      await api.send('DELETE', `${pods}/anchor-agent-1`, {});
      const inData = (node: string, script: string) => on(lab, node, `cd ${directoryOf('data')}; ${script}`);
      const files = await inData('agent-1', describeFiles);
      const claim = await api.send('GET', `${claims}/data`);
      const refused = await lab.cli.run(['remove', 'agent-1', '--yes', '--volumes-to', 'server-1'], {
        expect: 64,
      });
      expect(refused.stderr).toMatch(/VOLUME_NOT_MOVABLE.*server-1: it (has a taint|does not match)/s);
      const { stdout } = await lab.cli.run(['remove', 'agent-1', '--check'], { expect: 2 });
      const plan = stdout.replace(/\s+/g, ' ');
      expect(plan).toMatch(
        /! Move the claim default\/data \(2Gi, 3\.\d MB used\) from agent-1 to agent-2: StatefulSet default\/db is interrupted/,
      );
      expect(plan).toMatch(/default\/unused .* no pod uses it now/);
      expect(plan).not.toMatch(/Lose access|without a node|Delete the data/);

      await shim('agent-2', 'matchpathcon', 'echo system_u:object_r:container_file_t:s0');
      await shim('agent-2', 'restorecon', 'echo "$@" >> /run/labelled');
      // An approved run stops before any danger that its plan lacks.
      expect(await onTerminal(lab.cli, ['remove', 'agent-1'], () => 'y')).toMatchObject({ code: 0 });
      expect(await inData('agent-2', describeFiles)).toBe(files);
      expect(await inData('agent-2', describeExtras)).toBe('rows true 789000000');
      expect(await on(lab, 'agent-2', `stat -c %a ${storage}; ls ${storage} | wc -l`)).toBe('700\n3');
      expect((await on(lab, 'agent-2', 'cat /run/labelled')).split('\n').sort()).toEqual([
        ...['data', 'unused', 'wal'].map((name) => `-R ${storage}/pvc-${name}.fleet-new`),
        storage,
      ]);
      await on(lab, 'agent-1', 'test ! -e /var/lib/rancher');
      expect(await Promise.all(['data', 'wal', 'unused'].map(nodeOf))).toEqual([
        'agent-2',
        'agent-2',
        'agent-2',
      ]);
      expect((await volumeOf('unused')).spec.persistentVolumeReclaimPolicy).toBe('Retain');
      expect(await api.send('GET', `${claims}/data`)).toMatchObject({
        metadata: { uid: claim.metadata.uid },
        spec: claim.spec,
        status: { phase: 'Bound' },
      });
      await expectReadyOn('agent-2');
    });
  },
);
