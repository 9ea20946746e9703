import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { testedReleases } from '../fleet/k3s-artifacts.ts';
import { selinuxDisk, selinuxPackagesDirectory } from '../fleet/selinux-disk.ts';
import { writeBundle } from './selinux-lab.ts';
import { startVirtualLab } from './virtual-lab.ts';

test.skipIf(selinuxPackagesDirectory() === undefined)(
  'a base policy that lacks what container-selinux needs stops up before k3s (needs FLEET_TEST_SELINUX_DIR)',
  async () => {
    const directory = await mkdtemp(path.join(tmpdir(), 'fleet-test-selinux-'));
    onTestFinished(() => rm(directory, { recursive: true, force: true }));
    const bundle = path.join(directory, 'bundle');
    await writeBundle(bundle, [testedReleases.first]);
    const lab = await startVirtualLab({ disk: await selinuxDisk('base'), vars: { airgap_dir: bundle } });
    onTestFinished(() => lab.node.stop());
    // The module container refers to types of this one.
    await lab.node.run('semodule -d virt');

    const failure = await lab.fleet('up', '--yes').then(() => 'up succeeded', String);
    expect(failure).toContain('Failed to resolve');
    expect(failure).toContain('the modules need a newer selinux-policy and selinux-policy-targeted');
    expect(await lab.node.run('ls /usr/local/bin /etc/systemd/system')).not.toContain('k3s');
  },
);
