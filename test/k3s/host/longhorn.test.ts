import { expect, test } from 'vitest';
import type { PackageState } from '../../../src/ansible/facts/package.ts';
import { k3sLonghornStep } from '../../../src/k3s/host/longhorn.ts';
import { type AnyPlan, actionsIn, decided, nodesOf, writtenBy } from '../rules/inventory-of.ts';

/** What hosts need for the volumes of Longhorn. */

const has = (manager: PackageState['manager'], ...names: readonly string[]): PackageState => ({
  manager,
  installed: new Map(names.map((name) => [name, '1'])),
  upgrades: new Map(),
  listsAgeS: 60,
});
const prepared = {
  packages: has('apt', 'open-iscsi', 'nfs-common', 'cryptsetup'),
  iscsi: 'available',
  iscsid: { active: 'active' },
  multipath: { active: 'inactive' },
  rule: { sha256: undefined },
  bootScript: { sha256: undefined },
};

/** On an agent: the charts are in the variables of the servers. */
async function told(observed: Readonly<Record<string, unknown>>): Promise<AnyPlan> {
  const host = await nodesOf({ agents: ['a1'], vars: { charts: ['longhorn'] } });
  return decided(k3sLonghornStep, { ...prepared, ...observed }, host('a1'));
}

test('nothing is asked without Longhorn', async () => {
  const host = await nodesOf({ vars: { charts: ['cert-manager'] } });
  expect(decided(k3sLonghornStep, {}, host('s1'))).toMatchObject({ verdict: 'unchanged' });
});

test('a prepared host stays as it is', async () => {
  expect(await told({})).toMatchObject({ verdict: 'unchanged' });
});

test.each([
  ['apt', 'open-iscsi', 'nfs-common'],
  ['dnf', 'iscsi-initiator-utils', 'nfs-utils'],
  ['zypper', 'open-iscsi', 'nfs-client'],
] as const)('%s installs what is missing, and iscsid starts', async (manager, iscsi, nfs) => {
  const actions = actionsIn(await told({ packages: has(manager, 'cryptsetup') })).join('\n');
  expect(actions).toContain(iscsi);
  expect(actions).toContain(nfs);
  expect(actions).toMatch(/start iscsid, now and at boot$/);
});

test('Alpine gets the programs that Longhorn runs on the host, and a shared root mount, once', async () => {
  const path = '/etc/local.d/fleet-longhorn.start';
  const plan = await told({ packages: has('apk', 'open-iscsi', 'nfs-utils', 'cryptsetup') });
  const programs = ['bash', 'curl', 'findmnt', 'blkid', 'lsblk'];
  for (const name of programs) expect(actionsIn(plan).join()).toContain(name);
  const { text, mode } = writtenBy(plan, path);
  expect([text, mode]).toEqual([expect.stringContaining('mount --make-rshared /'), '0755 root:root']);
  const packages = has('apk', 'open-iscsi', 'nfs-utils', 'cryptsetup', ...programs);
  expect(await told({ packages, bootScript: { sha256: 'x', text } })).toMatchObject({ verdict: 'unchanged' });
});

test('a stopped iscsid is started', async () => {
  expect(actionsIn(await told({ iscsid: { active: 'inactive' } }))).toEqual([
    'start iscsid, now and at boot',
  ]);
});

test('a running multipathd is told to leave the disks alone, once', async () => {
  const multipath = { active: 'active' };
  const path = '/etc/multipath/conf.d/fleet-longhorn.conf';
  const { text } = writtenBy(await told({ multipath }), path);
  expect(text).toMatch(/vendor "IET"\n\s*product "VIRTUAL-DISK"/);
  expect(await told({ multipath, rule: { sha256: 'x', text } })).toMatchObject({ verdict: 'unchanged' });
});

test('a kernel without iSCSI is refused before anything is installed', async () => {
  const observed = { iscsi: 'missing', packages: has('apt') };
  expect(await told(observed)).toMatchObject({
    verdict: 'refuse',
    because: expect.stringContaining('iscsi_tcp'),
  });
});
