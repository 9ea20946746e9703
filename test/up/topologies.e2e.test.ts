import { readFile, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { variant } from '../fleet/variants.ts';
import { type Ended, endedAs, ofKind } from './fleet-cli.ts';
import { clusterNodes, type Lab, on, serviceStarts, startLab } from './lab.ts';
import { ReadyzWatch } from './readyz-watch.ts';
import { onTerminal } from './terminal.ts';

/** A cluster that grows from one server to five and shrinks back to one, by changes of the inventory. */

let lab: Lab;
let ca: string;

beforeAll(async () => {
  lab = await startLab({ servers: 4, agents: 2 });
});

afterAll(async () => {
  await lab?.stop();
});

interface Groups {
  k3s_cluster: { children: Record<string, { hosts: Record<string, unknown> }> };
}

/** Writes an inventory with these servers, in this order, and these agents. */
async function inventory(servers: readonly string[], agents: readonly string[]): Promise<void> {
  const written = parse(lab.nodes.inventoryText()) as Groups;
  const hosts = Object.assign({}, ...Object.values(written.k3s_cluster.children).map((group) => group.hosts));
  const group = (names: readonly string[]) => ({
    hosts: Object.fromEntries(names.map((name) => [name, hosts[name]])),
  });
  written.k3s_cluster.children = { server: group(servers), agent: group(agents) };
  await writeFile(lab.nodes.inventoryPath, stringify(written, { lineWidth: 0 }));
}

const wavesOf = (ended: Ended): string[] =>
  ofKind(ended.events, 'wave-started').map(({ wave, hosts }) => `${wave} ${hosts.join(' ')}`);

const announced = (ended: Ended): string[] =>
  ofKind(ended.events, 'waves-planned').flatMap(({ waves }) =>
    waves.map(({ wave, hosts }) => `${wave} ${hosts.join(' ')}`),
  );

/** Runs `up`, and expects the waves of the plan, no change of k3s on hosts in no wave, and nothing left to do. */
async function upAsPlanned(): Promise<Ended> {
  const plan = await lab.cli.plan({ expect: 2 });
  const inWaves = ofKind(plan.events, 'waves-planned').flatMap(({ waves }) =>
    waves.flatMap(({ hosts }) => hosts),
  );
  expect(
    endedAs(plan.events, 'would-change').filter(
      (task) => task.endsWith(': Start or restart k3s') && !inWaves.includes(task.split(':')[0] ?? ''),
    ),
  ).toEqual([]);
  const up = await lab.cli.up();
  expect(wavesOf(up)).toEqual(announced(plan));
  await lab.cli.plan({ expect: 0 });
  return up;
}

/** The names of the voting servers and of the other nodes. Expects all of them to be Ready. */
async function members(): Promise<{ voters: string[]; agents: string[] }> {
  const nodes = Object.entries(await clusterNodes(lab.cli));
  expect(nodes.filter(([, { ready, cordoned }]) => !ready || cordoned)).toEqual([]);
  return {
    voters: nodes.flatMap(([name, { voter }]) => (voter === true ? [name] : [])).sort(),
    agents: nodes.flatMap(([name, { voter }]) => (voter === undefined ? [name] : [])).sort(),
  };
}

const caOf = (node: string): Promise<string> =>
  on(lab, node, 'sha256sum < /var/lib/rancher/k3s/server/tls/server-ca.crt');

const kubectl = (args: string): Promise<string> => on(lab, 'server-1', `k3s kubectl ${args}`);
const tableOf = (claim: string): string => `/var/lib/rancher/k3s/storage/pvc-${claim}_default_${claim}/table`;

/** As the local-path provisioner makes it. */
async function provision(claim: string, node: string): Promise<void> {
  await on(lab, node, `mkdir -p "$(dirname ${tableOf(claim)})" && echo rows > ${tableOf(claim)}`);
  const matchExpressions = [{ key: 'kubernetes.io/hostname', operator: 'In', values: [node] }];
  const resources = { requests: { storage: '2Gi' } };
  const accessModes = ['ReadWriteOnce'];
  const objects = [
    {
      kind: 'PersistentVolumeClaim',
      metadata: { name: claim, namespace: 'default' },
      spec: { accessModes, resources, storageClassName: '', volumeName: `pvc-${claim}` },
    },
    {
      kind: 'PersistentVolume',
      metadata: { name: `pvc-${claim}` },
      spec: {
        accessModes,
        capacity: resources.requests,
        local: { path: dirname(tableOf(claim)) },
        claimRef: { namespace: 'default', name: claim },
        nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } },
      },
    },
  ];
  for (const object of objects)
    await kubectl(
      `create --validate=false -f - <<'END'\n${JSON.stringify({ apiVersion: 'v1', ...object })}\nEND`,
    );
}

/** What a pod needs to return to its volume on agent-1. */
async function expectVolumeUsable(): Promise<void> {
  expect(await on(lab, 'agent-1', `cat ${tableOf('db')}`)).toBe('rows');
  expect(await kubectl(`get node agent-1 -o jsonpath='{.metadata.labels.disk} {.spec.taints[*].key}'`)).toBe(
    'ssd db',
  );
}

test('one server keeps its data in SQLite; both agents join at the same time', async () => {
  await inventory(['server-1'], ['agent-1', 'agent-2']);
  expect(wavesOf(await upAsPlanned())).toEqual(['bootstrap server-1', 'join agent-1 agent-2']);
  await on(lab, 'server-1', 'test -e /var/lib/rancher/k3s/server/db/state.db');
  expect(await members()).toEqual({ voters: [], agents: ['agent-1', 'agent-2', 'server-1'] });
  ca = await caOf('server-1');
});

test.each([
  ['agent-1', 'k3s'],
  ['server-1', 'k3s-agent'],
])('a stray unit on %s is named, and its removal leaves nothing to change', variant, async (host, unit) => {
  await inventory(['server-1'], ['agent-1', 'agent-2']);
  await lab.cli.up();
  const path = `/etc/systemd/system/${unit}.service`;
  const text = '[Service]\nExecStart=/bin/sleep infinity\n[Install]\nWantedBy=multi-user.target';
  await on(lab, host, `echo '${text}' > ${path}; systemctl enable --quiet --now ${unit}`);
  let shown = '';
  for (const command of [['check'], ['plan'], ['up', '--yes']]) {
    const { stdout, stderr } = await lab.cli.run(command, { expect: 1 });
    shown = (stdout + stderr).replace(/\s+/g, ' ');
    expect(shown).toContain(`but it has ${path}`);
    expect(shown).not.toMatch(/Remove k3s and|Delete the node/);
  }
  await on(lab, host, /`(sudo systemctl .*?)`/.exec(shown)?.[1]?.replaceAll('sudo ', '') ?? 'false');
  await lab.cli.plan({ expect: 0 });
});

test('two more servers: the data is migrated to etcd, then they join one after the other; agents are not restarted', async () => {
  const before = await serviceStarts(lab, lab.nodes.node('agent-1'));
  await inventory(['server-1', 'server-2', 'server-3'], ['agent-1', 'agent-2']);
  expect(wavesOf(await upAsPlanned())).toEqual(['migrate server-1', 'join server-2', 'join server-3']);
  expect(await members()).toEqual({
    voters: ['server-1', 'server-2', 'server-3'],
    agents: ['agent-1', 'agent-2'],
  });
  expect(await serviceStarts(lab, lab.nodes.node('agent-1'))).toEqual(before);
});

test('a fourth server joins, and an agent becomes the fifth, without a loss of the quorum', async () => {
  await provision('db', 'agent-1');
  await kubectl('label node agent-1 disk=ssd');
  await kubectl('taint node agent-1 db:PreferNoSchedule');
  // Its volume is tied to the name of its Node.
  await on(lab, 'agent-1', 'hostname renamed');
  await inventory(['server-1', 'server-2', 'server-3', 'server-4', 'agent-1'], ['agent-2']);
  const watch = await ReadyzWatch.start(lab.nodes.servers.slice(0, 3), lab.cli.kubeconfig);
  try {
    expect(wavesOf(await upAsPlanned())).toEqual(['join server-4', 'convert agent-1']);
  } finally {
    await watch.stop();
  }
  expect(watch.mostAway).toBeLessThanOrEqual(1);
  expect(await members()).toEqual({
    voters: ['agent-1', 'server-1', 'server-2', 'server-3', 'server-4'],
    agents: ['agent-2'],
  });
  await expectVolumeUsable();
});

test('the removal of the server whose node_ip is api_endpoint warns', async () => {
  const before = await readFile(lab.nodes.inventoryPath, 'utf8');
  onTestFinished(() => writeFile(lab.nodes.inventoryPath, before));
  const address = lab.nodes.node('server-4').address.replace(/\d+$/, '250');
  const changed = parse(before);
  changed.k3s_cluster.children.server.hosts['server-4'].node_ip = address;
  await writeFile(lab.nodes.inventoryPath, stringify(changed, { lineWidth: 0 }));
  const { stderr } = await lab.cli.run(['remove', 'server-4', '--check', '-e', `api_endpoint=${address}`]);
  expect(stderr).toContain('ENDPOINT_LEAVES');
});

test('the removal of a host with a volume needs --delete-volumes and the name of the cluster, and takes the claim too', async () => {
  await provision('logs', 'server-4');
  // An old copy, whose claim belongs to another node.
  await on(lab, 'server-4', `mkdir -p ${dirname(tableOf('db'))}`);
  const remove = (expect: number, ...flags: string[]) =>
    lab.cli.run(['remove', 'server-4', ...flags], { expect });
  const { stdout } = await remove(2, '--check');
  expect(stdout).toMatch(/! Delete the data of the claim default\/logs \(2Gi, [\d.]+ kB used\) on server-4/);
  expect(stdout).not.toContain('Lose access');
  const refused = await remove(64, '--yes');
  expect(refused.stderr).toMatch(
    /DATA_WOULD_BE_DELETED.*default\/logs \(2Gi\).*--delete-volumes --confirm /s,
  );
  const name = /--confirm (\S+)/.exec(refused.stderr)?.[1] ?? '';
  expect((await remove(64, '--confirm', name)).stderr).toContain('DATA_WOULD_BE_DELETED');
  expect((await remove(64, '--yes', '--delete-volumes')).stderr).toContain('needs the name of the cluster');
  expect((await remove(64, '--delete-volumes', '--confirm', 'other')).stderr).toContain('WRONG_CLUSTER');
  expect((await members()).voters).toContain('server-4');
  expect((await onTerminal(lab.cli, ['remove', 'server-4', '--delete-volumes'], () => name)).code).toBe(0);
  await on(lab, 'server-4', 'test ! -e /var/lib/rancher');
  expect(await kubectl('get pv,pvc -o name')).toBe('persistentvolume/pvc-db\npersistentvolumeclaim/db');
});

test('back to three servers: one becomes an agent again, and keeps its volume; the cluster stays the same', async () => {
  await inventory(['server-1', 'server-2', 'server-3'], ['agent-1', 'agent-2']);
  expect(wavesOf(await upAsPlanned())).toEqual(['convert agent-1']);
  expect(await members()).toEqual({
    voters: ['server-1', 'server-2', 'server-3'],
    agents: ['agent-1', 'agent-2'],
  });
  for (const server of ['server-1', 'server-2', 'server-3']) expect(await caOf(server), server).toBe(ca);
  await expectVolumeUsable();
});

test('a wiped first server joins the others again, and does not form a second cluster', async () => {
  const first = 'server-1';
  // It starts again before it is repaired, without the settings that made it join.
  await on(
    lab,
    first,
    'systemctl kill -s KILL k3s; systemctl stop k3s; rm -rf /var/lib/rancher /etc/rancher; systemctl start k3s',
  );
  const status = await lab.cli.run(['status'], { expect: 1 });
  expect(status.stdout).toMatch(/^server-2 +server +ready .* voter /m);
  expect(status.stderr).toContain('server-1 is not ready: it belongs to a separate cluster.');
  const refused = await lab.cli.run(['up', '--yes', '--output', 'json'], { expect: 1 });
  expect(endedAs(refused.events, 'changed')).toEqual([]);
  for (const { stdout, stderr } of [status, refused])
    expect(stdout + stderr).toContain('Take the other servers out of the inventory.');
  await on(
    lab,
    first,
    `systemctl kill -s KILL k3s; systemctl disable --now k3s 2> /dev/null
       rm -rf /var/lib/rancher /etc/rancher /etc/systemd/system/k3s* /usr/local/bin/*; systemctl daemon-reload`,
  );
  const plan = await lab.cli.run(['plan', '--diff'], { expect: 2 });
  expect(plan.stdout).not.toContain('cluster-init');
  await lab.cli.up();
  for (const server of ['server-1', 'server-2', 'server-3']) expect(await caOf(server), server).toBe(ca);
  const nodes = await clusterNodes(lab.cli);
  expect(Object.keys(nodes).sort()).toEqual(['agent-1', 'agent-2', 'server-1', 'server-2', 'server-3']);
  for (const [name, { ready, voter }] of Object.entries(nodes)) {
    expect({ ready, voter }, name).toEqual({
      ready: true,
      voter: name.startsWith('server') ? true : undefined,
    });
  }
  await lab.cli.plan({ expect: 0 });
});

test(
  'from three servers to one: one is removed by command, one by the inventory; the last keeps the data and the agents',
  variant,
  async () => {
    await inventory(['server-1', 'server-2', 'server-3'], ['agent-1', 'agent-2']);
    await lab.cli.up();
    ca = await caOf('server-1');
    await lab.cli.run(['remove', 'server-3', '--yes'], { expect: 0 });
    await inventory(['server-1'], ['agent-1', 'agent-2']);
    const pruned = await lab.cli.up({ args: ['--prune'] });
    expect(wavesOf(pruned)).toEqual([]);
    expect(await members()).toEqual({ voters: ['server-1'], agents: ['agent-1', 'agent-2'] });
    await lab.cli.plan({ expect: 0 });
    expect(await caOf('server-1')).toBe(ca);
  },
);
