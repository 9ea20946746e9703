import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { parse, stringify } from 'yaml';
import { realReleases } from '../fleet/k3s-artifacts.ts';
import { FleetCli } from './fleet-cli.ts';
import { afterKilled, killedAt } from './killed-move.ts';
import { type Lab, on, startLab } from './lab.ts';
import { postgresArchive, postgresManifest, query, RowWriter } from './postgres.ts';
import { busybox, patiently, storage } from './shop.ts';

/** A pod without a controller on each agent stops the drain that follows a move, so that the nodes stay for the next test. */
describe.skipIf(realReleases() === undefined)('the move of PostgreSQL under writes', () => {
  const agents = ['agent-1', 'agent-2'];
  let lab: Lab;
  let writer: RowWriter;

  const kubectl = (args: string) => on(lab, 'server-1', `k3s kubectl ${args}`);
  const sql = (text: string) => query(lab.nodes.node('server-1'), text);
  const other = (agent: string): string => agents.find((one) => one !== agent) ?? '';
  const nodeOfVolume = () => kubectl('get pv -o jsonpath={.items[0].spec.nodeAffinity..values[0]}');
  const entriesOn = (node: string) => on(lab, node, `ls -A ${storage} 2> /dev/null; true`);
  const identity = () =>
    kubectl(
      `get pvc,pv,statefulset -o jsonpath='{range .items[*]}{.metadata.name} {.spec.claimRef.uid} {.metadata.generation} {.spec.persistentVolumeReclaimPolicy} {.status.phase};{end}'`,
    );
  let before: string;

  beforeAll(async () => {
    const vars = {
      server_config_yaml: 'disable: [traefik, servicelb, metrics-server]',
      cluster_context: 'shop',
    };
    lab = await startLab({ servers: 1, agents: 2, vars });
    const archive = join(lab.nodes.directory, 'postgres.tar');
    await writeFile(archive, await postgresArchive());
    const copy = `src=${archive} dest=/var/lib/rancher/k3s/agent/images/`;
    await lab.cli.run(['run', 'all', '--become', '-m', 'copy', '-a', copy], { expect: 0 });
    await lab.cli.up();
    for (const agent of agents) {
      await kubectl(`label node ${agent} disk=ssd`);
      const overrides = JSON.stringify({ spec: { nodeName: agent, terminationGracePeriodSeconds: 0 } });
      await vi.waitFor(
        async () => kubectl(`run anchor-${agent} --image ${busybox} --overrides '${overrides}' -- sleep 1d`),
        patiently,
      );
    }
    await kubectl(`apply -f - <<'END'${postgresManifest}END`);
    await vi.waitFor(() => sql('create table rows (id uuid primary key)'), patiently);
    writer = new RowWriter(lab.nodes.node('server-1'));
    before = await identity();
  });

  afterAll(async () => {
    await writer?.stop();
    await lab?.stop();
  });

  /** The database takes writes again, and has every row that it has acknowledged, in one copy. @returns its node */
  async function expectAllRows(where = ''): Promise<string> {
    const count = writer.acknowledged.length;
    await vi.waitUntil(() => writer.acknowledged.length > count + 20, patiently);
    const acknowledged = [...writer.acknowledged];
    const rows = new Set(sql('select id from rows').split('\n'));
    const node = await nodeOfVolume();
    process.stderr.write(`${where}: on ${node}, with ${acknowledged.length} acknowledged rows\n`);
    expect(
      acknowledged.filter((id) => !rows.has(id)),
      where,
    ).toEqual([]);
    expect([await entriesOn(node), await entriesOn(other(node))], where).toEqual([
      expect.stringMatching(/^pvc-\S+_data-db-0$/),
      '',
    ]);
    expect(await identity(), where).toBe(before);
    return node;
  }

  test('is undone when the disk of the target fills up', async () => {
    const from = await nodeOfVolume();
    const to = other(from);
    await on(lab, to, `mkdir -p ${storage} && mount -t tmpfs -o size=200m tmpfs ${storage}`);
    onTestFinished(async () => void (await on(lab, to, `umount ${storage}`)));
    const running = lab.cli.start(['remove', from, '--yes', '--output', 'json']);
    await running.until(({ kind }) => kind === 'run-started');
    await on(lab, to, `mount -o remount,size=10m ${storage}`);
    const { code, stdout } = await running.ended;
    expect([code, stdout]).toEqual([
      1,
      expect.stringMatching(/VOLUME_NOT_MOVED.*(No space left|Wrote only)/),
    ]);
    expect(await expectAllRows('a full disk')).toBe(from);
  });

  test('is undone when its pod cannot start on the target', async () => {
    const from = await nodeOfVolume();
    const images = (args: string) => on(lab, other(from), `k3s ctr -n k8s.io images ${args}`);
    await images('rm docker.io/library/postgres:debian');
    onTestFinished(async () => void (await images('import /var/lib/rancher/k3s/agent/images/postgres.tar')));
    const { stdout, stderr } = await lab.cli.run(['remove', from, '--yes'], { expect: 1 });
    process.stderr.write(stdout + stderr);
    expect(stdout + stderr).toMatch(/VOLUME_NOT_MOVED.*cannot be pulled/s);
    expect(await expectAllRows('a missing image')).toBe(from);
  });

  test('loses no row wherever it is killed', { timeout: 3_600_000 }, async () => {
    const cli = await FleetCli.make(lab.nodes.directory, lab.nodes.inventoryPath);
    let at = 0;
    for (; ; at += 1) {
      const from = await nodeOfVolume();
      const removal = ['remove', from, '--yes'];
      const { point } = await killedAt(lab.cli, at, removal);
      if (point === undefined) break;
      const isRepeated = at % 3 === 1;
      const { code, stdout, stderr } = await afterKilled(cli, isRepeated ? removal : ['repair', '--yes']);
      if (isRepeated)
        expect([code, stdout + stderr], point).toEqual([1, expect.stringContaining(`anchor-${from}`)]);
      else expect(code, `${point}\n${stdout}${stderr}`).toBe(0);
      const node = await expectAllRows(`killed ${point}`);
      if (isRepeated) expect(node, point).toBe(other(from));
    }
    expect(at).toBeGreaterThan(20);
  });

  test('lasts through the restore of an older snapshot, and the provisioner deletes the volume on its new node', async () => {
    const from = await expectAllRows('before the removal');
    await kubectl(`delete pod anchor-${from}`);
    await lab.cli.run(['snapshot', 'save', 'older'], { expect: 0 });
    const [, snapshot = ''] =
      /(older-\S+)/.exec((await lab.cli.run(['snapshot', 'ls'], { expect: 0 })).stdout) ?? [];
    process.stderr.write((await lab.cli.run(['remove', from, '--check'], { expect: 2 })).stdout);
    process.stderr.write((await lab.cli.run(['remove', from, '--yes'], { expect: 0 })).stdout);
    await on(lab, from, `test ! -e ${storage}`);
    expect(await expectAllRows('removed')).toBe(other(from));

    const inventory = parse(await readFile(lab.nodes.inventoryPath, 'utf8'));
    delete inventory.k3s_cluster.children.agent.hosts[from];
    await writeFile(lab.nodes.inventoryPath, stringify(inventory));
    process.stderr.write(
      (await lab.cli.run(['snapshot', 'restore', snapshot, '--confirm', 'shop', '--yes'], { expect: 0 }))
        .stdout,
    );
    expect(await expectAllRows('restored')).toBe(other(from));

    await kubectl('delete statefulset/db pvc/data-db-0');
    await vi.waitFor(async () => expect(await entriesOn(other(from))).toBe(''), patiently);
  });
});

const claim = (name: string, annotations = '{}'): string => `---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: ${name}, annotations: ${annotations}}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}`;

/** Each start of its pod adds a line to the file `starts` in each volume. */
const deployment = (name: string, claims: readonly string[]): string => `---
apiVersion: apps/v1
kind: Deployment
metadata: {name: ${name}}
spec:
  selector: {matchLabels: {app: ${name}}}
  template:
    metadata: {labels: {app: ${name}}}
    spec:
      nodeSelector: {disk: ssd}
      terminationGracePeriodSeconds: 1
      securityContext: {runAsUser: 1000, fsGroup: 2000}
      containers:
      - name: main
        image: ${busybox}
        command: [sh, -c, 'for d in /data/*; do echo start >> $d/starts; done; sleep 1d']
        volumeMounts: [${claims.map((one) => `{name: ${one}, mountPath: /data/${one}, subPath: part}`)}]
      volumes: [${claims.map((one) => `{name: ${one}, persistentVolumeClaim: {claimName: ${one}}}`)}]`;

test.skipIf(realReleases() === undefined)(
  'the volumes of a server whose k3s has stopped move to the other, which has another node name',
  async () => {
    const vars = {
      server_config_yaml: 'disable: [traefik, servicelb, metrics-server]',
      extra_server_args: '--default-local-storage-path /srv/volumes',
    };
    await using lab = await startLab({ servers: 3, vars });
    const kubectl = (args: string) => on(lab, 'server-1', `k3s kubectl ${args}`);
    await on(lab, 'server-1', 'hostname nas');
    await lab.cli.up();
    await kubectl('label node server-3 disk=ssd');
    const objects = [
      claim('a'),
      claim('b', '{volumeType: hostPath}'),
      claim('idle'),
      deployment('web', ['a', 'b']),
      deployment('idle', ['idle']),
    ];
    await kubectl(`apply -f - <<'END'\n${objects.join('\n')}\nEND`);
    await kubectl('rollout status deployment');
    await kubectl('scale deployment idle --replicas 0');
    await kubectl('label node nas disk=ssd');
    await kubectl('wait --for=delete pod -l app=idle');
    await on(lab, 'server-3', 'systemctl stop k3s');
    await kubectl('wait node server-3 --for=condition=Ready=Unknown --timeout=120s');
    const refused = await lab.cli.run(['remove', 'server-3', '--yes'], { expect: 64 });
    const [, advice = ''] = /VOLUME_NOT_MOVABLE.*`fleet (.*)`/s.exec(refused.stderr) ?? [];
    await lab.cli.run([...advice.split(' '), '--yes'], { expect: 0 });
    process.stderr.write((await lab.cli.run(['remove', 'server-3', '--yes'], { expect: 0 })).stderr);
    expect(
      await on(
        lab,
        'server-1',
        'for d in /srv/volumes/*; do echo "$(echo $d | cut -d_ -f3) $(wc -l < $d/part/starts)"; done | sort',
      ),
    ).toBe('a 2\nb 2\nidle 1');
    expect(await on(lab, 'server-3', 'ls -A /srv/volumes')).toBe('');
    expect(await kubectl('get pv -o jsonpath={..values[0]}')).toBe('nas nas nas');
    await kubectl('delete deployment,pvc --all');
    await vi.waitFor(async () => expect(await on(lab, 'server-1', 'ls -A /srv/volumes')).toBe(''), patiently);
  },
);
