import { expect, test } from 'vitest';
import type { K3sPlaces } from '../../../src/k3s/facts/traces.ts';
import { absentActions, uninstallDanger } from '../../../src/k3s/removal/absent.ts';
import { k3sOtherRoleStep } from '../../../src/k3s/removal/other-role.ts';
import { k3sRollbackStep } from '../../../src/k3s/upgrade/rollback.ts';
import { install, onScratchHost, script, scriptsOf, tracesQuery } from '../node/scratch-host.ts';
import { decided, nodesOf, scriptsIn } from '../rules/inventory-of.ts';
import { noConfigFiles, plainInstallation, running, serverNode } from '../rules/seen-of.ts';

const data = '/var/lib/rancher/k3s';
const put = 'put() { for file; do mkdir -p "$(dirname "$file")"; echo x > "$file"; done; }';

/** Removes k3s from a host, and returns the line of the plan and what `then` prints afterwards. */
function removed(
  setup: string,
  then: string,
  more: Partial<K3sPlaces> = {},
): { plan: string; left: string[] } {
  const places = { dataFolder: data, systemdFolder: '/etc/systemd/system', ...more };
  const query = tracesQuery(places);
  const host = `${put}\n${install}\n${setup}`;
  const before = query.parse(onScratchHost(`${host}\n${query.text}`));
  const actions = scriptsOf(absentActions(before, places, { tailscale: true }));
  const said = onScratchHost(`${host}\n{ ${actions}\n} >&2\n${then}\n${query.text}`);
  expect(query.parse(said).paths).toEqual([]);
  const left = said.split('TRACES')[0]?.split('\n') ?? [];
  return {
    plan: uninstallDanger(before, places.dataFolder).what,
    left: left.filter((line) => line !== '').sort(),
  };
}

const files = (where: string): string => `find ${where} ! -type d`;

test('one disk for the data directory, the kubelet and the user', () => {
  const { plan, left } = removed(
    `put /srv/disk/server/token /srv/disk/data/report.csv /srv/disk/cpu_manager_state /srv/disk/containerd/containerd.log
mkdir -p /mnt/data /srv/disk/agent/containerd; mount --bind /srv/disk /mnt/data; ln -s /srv/disk /var/lib/kubelet
mount --bind /srv/disk/containerd /mnt/data/agent/containerd`,
    files('/srv'),
    { dataFolder: '/mnt/data' },
  );
  expect(left).toEqual(['/srv/disk/data/report.csv']);
  expect(plan).toContain('keep what k3s did not make: /mnt/data/data/report.csv;');
});

test('the snapshots that a restore has unpacked are deleted', () => {
  const kept = [`${data}/server/notes-1763682000`, `${data}/server/old-files-1763682000/notes`];
  const unpacked = `${data}/server/nightly-s1-1763682000 ${data}/server/db/snapshots/.fleet-restore`;
  expect(removed(`put ${kept.join(' ')} ${unpacked}`, files('/var/lib')).left).toEqual(kept);
});

test('volumes and snapshots outside of the data directory stay, and are named', () => {
  const kept = ['/mnt/backup/etcd-snapshot-s1-1763682000', '/mnt/volumes/pvc-1_shop_data/table'];
  const { plan, left } = removed(
    `put ${kept.join(' ')} ${data}/server/db/snapshots/nightly-s1-1763682000 ${data}/storage/pvc-2_shop_old/table ${data}/storage/.fleet-backup-Xy12ab/0.log`,
    files('/mnt /var/lib'),
    {
      named: [
        { kind: 'storage', path: '/mnt/volumes' },
        { kind: 'storage', path: `${data}/storage` },
        { kind: 'snapshots', path: '/mnt/backup' },
      ],
    },
  );
  expect(left).toEqual(kept);
  expect(plan).toMatch(/; keep the local volumes in \/mnt\/volumes; the snapshots in \/mnt\/backup$/);
});

test("settings, manifests and images go if they are fleet's or lead into the cluster", () => {
  const kept = [
    '/etc/rancher/k3s/config.yaml.d/10-site.yaml',
    '/etc/rancher/k3s/registries.yaml',
    '/usr/local/bin/kubectl',
    '/var/lib/cni/networks/podman/10.88.0.2',
    `${data}/agent/images/mine.tar`,
    `${data}/server/manifests/mine.yaml`,
  ];
  const { left } = removed(
    `rm /usr/local/bin/kubectl; put ${kept.join(' ')} /etc/rancher/k3s/config.yaml /var/lib/cni/networks/cbr0/10.42.0.2
ln -sf /snap/bin/kubectl /usr/local/bin/kubectl
put ${data}/server/manifests/app.yaml ${data}/agent/images/app.tar /usr/local/lib/fleet/k3s-files
echo 'sum  ${data}/server/manifests/app.yaml' > /usr/local/lib/fleet/k3s-files
echo 'sum 1 2 3 4 app.tar' > ${data}/agent/fleet-image-archives
echo '# token: none' > /etc/rancher/k3s/config.yaml.d/10-site.yaml
echo 'token: secret' > /etc/rancher/k3s/config.yaml.d/20-join.yaml`,
    files('/etc/rancher /var/lib /usr/local/bin'),
    { configFiles: ['/etc/rancher/k3s/config.yaml'] },
  );
  expect(left).toEqual(kept);
});

test('a database and a kubeconfig behind links to files go', () => {
  const { plan, left } = removed(
    `put /mnt/ssd/k3s.db /mnt/ssd/k3s.db-wal /mnt/admin.yaml; mkdir -p ${data}/server/db /etc/rancher/k3s
ln -s /mnt/ssd/k3s.db ${data}/server/db/state.db; ln -s /mnt/admin.yaml /etc/rancher/k3s/k3s.yaml`,
    files('/mnt /var/lib'),
  );
  expect(left).toEqual([`${data}/server/db/state.db`]);
  expect(plan).toMatch(/its data in .*\/mnt\/ssd\/k3s\.db.*\/mnt\/admin\.yaml, with/);
});

test('a data directory that only the config on the host still names', () => {
  const { plan, left } = removed(
    `put '/mnt/old disk/server/token' '/mnt/old disk/photo' /etc/rancher/k3s/config.yaml.d/90-fleet.yaml
echo 'data-dir: /mnt/old disk' > /etc/rancher/k3s/config.yaml.d/90-fleet.yaml`,
    files('/mnt'),
  );
  expect(left).toEqual(['/mnt/old disk/photo']);
  expect(plan).toMatch(/its data in \S+ and \/mnt\/old disk, .*did not make: \/mnt\/old disk\/photo$/);
});

test("a server that becomes an agent keeps the user's settings where k3s does not read them", async () => {
  const host = (await nodesOf({ servers: ['s1'], agents: ['a1'] }))('a1');
  const query = tracesQuery({ dataFolder: data, systemdFolder: '/etc/systemd/system', formerRole: 'server' });
  const setup = `${put}\n${install}\nput ${data}/server/token /etc/rancher/k3s/config.yaml.d/10-site.yaml`;
  const observed = {
    records: new Map(),
    there: { otherRole: true },
    former: plainInstallation,
    ...noConfigFiles,
    service: running,
    data: {},
    traces: query.parse(onScratchHost(`${setup}\n${query.text}`)),
    saved: new Map(),
    hostName: { inUse: 'a1' },
    nodes: new Map([['s1', { nodes: [serverNode('s1')] }]]),
  };
  const plan = decided(k3sOtherRoleStep, observed, host);
  const actions = scriptsOf(plan.verdict === 'change' ? plan.actions : []);
  expect(onScratchHost(`${setup}\n{ ${actions}\n} >&2\n${files('/etc/rancher /var/lib')}`)).toBe(
    '/etc/rancher/k3s/config.yaml.d/10-site.yaml.of-server\n',
  );
});

test('a change of role keeps the volumes and what names the Node', () => {
  const kept = [
    '/etc/rancher/k3s/config.yaml.d/91-fleet-node-name.yaml',
    '/etc/rancher/node/id',
    `${data}/storage/pvc-1_shop_data/table`,
  ];
  const setup = `put ${kept.join(' ')} /etc/rancher/node/password ${data}/agent/client-kubelet.crt`;
  const listing = `[ ! -e /etc/rancher ] || ${files('/etc/rancher')}; ${files('/var/lib')}`;
  const { plan, left } = removed(setup, listing, { formerRole: 'server' });
  expect(left).toEqual(kept);
  expect(plan).toMatch(/; keep the local volumes in \/var\/lib\/rancher\/k3s\/storage$/);
  expect(removed(setup, listing).left).toEqual([]);
});

test('a volume that was made after the host was observed stays', () => {
  const places = { dataFolder: data, systemdFolder: '/etc/systemd/system' };
  const query = tracesQuery(places);
  const host = `${put}\n${install}\nput ${data}/server/token`;
  const actions = scriptsOf(absentActions(query.parse(onScratchHost(`${host}\n${query.text}`)), places));
  const table = `${data}/storage/pvc-1_shop_data/table`;
  expect(onScratchHost(`${host} ${table}\n{ ${actions}\n} >&2\n${files('/var/lib')}`)).toBe(`${table}\n`);
});

test('a disk with very many files is named briefly', () => {
  const { plan } = removed(`put ${data}/server/token; cd ${data}; touch $(seq 3000)`, ':');
  expect(plan).toMatch(/more such files in \/var\/lib\/rancher\/k3s$/);
  expect(plan.length).toBeLessThan(1000);
});

test.each([
  ['RKE2 that runs', 'mkdir /run/systemd/units; ln -s 1 /run/systemd/units/invocation:rke2-agent.service'],
  [
    'kubeadm where k3s is not installed',
    'rm /usr/local/bin/* /etc/systemd/system/*; put /var/lib/kubelet/kubeadm-flags.env',
  ],
])('the kubelet and the network of %s stay', (_, setup) => {
  const kept = [
    '/etc/rancher/node/password',
    '/run/k3s/containerd/state',
    '/var/lib/kubelet/pki/kubelet.key',
  ];
  const { left } = removed(
    `${setup}; put ${kept.join(' ')} ${data}/server/token; ip link add cni0 type bridge`,
    `ls ${kept.join(' ')}; ip link show cni0 > /dev/null; [ ! -e ${data} ]`,
  );
  expect(left).toEqual(kept);
});

test("the devices and rules of Cilium and Calico go, and the host's own stay", () => {
  const { left } = removed(
    `ip link add cilium_host type veth peer name cilium_net; ip link add lxc0123456789ab type veth
ip link add cali0123456789a type veth; ip link add vxlan.calico type bridge; ip link add lxcbr0 type bridge
ip route add blackhole 10.42.1.0/26 proto 80; ip route add blackhole 10.9.0.0/16
for chain in CILIUM_INPUT cali-INPUT OWN; do iptables -N $chain; iptables -A INPUT -j $chain; done
iptables -A INPUT -p udp --dport 8472 -m comment --comment 'for cilium' -j ACCEPT
printf '#!/bin/sh\\necho "$@" >> /tmp/tailscale\\n' > /usr/local/sbin/tailscale; chmod +x /usr/local/sbin/tailscale`,
    `ip -o link | cut -d' ' -f2 | grep -E 'cil|cali|lxc'; ip route; iptables -S | grep -v '^-P'; [ ! -e /tmp/tailscale ]`,
  );
  expect(left).toEqual([
    '-A INPUT -j OWN',
    '-A INPUT -p udp -m udp --dport 8472 -m comment --comment "for cilium" -j ACCEPT',
    '-N OWN',
    'blackhole 10.9.0.0/16 ',
    'lxcbr0:',
  ]);
});

test.each([
  ['with the scripts of k3s', ':'],
  ['without them', 'rm /usr/local/bin/k3s-*.sh'],
])("the veth devices of pods go %s, and Docker's and the host's own stay", (_, setup) => {
  // A namespace that something still holds keeps its veth pair, as the peers here do.
  const { left } = removed(
    `${setup}; ip link add cni0 type bridge; ip link add docker0 type bridge
port() { ip link add "$1" type veth peer name "$2"; ip link set "$1" master "$3"; }
port veth0a1b2c3d pod0 cni0; port veth4e5f6a7b pod1 cni0; port veth0a1b2c3 container0 docker0; port lan0 far0 cni0`,
    `ip -o link | sed 's/^[0-9]*: \\([^:@]*\\).*/\\1/' | grep -E 'veth|cni|pod|docker|lan0'`,
  );
  expect(left).toEqual(['docker0', 'lan0', 'veth0a1b2c3']);
});

test("a rollback keeps the user's files and links beside their places, also after the next rollback", async () => {
  const parts = '/etc/rancher/k3s/config.yaml.d';
  const host = (await nodesOf())('s1');
  const rollback = (...differs: string[]): string => {
    const service = { ...running, newerThanStart: differs };
    const kept = { version: 'v1.33.4+k3s1', invocation: service.invocation, differs };
    const observed = { service, kept, hostName: { inUse: 's1', configured: 's1' }, nodes: new Map() };
    return script(scriptsIn(k3sRollbackStep.plan(observed as never, {}, host)));
  };
  const said = onScratchHost(`${put}; kept=/usr/local/lib/fleet/k3s-kept
put $kept/a/files/etc/rancher/k3s/config.yaml ${parts}/90-fleet.yaml; echo a > $kept/current
echo mine > ${parts}/50-mine.yaml; echo linked > /srv/config.yaml; ln -s /srv/config.yaml /etc/rancher/k3s/config.yaml
${rollback(`${parts}/50-mine.yaml`, '/etc/rancher/k3s/config.yaml')}
${rollback(`${parts}/90-fleet.yaml`)}
cat ${parts}/* /etc/rancher/k3s/config.yaml /etc/rancher/k3s/config.yaml.rejected-*; [ ! -e ${parts}/50-mine.yaml ]`);
  expect(said).toBe('mine\nx\nlinked\n');
});
