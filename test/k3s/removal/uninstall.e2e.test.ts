import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import type { Action } from '../../../src/engine/action.ts';
import { k3sTraces } from '../../../src/k3s/facts/traces.ts';
import { absentActions } from '../../../src/k3s/removal/absent.ts';
import { StepNode } from '../../ansible/steps/on-node.ts';

/**
 * Removing k3s where something is mounted. The uninstall script is as reckless as that of k3s: it deletes whatever its folders lead to,
 * and the policy.
 */

const data = '/var/lib/rancher/k3s';
const uninstaller = '/usr/local/bin/k3s-uninstall.sh';
const places = { dataFolder: data, systemdFolder: '/etc/systemd/system' };
let node: StepNode;

beforeAll(async () => {
  node = await StepNode.start({ family: 'rocky' });
  await node.run(`mkdir -p /mnt/disk /mnt/volume /opt/seen
printf '#!/bin/sh\\necho "$@" >>/opt/seen/yum\\n' >/usr/local/sbin/yum && chmod +x /usr/local/sbin/yum`);
});
afterAll(async () => {
  await node?.stop();
});

beforeEach(async () => {
  const { stderr, code } = await node.run(`set -e; rm -f /opt/seen/*
mkdir -p ${data}/server ${data}/agent ${data}/storage '/var/lib/kubelet/pods/1/volumes/a volume' /etc/rancher/k3s
echo x >${data}/server/token; echo precious >/mnt/disk/data; echo precious >/mnt/volume/data
cat >${uninstaller} <<'END'
#!/bin/sh
rm -rf /etc/rancher/k3s \${K3S_DATA_DIR:-${data}} /var/lib/kubelet
yum remove -y k3s-selinux
rm -f ${uninstaller}
END
chmod +x ${uninstaller}`);
  expect(code, stderr).toBe(0);
});

async function remove(keepsPolicy = false): Promise<readonly Action[]> {
  const traces = k3sTraces(places);
  const look = async () => traces.parse(await node.run(traces.sh.text));
  const actions = absentActions(await look(), places, { policy: keepsPolicy });
  await node.perform(actions);
  expect(absentActions(await look(), places)).toEqual([]);
  return actions;
}

const mounted = (path: string) => node.says(`mountpoint -q '${path}' && echo yes`);
const precious = () => node.says('cat /mnt/disk/data /mnt/volume/data');

test('volumes of pods are unmounted, also below a folder that is mounted onto itself, and keep their data', async () => {
  await node.run(`mount --bind /var/lib/kubelet /var/lib/kubelet
mount --bind /mnt/volume '/var/lib/kubelet/pods/1/volumes/a volume'`);
  await remove();
  expect(await precious()).toBe('precious\nprecious');
  expect(await node.says('ls -d /var/lib/kubelet /var/lib/rancher')).toBe('');
  expect(await node.says('cat /opt/seen/yum')).toBe('remove -y k3s-selinux');
});

test('the same after an uninstallation that failed half-way', async () => {
  await node.run(`rm ${uninstaller}; mount --bind /var/lib/kubelet /var/lib/kubelet
mount --bind /mnt/volume '/var/lib/kubelet/pods/1/volumes/a volume'`);
  await remove();
  expect(await precious()).toBe('precious\nprecious');
  expect(await node.says('ls -d /var/lib/kubelet')).toBe('');
});

test('a disk for volumes stays mounted in the data folder, and the disk of the database is emptied', async () => {
  await node.run(`mount --bind /mnt/disk ${data}/storage
mkdir -p ${data}/server/db && mount -t tmpfs none ${data}/server/db && echo old >${data}/server/db/state.db`);
  await remove();
  expect(await node.says(`cat ${data}/storage/data; ls ${data} ${data}/server/db`)).toBe(
    `precious\n${data}:\nserver\nstorage\n\n${data}/server/db:`,
  );
  expect(await mounted(`${data}/storage`)).toBe('yes');
  await node.run(`umount ${data}/storage ${data}/server/db; rm -rf /var/lib/rancher`);
});

test("a host that becomes a node again keeps k3s' SELinux policy", async () => {
  await remove(true);
  expect(await node.says('cat /opt/seen/yum')).toBe('');
});
