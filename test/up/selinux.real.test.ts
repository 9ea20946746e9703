import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { realReleases, testedReleases } from '../fleet/k3s-artifacts.ts';
import { selinuxDisk, selinuxPackagesDirectory } from '../fleet/selinux-disk.ts';
import { removeDefaultRoute } from '../fleet/selinux-node.ts';
import { endedAs, ofKind } from './fleet-cli.ts';
import { expectPodWrites, SelinuxWatch, startWriter, writeBundle } from './selinux-lab.ts';
import { startVirtualLab, type VirtualLab } from './virtual-lab.ts';

/** The life of a factory's server: SELinux enforcing, no default route, everything from a bundle. Each test continues from the one before. */

const { first, patch, minor } = testedReleases;
const next = patch || minor;
const vip = '10.0.2.100';
const lacksInputs = realReleases() === undefined || selinuxPackagesDirectory() === undefined;

describe.skipIf(lacksInputs)(
  'with SELinux enforcing (needs FLEET_TEST_K3S_DIR and FLEET_TEST_SELINUX_DIR)',
  () => {
    let directory: string;
    let lab: VirtualLab;
    let watch: SelinuxWatch;
    const kubectl = (args: string) => lab.node.run(`k3s kubectl ${args}`);
    const kubeletVersion = () => kubectl('get node server-1 -o jsonpath={.status.nodeInfo.kubeletVersion}');
    const changedByUp = async () => endedAs((await lab.fleet('up', '--yes')).events, 'changed');

    async function expectServes(): Promise<void> {
      await expectPodWrites(lab.node);
      await watch.expectSound();
      expect(await lab.node.run(`ip -o addr show to ${vip}`)).toContain('deprecated');
      expect(await lab.node.run('ip route show default')).toBe('');
      // The API answers the host itself at its Service's address.
      expect(
        await lab.node.run('curl -sk -m 60 https://10.43.0.1/cacerts https://10.43.0.1/version'),
      ).toContain('401');
    }

    beforeAll(async () => {
      directory = await mkdtemp(path.join(tmpdir(), 'fleet-test-selinux-'));
      const bundle = path.join(directory, 'bundle');
      await writeBundle(bundle, [first, next]);
      lab = await startVirtualLab({
        disk: await selinuxDisk('base'),
        vars: {
          airgap_dir: bundle,
          api_vip: vip,
          // Each add-on costs an emulated processor minutes.
          server_config_yaml: `disable: [traefik, servicelb, metrics-server]
disable-helm-controller: true
disable-network-policy: true
`,
        },
      });
      await removeDefaultRoute(lab.node);
      watch = await SelinuxWatch.begin(lab.node);
    });
    afterAll(async () => {
      await lab?.node.stop();
      await rm(directory, { recursive: true, force: true });
    });

    test('up installs the policy and k3s, and keepalived marks the virtual IP', async () => {
      const { events } = await lab.fleet('up', '--yes');
      expect.soft(ofKind(events, 'warning').map(({ code }) => code)).not.toContain('API_VIP_NOT_DEPRECATED');
      await startWriter(lab.node);
      await expectServes();
    });

    test('up changes nothing the second time, also after a relabel', async () => {
      await lab.node.run('restorecon -R /usr/local/bin /usr/local/lib');
      expect(await changedByUp()).toEqual([]);
    });

    test('an upgrade', async () => {
      await lab.node.writeInventory({ k3s_version: next });
      await lab.fleet('up', '--yes');
      expect(await kubeletVersion()).toBe(next);
      await expectServes();
    });

    test('a reboot, although the binary has lost its label', async () => {
      const boot = await lab.node.bootId();
      await lab.node.run('chcon -t lib_t /usr/local/bin/k3s');
      await lab.fleet('reboot', '--yes');
      expect(await lab.node.bootId()).not.toBe(boot);
      await expectServes();
    });

    test('a restore', async () => {
      await lab.fleet('snapshot', 'save', 'manual');
      const name = await lab.node.run(
        'cd /var/lib/rancher/k3s/server/db/snapshots && ls manual-*.sqlite.tar',
      );
      await kubectl('create configmap later');
      await lab.fleet('snapshot', 'restore', name, '--yes', '--confirm', 'k3s-ansible');
      expect(await kubectl('get configmap later --ignore-not-found')).toBe('');
      await expectServes();
      expect(await changedByUp()).toEqual([]);
    });

    test('reset takes k3s, its policy and the route away', async () => {
      await lab.fleet('reset', '--yes', '--confirm', 'k3s-ansible');
      await watch.expectSound('removed');
      expect(
        await lab.node.run(
          "ip route show 10.43.0.0/16; rpm -qa k3s-selinux; find /etc /usr/local /usr/libexec -name '*fleet-*'",
        ),
      ).toBe('');
    });
  },
);
