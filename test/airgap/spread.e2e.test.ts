import { createHash, randomBytes } from 'node:crypto';
import { cp, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { imageArchive } from '../fleet/image-archives.ts';
import { airgapFolder, defaultK3sVersion, k3sArtifacts } from '../fleet/k3s-artifacts.ts';
import { variant } from '../fleet/variants.ts';
import { endedAs } from '../up/fleet-cli.ts';
import { doorOn, type Lab, on, remains, startLab, waitAtDoor } from '../up/lab.ts';

/** Large files are sent once, to the first node; the nodes copy them from each other, and no server is left running. */

const images = '/var/lib/rancher/k3s/agent/images';
const ownBytes = 64 * 1024 * 1024;

describe('four nodes', () => {
  let lab: Lab;
  const own = imageArchive({ name: 'example.org/own:1', content: randomBytes(ownBytes) });

  beforeAll(async () => {
    lab = await startLab({ servers: 1, agents: 3 });
    const folder = path.join(lab.nodes.directory, 'carried');
    await cp(await airgapFolder(await k3sArtifacts(), defaultK3sVersion), folder, { recursive: true });
    await writeFile(path.join(folder, 'own.tar'), own);
    await lab.nodes.writeInventory({ airgap_dir: folder });
  });
  afterAll(() => lab?.stop());

  /** Bytes that all nodes have sent and received so far. */
  const moved = async (): Promise<{ sent: number; received: number }> => {
    const counts = await Promise.all(
      lab.nodes.nodes.map(async (node) =>
        (
          await on(
            lab,
            node,
            'cat /sys/class/net/eth0/statistics/tx_bytes /sys/class/net/eth0/statistics/rx_bytes',
          )
        )
          .split('\n')
          .map(Number),
      ),
    );
    return {
      sent: counts.reduce((sum, [sent = 0]) => sum + sent, 0),
      received: counts.reduce((sum, [, received = 0]) => sum + received, 0),
    };
  };

  /** Programs that serve, on any node. */
  const servers = async (): Promise<string> => {
    const lists = lab.nodes.nodes.map((node) =>
      on(lab, node, `pgrep -af '[s]ystemd-socket-activate|[h]ttpd' || true`),
    );
    return (await Promise.all(lists)).join('').trim();
  };

  test('no node keeps serving after the control process was killed', async () => {
    // No node can finish its download before the doors are open.
    const doors = await Promise.all(lab.nodes.nodes.map((node) => doorOn(lab, node)));
    const curl = '/usr/local/bin/curl';
    for (const node of lab.nodes.nodes)
      await on(
        lab,
        node,
        `printf '%s\\n' '#!/bin/sh' '${waitAtDoor}' 'exec /usr/bin/curl "$@"' > ${curl} && chmod 755 ${curl}`,
      );
    const running = lab.cli.start(['up', '--yes', '--output', 'json']);
    await expect.poll(servers, { timeout: 120_000 }).toMatch(/systemd-socket-activate/);
    running.kill('SIGKILL');
    await running.ended;
    await expect.poll(servers, { timeout: 120_000 }).toBe('');
    for (const door of doors) await door.open();
    for (const node of lab.nodes.nodes) await on(lab, node, `rm ${curl}`);
  });

  /** Brings the large file to all nodes anew. @returns what this machine sent for it, in bytes, and how the run ended */
  const broughtAnew = async () => {
    for (const node of lab.nodes.nodes) await on(lab, node, `rm -f ${images}/own.tar`);
    const before = await moved();
    const up = await lab.cli.up();
    const after = await moved();
    for (const node of lab.nodes.nodes) {
      const sum = (await on(lab, node, `sha256sum < ${images}/own.tar`)).split(' ')[0];
      expect(sum, node.name).toBe(createHash('sha256').update(own).digest('hex'));
      expect(await remains(lab, node)).toEqual([]);
      expect(await on(lab, node, `ls -A ${images} | grep '^\\.' || true`)).toBe('');
    }
    expect(await servers()).toBe('');
    expect(endedAs(up.events, 'failed')).toEqual([]);
    // The bytes that nodes received, but not from another node.
    return after.received - before.received - (after.sent - before.sent);
  };

  test('the next run sends it once, and the nodes pass it on', async () => {
    // In addition, each node gets the small binary from here.
    expect(await broughtAnew()).toBeLessThan(1.3 * ownBytes + 4 * 8e6);
  });

  test(
    'a node that has nothing to serve or fetch with is sent it by this machine, and the others are not',
    variant,
    async () => {
      await lab.cli.up();
      const programs = 'perl busybox systemd-socket-activate curl';
      await on(
        lab,
        'agent-1',
        `mkdir /root/hidden; for each in ${programs}; do at=$(command -v $each) && mv "$at" /root/hidden; done; true`,
      );
      const sent = await broughtAnew();
      expect(sent).toBeGreaterThan(1.9 * ownBytes);
      expect(sent).toBeLessThan(2.4 * ownBytes);
      await on(lab, 'agent-1', 'mv /root/hidden/* /usr/bin/');
    },
  );

  test('nodes that cannot reach each other get the file from this machine', variant, async () => {
    const block =
      'iptables -I INPUT -p tcp --syn ! --dport 22 -j REJECT && iptables -I INPUT -p tcp --dport 6443 -j ACCEPT';
    for (const node of lab.nodes.nodes) {
      await on(lab, node, block);
      await on(lab, node, `rm -f ${images}/own.tar`);
    }
    const up = await lab.cli.up();
    expect(endedAs(up.events, 'failed')).toEqual([]);
    for (const node of lab.nodes.nodes)
      expect(await on(lab, node, `stat -c %s ${images}/own.tar`)).toBe(String(own.length));
    expect(await servers()).toBe('');
  });
});
