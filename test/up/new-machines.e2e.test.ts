import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Finding } from '../../src/k3s/preflight/finding.ts';
import { endedAs, ofKind } from './fleet-cli.ts';
import { clusterNodes, type Lab, on, startLab } from './lab.ts';

/** New machines that k3s cannot run on yet: `fleet up` prepares them as the inventory lets it. */

let lab: Lab;
const boot = '/boot/firmware/cmdline.txt';

beforeAll(async () => {
  lab = await startLab({ servers: 1, agents: 2 });
  // The firmware of a Raspberry Pi disables memory cgroups. A reboot ends the mount, as the new command line would.
  await on(
    lab,
    'agent-1',
    `sed 's/^\\(memory.*\\)1$/\\10/' /proc/cgroups >/run/cgroups && mount --bind /run/cgroups /proc/cgroups &&
     mkdir -p /boot/firmware && echo 'console=tty1 rootwait' >${boot}`,
  );
  // All nodes share the clock of one kernel, so \`date\` is a program that is an hour late, until a time service starts.
  await on(
    lab,
    'agent-2',
    `printf '#!/bin/sh\\nexec /bin/date -d "-1 hour" "$@"\\n' >/usr/local/sbin/date && chmod +x /usr/local/sbin/date &&
     printf '[Service]\\nType=oneshot\\nRemainAfterExit=yes\\nExecStart=/bin/rm /usr/local/sbin/date\\n[Install]\\nWantedBy=multi-user.target\\n' >/usr/lib/systemd/system/chrony.service &&
     systemctl daemon-reload && rm -f /.dockerenv /run/systemd/container`,
  );
});

afterAll(async () => {
  await lab?.stop();
});

async function findings(): Promise<Record<string, Finding>> {
  const { stdout } = await lab.cli.run(['check', '--output', 'json']);
  const { findings: all } = JSON.parse(stdout) as { findings: Finding[] };
  return Object.fromEntries(all.map((one) => [`${one.severity} ${one.host} ${one.check}`, one]));
}

test('without the settings nothing is changed, and the errors name them', async () => {
  const up = await lab.cli.up({ expect: 1 });
  expect(endedAs(up.events, 'changed')).toEqual([]);
  const fixes = Object.fromEntries(
    ofKind(up.events, 'task-finished').flatMap(({ host, error }) =>
      error === undefined ? [] : [[host, error.fix]],
    ),
  );
  expect(fixes).toEqual({
    'agent-1': expect.stringContaining('Set allow_reboot: true'),
    'agent-2': expect.stringContaining('Set time_sync: true'),
  });
});

test('with them the check says what fleet up will mend, and fleet up mends it', async () => {
  await lab.nodes.writeInventory({
    allow_reboot: true,
    time_sync: true,
  });
  const found = await findings();
  expect(Object.keys(found).filter((name) => name.startsWith('error'))).toEqual([]);
  expect(found['warning agent-1 cgroup-memory']?.fix).toMatch(/fleet up will fix this: .*reboots the host/);
  expect(found['warning agent-2 clock']?.fix).toMatch(/fleet up will fix this: .*time service/);

  const up = await lab.cli.up();
  expect(endedAs(up.events, 'changed')).toEqual(
    expect.arrayContaining(['agent-1: Memory cgroups', 'agent-2: Clock']),
  );
  expect(await on(lab, 'agent-1', `cat ${boot}`)).toBe(
    'console=tty1 rootwait cgroup_enable=cpuset cgroup_memory=1 cgroup_enable=memory',
  );
  const nodes = await clusterNodes(lab.cli);
  expect(Object.keys(nodes).sort()).toEqual(['agent-1', 'agent-2', 'server-1']);
  expect(Object.values(nodes).every(({ ready }) => ready)).toBe(true);
  expect(endedAs((await lab.cli.up()).events, 'changed')).toEqual([]);
});
