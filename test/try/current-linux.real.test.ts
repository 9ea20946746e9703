import { afterAll, beforeAll, expect, test } from 'vitest';
import { quote } from '../../src/core/shell.ts';
import { companyHost, type DockerHost, startDockerHost } from './docker-host.ts';
import { resolveFromPodScript } from './pod-network.ts';

/** `fleet try` on cgroup v2 and a kernel with modules, as a user who is not root. */

let host: DockerHost;
beforeAll(async () => {
  host = await startDockerHost();
});
afterAll(async () => {
  await host?.stop();
});

const onServer = (script: string): Promise<string> =>
  host.node.run(`docker exec fleet-try-server-1 sh -ec ${quote(script)}`);

async function succeeds(args: string): Promise<string> {
  const { code, stdout, stderr } = await host.fleet(args);
  expect(code, `${stdout}${stderr}`).toBe(0);
  return stderr;
}

test('a docker exec before systemd is up stays out of the root cgroup', async () => {
  const output =
    await host.node.run(`set -e; printf '#!/bin/sh\\necho up; exec sleep infinity\\n' > /root/init; chmod 755 /root/init
    id=$(docker run -d --privileged --cgroupns private --network none -v /root/init:/sbin/init ${host.image})
    timeout 600 sh -c "until docker logs $id | grep -q up; do sleep 1; done"
    docker exec $id cat /proc/self/cgroup; docker rm -f $id > /dev/null`);
  expect(output).toBe('0::/init.scope');
});

async function startWithoutModule(): Promise<void> {
  await host.node.run('[ ! -d /sys/module/br_netfilter ] || rmmod br_netfilter');
  await succeeds(`try ${host.source}`);
  // As a kubelet does; the kernel refuses it if the root cgroup has a process.
  await onServer(`echo +cpu +cpuset +memory > /sys/fs/cgroup/cgroup.subtree_control
    modinfo br_netfilter | grep -q '^filename: */lib/modules/'`);
}

test('start 1, with br_netfilter unloaded', startWithoutModule);

test("pods resolve a name that only the host's resolver knows", async () => {
  expect(await onServer(resolveFromPodScript(companyHost.name, 'udp'))).toBe(companyHost.address);
});

test('a killed machine comes back, and pods still resolve names', async () => {
  await host.node.run('docker kill fleet-try-server-1');
  await succeeds('try');
  expect(await onServer(resolveFromPodScript(companyHost.name, 'udp'))).toBe(companyHost.address);
});

test('down leaves the kernel parameters as they were, also the inotify limit that a second machine raised', async () => {
  expect(await succeeds(`try --agents 1 ${host.source}`)).toContain(
    'fs.inotify.max_user_instances of this machine is now 8192',
  );
  expect(await host.changedKernelParameters()).toEqual(['fs.inotify.max_user_instances = 128']);
  expect(await succeeds('try down')).toContain('is 128 again');
  expect(await host.changedKernelParameters()).toEqual([]);
  expect(await host.node.run('docker ps -aq; docker volume ls -q')).toBe('');
});

test.each([2, 3, 4, 5, 6, 7, 8, 9, 10])('start %i, with br_netfilter unloaded', async () => {
  await startWithoutModule();
  // Cheaper than fleet try down, because Node is slow under software emulation.
  await host.node.run(
    'docker rm -f fleet-try-server-1 && docker volume rm fleet-try-server-1 && rm -r fleet-try .kube',
    'debian',
  );
});
