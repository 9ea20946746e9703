import { afterAll, beforeAll, expect, test } from 'vitest';
import { ofKind } from './fleet-cli.ts';
import { on, untilListening } from './lab.ts';
import { startUpgradeLab, type UpgradeLab } from './upgrade-lab.ts';

/** The plan names what a change removes or breaks in the cluster. */

const [withTraefik2, withTraefik3] = ['v1.31.5+k3s1', 'v1.32.3+k3s1'] as const;
const kube = 'k3s kubectl --cache-dir=/run/k3s/test';
const first = { extra_server_args: '--disable metrics-server' };
let lab: UpgradeLab;

beforeAll(async () => {
  lab = await startUpgradeLab({ servers: 1, agents: 1, vars: first }, [withTraefik2, withTraefik3]);
  const { stderr } = await lab.cli.run(['up', '--yes'], { expect: 0 });
  expect(stderr).not.toContain('disabled add-on');
});

afterAll(async () => {
  await lab?.stop();
});

const deletedAddons = (text: string): readonly string[] => [
  ...new Set(text.match(/(?<=! Delete the disabled add-on )[\w-]+/g)),
];

async function create(apiVersion: string, kind: string, name: string, fields: object): Promise<void> {
  const object = JSON.stringify({ apiVersion, kind, metadata: { name }, ...fields });
  await on(
    lab,
    'server-1',
    `echo '${object}' | k3s kubectl --cache-dir="$(mktemp -d)" create --validate=false -f -`,
  );
}

async function createCustom(group: string, kind: string, name: string, spec: object): Promise<void> {
  const plural = `${kind.toLowerCase()}s`;
  const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } };
  await create('apiextensions.k8s.io/v1', 'CustomResourceDefinition', `${plural}.${group}`, {
    spec: {
      group,
      scope: 'Namespaced',
      names: { plural, kind },
      versions: [{ name: 'v1', served: true, storage: true, schema }],
    },
  });
  await create(`${group}/v1`, kind, name, { spec });
}

async function warnings(exitCode: number, ...flags: string[]): Promise<Readonly<Record<string, string>>> {
  const { events } = await lab.cli.run(['plan', '--output', 'json', ...flags], { expect: exitCode });
  return Object.fromEntries(
    ofKind(events, 'warning').map(({ code, host, message }) => [code, `${host}: ${message}`]),
  );
}

test('the plan of an upgrade names what is known to break, and a plan without changes does not', async () => {
  await createCustom('traefik.containo.us', 'IngressRoute', 'old', {});
  await createCustom('traefik.io', 'IngressRoute', 'two', { routes: [{ match: 'Host(`a`, `b`)' }] });
  await createCustom('upgrade.cattle.io', 'Plan', 'servers', { version: 'v1.31.9+k3s1' });
  await create('storage.k8s.io/v1', 'StorageClass', 'nfs', { provisioner: 'example.org/nfs' });
  const setDefault = (name: string, value: boolean): string =>
    `${kube} annotate --overwrite storageclass ${name} storageclass.kubernetes.io/is-default-class=${value}`;
  await on(lab, 'server-1', `${setDefault('nfs', true)} && ${setDefault('local-path', false)}`);
  const containerd = '/var/lib/rancher/k3s/agent/etc/containerd';
  await on(lab, 'agent-1', `mkdir -p ${containerd} && echo 'version = 2' > ${containerd}/config.toml.tmpl`);
  expect(await warnings(0)).toEqual({});

  await on(
    lab,
    'agent-1',
    `mkdir -p /etc/rancher/k3s && echo 'kubelet-arg: feature-gates=KMSv2=true' > /etc/rancher/k3s/config.yaml`,
  );
  await on(lab, 'server-1', `${kube} get flowschemas.v1beta3.flowcontrol.apiserver.k8s.io`);
  await lab.write({ k3s_version: withTraefik3 });
  const refused = await lab.cli.up({ expect: 1 });
  expect(ofKind(refused.events, 'task-started')).toEqual([]);
  expect(refused.stdout).toMatch(/"K3S_SETTING".*config\.yaml has the feature gate KMSv2/);
  await on(lab, 'agent-1', 'rm /etc/rancher/k3s/config.yaml');
  const routes = await lab.cli.up({ expect: 1 });
  expect(ofKind(routes.events, 'task-started')).toEqual([]);
  expect(ofKind(routes.events, 'host-failed')[0]?.error.code).toBe('TRAEFIK_ROUTES');
  expect(await warnings(2, '--allow-removed-apis')).toMatchObject({
    REMOVED_API: expect.stringMatching(
      /v1\.32 does not serve .*flowcontrol\.apiserver\.k8s\.io\/v1beta3 flowschemas, removed in v1\.32 \(now flowcontrol\.apiserver\.k8s\.io\/v1\), requested from server-1$/,
    ),
    TRAEFIK_ROUTES: expect.stringMatching(/default\/old \(the API group.*default\/two \(Host takes/),
    UPGRADE_CONTROLLER: expect.stringContaining('default/servers asks for v1.31.9+k3s1'),
    DEFAULT_STORAGE_CLASS: expect.stringContaining('beside nfs'),
    CONTAINERD_TEMPLATE: expect.stringMatching(/^agent-1: .*config\.toml\.tmpl/),
  });
});

test('an agent of another running cluster is refused, also if --limit leaves out the servers', async () => {
  const files = '/var/lib/rancher/k3s/agent/server-ca.crt /etc/systemd/system/k3s-agent.service.env';
  await lab.write();
  // Its API still answers, under another address and with a CA file that no server has.
  await on(
    lab,
    'agent-1',
    `set -- ${files}; tar -cPf /run/agent.tar "$@"; echo >> "$1"; sed -i 's,^K3S_URL=.*,K3S_URL=https://127.0.0.9:6443,' "$2"`,
  );
  for (const command of [['up', '--yes', '--limit', 'agent-1'], ['check']]) {
    const { stdout, stderr } = await lab.cli.run(command, { expect: 1 });
    expect((stdout + stderr).replace(/\s+/g, ' ')).toContain('another running cluster');
  }
  await lab.cli.run(['plan', '-e', 'allow_takeover=agent'], { expect: 2 });
  await on(lab, 'agent-1', 'tar -xPf /run/agent.tar');
});

test('a saved plan names the add-ons that k3s deletes, and runs', async () => {
  await lab.write({ server_config_yaml: 'disable: [traefik, local-storage]' });
  const planned = await lab.cli.run(['plan', '--out', 'disable.plan'], { expect: 2 });
  expect(deletedAddons(planned.stdout)).toEqual(['local-storage', 'traefik']);
  await lab.cli.run(['up', 'disable.plan'], { expect: 0 });
  await expect
    .poll(() => on(lab, 'server-1', `${kube} get deployments -n kube-system -o name`), { timeout: 30_000 })
    .toBe('deployment.apps/coredns');
});

test('Traefik is not turned on beside a web server', async () => {
  await on(
    lab,
    'agent-1',
    `systemd-run -q -u web systemd-socket-activate -l 80 /bin/sleep infinity; ${untilListening(80)}`,
  );
  await lab.write({ server_config_yaml: 'disable: [local-storage]' });
  const { events } = await lab.cli.up({ expect: 1 });
  expect(ofKind(events, 'task-started')).toEqual([]);
  expect(ofKind(events, 'host-failed')[0]?.error.message).toContain('listens on 80/tcp');
  await lab.cli.run(['plan', '-e', 'allow_takeover=ports'], { expect: 2 });
  await on(lab, 'agent-1', 'systemctl stop web');
  await lab.write({ server_config_yaml: 'disable: [traefik, local-storage]' });
});

test('a restart names an add-on that was disabled on the host, but none that is gone', async () => {
  const parts = '/etc/rancher/k3s/config.yaml.d';
  await on(lab, 'server-1', `mkdir -p ${parts} && echo 'disable+: coredns' > ${parts}/own.yaml`);
  const { stdout } = await lab.cli.run(['restart', '--check'], { expect: 2 });
  expect(deletedAddons(stdout)).toEqual(['coredns']);
});

test('removing or pruning a Node names its volumes', async () => {
  const key = 'kubernetes.io/hostname';
  await create('v1', 'Node', 'old', { metadata: { name: 'old', labels: { [key]: 'old' } } });
  for (const node of ['agent-1', 'old']) {
    const nodeSelectorTerms = [{ matchExpressions: [{ key, operator: 'In', values: [node] }] }];
    await create('v1', 'PersistentVolume', `on-${node}`, {
      spec: {
        claimRef: { namespace: 'shop', name: 'db' },
        nodeAffinity: { required: { nodeSelectorTerms } },
      },
    });
  }
  const volumes = async (...args: string[]): Promise<readonly string[] | null> =>
    (await lab.cli.run([...args, '--check'], { expect: 2 })).stdout.match(
      /(?<=! Lose access to the PersistentVolume ).*/g,
    );
  expect(await volumes('remove', 'agent-1')).toEqual([
    'on-agent-1 (claim shop/db), which is tied to agent-1',
  ]);
  expect(await volumes('up', '--prune')).toEqual(['on-old (claim shop/db), which is tied to old']);
});
