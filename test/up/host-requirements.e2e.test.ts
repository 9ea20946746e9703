// @module-tag variant: further cases of test/up/families.e2e.test.ts
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Finding } from '../../src/k3s/preflight/finding.ts';
import { endedAs } from './fleet-cli.ts';
import { clusterNodes, type Lab, on, startLab, untilListening } from './lab.ts';

/** Settings that name what a host lacks, from the first check to the reset. */

let lab: Lab;
const fleetConfig = '/etc/rancher/k3s/config.yaml.d/90-fleet.yaml';
const sysctlFile = '/etc/sysctl.d/zz-fleet-k3s-kubelet.conf';
const parameters = ['vm/overcommit_memory', 'vm/panic_on_oom', 'kernel/panic', 'kernel/panic_on_oops'];

beforeAll(async () => {
  lab = await startLab({ servers: 1, agents: 1 });
  // The nodes share the kernel of this machine, so each parameter is hidden behind a file.
  await on(
    lab,
    'server-1',
    `set -e; for name in ${parameters.join(' ')}; do echo 0 > /run/\${name#*/}; mount --bind /run/\${name#*/} /proc/sys/$name; done`,
  );
});
afterAll(async () => {
  await lab?.stop();
});

test('check and up name all of it, and change nothing', async () => {
  await lab.nodes.writeInventory({
    api_endpoint: 'k3s.invalid',
    extra_server_args: '--flannel-iface ens18 --kube-apiserver-arg audit-policy-file=/etc/audit.yaml',
    agent_config_yaml: 'default-runtime: nvidia\nnode-ip: 203.0.113.9\n',
  });
  await on(
    lab,
    'server-1',
    `set -e; echo '127.0.1.1 k3s.invalid' >> /etc/hosts
    mkdir '/srv/a disk'; mount -t tmpfs -o noexec,size=20g none '/srv/a disk'; ln -s '/srv/a disk' /var/lib/rancher
    systemd-run -q -u web systemd-socket-activate -l 80 /bin/sleep infinity; ${untilListening(80)}`,
  );
  await on(
    lab,
    'agent-1',
    `set -e; echo '127.0.1.1 k3s.invalid' >> /etc/hosts; echo pi_one > /run/name; mount --bind /run/name /proc/sys/kernel/hostname
    mkdir /run/systemd/system/k3s-agent.service.d; : > /run/systemd/system/k3s-agent.service.d/container.conf`,
  );
  const checked = await lab.cli.run(['check', '--output', 'json'], { expect: 1 });
  const { findings } = JSON.parse(checked.stdout) as { findings: Finding[] };
  const lines = findings.map(
    ({ severity, host, check, evidence }) => `${severity} ${host} ${check}: ${evidence}`,
  );
  expect(lines.filter((line) => !line.includes('kernel-parameters')).sort()).toEqual(
    [
      'error agent-1 address: it has no address 203.0.113.9; it has eth0',
      'error agent-1 kmsg',
      'error agent-1 name: it resolves k3s.invalid to 127.0.1.1',
      'error agent-1 node-name: the node name "pi_one"',
      'error agent-1 program: it has no program nvidia-container-runtime',
      'error server-1 file: it has no file /etc/audit.yaml',
      `error server-1 interface: it has no interface ens18; it has eth0 (${lab.nodes.node('server-1').address})`,
      'error server-1 mount: /srv/a disk is mounted noexec',
      'error server-1 port-takeover: systemd-socket- listens on 80/tcp',
    ].map((start) => expect.stringContaining(start)),
  );
  expect(endedAs((await lab.cli.up({ expect: 1 })).events, 'changed')).toEqual([]);
  await on(lab, 'server-1', 'rm /var/lib/rancher; systemctl stop web');
  await on(lab, 'agent-1', 'umount /proc/sys/kernel/hostname; rm -r /run/systemd/system/k3s-agent.service.d');
});

test('up sets the kernel parameters for protect-kernel-defaults', async () => {
  await lab.nodes.writeInventory({ server_config_yaml: 'protect-kernel-defaults: true\n' });
  await lab.cli.up();
  expect(await on(lab, 'server-1', `cd /proc/sys; cat ${parameters.join(' ')}`)).toBe('1\n0\n10\n1');
  expect(await on(lab, 'server-1', `cat ${sysctlFile}`)).toContain('kernel.panic=10\n');
});

test('an interface with which k3s never started leaves the node', async () => {
  await on(
    lab,
    'agent-1',
    `set -e; systemctl stop k3s-agent; rm -r /usr/local/lib/fleet/k3s-kept
    mkdir -p "$(dirname ${fleetConfig})"; echo 'flannel-iface: ens18' > ${fleetConfig}; systemctl start --no-block k3s-agent`,
  );
  await lab.cli.up();
  expect(await on(lab, 'agent-1', `cat ${fleetConfig}`)).not.toContain('ens18');
  expect((await clusterNodes(lab.cli))['agent-1']?.ready).toBe(true);
  await lab.cli.plan({ expect: 0 });
});

test('reset removes the file for the next boot', async () => {
  await lab.cli.run(['reset', '--yes', '--confirm', 'k3s-ansible'], { expect: 0 });
  await on(lab, 'server-1', `test ! -e ${sysctlFile}`);
});
