import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { realReleases, testedReleases } from '../fleet/k3s-artifacts.ts';
import { type FakeFleet, startNodes } from '../fleet/nodes.ts';
import { selinuxDisk, selinuxPackagesDirectory } from '../fleet/selinux-disk.ts';
import { endedAs } from './fleet-cli.ts';
import { expectPodWrites, SelinuxWatch, startWriter, writeBundle } from './selinux-lab.ts';
import { startVirtualLab, type VirtualLab } from './virtual-lab.ts';

/**
 * A node with SELinux enforcing beside a server in a container: it is damaged, repaired and rolled back, changes its role, and is
 * restored. Pods run only with a real k3s. Each test continues from the one before.
 */

const { first, patch, minor } = testedReleases;
const next = patch || minor;
const isReal = realReleases() !== undefined;
const dropIn = '/etc/systemd/system/k3s-agent.service.d/only-first.conf';
const data = '/var/lib/rancher/k3s';

describe.skipIf(selinuxPackagesDirectory() === undefined)(
  'with SELinux enforcing (needs FLEET_TEST_SELINUX_DIR)',
  () => {
    let containers: FakeFleet;
    let lab: VirtualLab;
    let watch: SelinuxWatch;
    const changedByUp = async () => endedAs((await lab.fleet('up', '--yes')).events, 'changed');

    /** The container is always the first server. */
    async function giveRole(role: 'server' | 'agent', vars: Record<string, unknown> = {}): Promise<void> {
      const [{ name, address } = expect.unreachable()] = containers.nodes;
      await lab.node.writeInventory({
        airgap_dir: path.join(containers.directory, 'bundle'),
        api_endpoint: address,
        ...vars,
      });
      const inventory = parse(await readFile(lab.node.inventoryPath, 'utf8'));
      const virtual = inventory.k3s_cluster.children.server.hosts;
      const container = {
        ansible_host: address,
        ansible_ssh_private_key_file: containers.key,
        ansible_ssh_common_args: `-o UserKnownHostsFile=${containers.knownHostsFile} -o StrictHostKeyChecking=yes`,
      };
      inventory.k3s_cluster.children = {
        server: { hosts: { [name]: container, ...(role === 'server' ? virtual : {}) } },
        agent: { hosts: role === 'agent' ? virtual : {} },
      };
      await writeFile(lab.node.inventoryPath, stringify(inventory));
    }

    async function expectNamed(...problems: readonly string[]): Promise<void> {
      for (const command of ['check', 'status']) {
        // `status` fails until the node has reported since its restart. The error has its output.
        const stdout = await lab.fleet(command).then((ended) => ended.stdout, String);
        for (const problem of problems) expect.soft(stdout, command).toContain(problem);
      }
    }

    beforeAll(async () => {
      containers = await startNodes({ servers: 0, agents: 1 });
      await writeBundle(path.join(containers.directory, 'bundle'), [first, next]);
      lab = await startVirtualLab({
        disk: await selinuxDisk('k3s'),
        beside: containers,
        vars: {
          server_config_yaml: `cluster-init: true
disable: [traefik, servicelb, metrics-server]
disable-helm-controller: true
disable-network-policy: true
`,
        },
      });
      watch = await SelinuxWatch.begin(lab.node);
      await giveRole('agent');
      await lab.fleet('up', '--yes');
    });
    afterAll(async () => {
      await lab?.node.stop();
      await containers?.stop();
    });

    test('wrong labels and the domain that follows are named and repaired', async () => {
      await watch.expectSound();
      await lab.node.run(`chcon -t bin_t /usr/local/bin/k3s; mkdir -p ${data}/storage/pvc-1/below
chcon -R -t var_lib_t ${data}/storage; systemctl restart k3s-agent`);
      await expectNamed(
        'has the SELinux label bin_t instead of container_runtime_exec_t',
        'runs in the SELinux domain',
      );
      expect(await changedByUp()).toEqual(
        expect.arrayContaining(['server-1: SELinux labels', 'server-1: Start or restart k3s']),
      );
      await watch.forgetDenials();
      await watch.expectSound();
      expect(await changedByUp()).toEqual([]);
    });

    test('a module that is not loaded is named and loaded', async () => {
      await lab.node.run('semodule -d k3s');
      await expectNamed('the loaded policy lacks the module k3s');
      expect(await changedByUp()).toContain('server-1: SELinux policy of k3s from airgap_dir');
      await watch.forgetDenials();
      await watch.expectSound();
    });

    test('a rollback restores the binary and the unit with their labels', async () => {
      await lab.node.run(`mkdir /etc/systemd/system/k3s-agent.service.d; cat > ${dropIn} <<'END'
[Service]
ExecStartPre=/bin/sh -c '/usr/local/bin/k3s --version | grep -qF ${first}'
END
restorecon ${dropIn}`);
      await giveRole('agent', { k3s_version: next, extra_agent_args: '--kubelet-arg=max-pods=50' });
      await expect(lab.fleet('up', '--yes')).rejects.toThrow(/ROLLED_BACK/);
      expect(await lab.node.run('systemctl cat k3s-agent')).not.toContain('max-pods');
      expect(await lab.node.run('k3s --version')).toContain(first);
      await watch.expectSound();
      await lab.node.run(`rm -r ${path.dirname(dropIn)}; systemctl daemon-reload`);
    });

    test('a change of role keeps the policy, and labels the new directories', async () => {
      await giveRole('server', { k3s_version: next });
      await lab.fleet('up', '--yes');
      if (isReal) {
        await startWriter(lab.node);
        await expectPodWrites(lab.node);
      }
      await watch.expectSound();
      expect(await lab.node.run(`stat -c %C ${data} /var/lib/kubelet`)).toMatch(
        /^(\S+:container_var_lib_t:s0\n?){2}$/,
      );
      expect(await changedByUp()).toEqual([]);
    });

    test('a restore of etcd keeps the labels', async () => {
      await lab.node.run('k3s etcd-snapshot save --name own && k3s kubectl create configmap later');
      const name = await lab.node.run(`cd ${data}/server/db/snapshots && ls own-*`);
      await lab.fleet('snapshot', 'restore', name, '--yes', '--confirm', 'k3s-ansible');
      expect(await lab.node.run('k3s kubectl get configmap later --ignore-not-found')).toBe('');
      if (isReal) await expectPodWrites(lab.node);
      await watch.expectSound();
    });
  },
);
