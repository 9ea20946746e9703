import { spawnSync } from 'node:child_process';
import { expect, it, vi } from 'vitest';

const laptop = {
  name: 'laptop',
  mac: '52:54:00:00:00:01',
  airdropMac: '02:00:00:00:00:01',
  bootS: 1_700_000_000,
};
const endedPid = spawnSync('true').pid;

/** The module as a process on a machine without /proc loads it. */
async function processOn({ name, mac, airdropMac, bootS }: typeof laptop) {
  vi.resetModules();
  vi.doMock('node:fs', async (original) => ({
    ...(await original<object>()),
    readlinkSync: () => {
      throw new Error('ENOENT');
    },
  }));
  vi.doMock('node:os', async (original) => ({
    ...(await original<object>()),
    hostname: () => name,
    networkInterfaces: () => ({
      en0: [{ family: 'IPv4', mac }],
      awdl0: [{ family: 'IPv6', mac: airdropMac }],
    }),
    uptime: () => Date.now() / 1000 - bootS,
  }));
  return import('../../../src/engine/locks/owner.ts');
}

it.each([
  ['an ended process', endedPid, {}, true],
  ['one that read a slightly different boot time', endedPid, { bootS: laptop.bootS + 1 }, true],
  ['one that saw another random MAC address', endedPid, { airdropMac: '02:00:00:00:00:02' }, true],
  ['a running process', process.pid, {}, false],
  ['another machine', endedPid, { name: 'desk' }, false],
  ['a clone with its own network card', endedPid, { mac: '52:54:00:00:00:02' }, false],
  ['a clone that booted later', endedPid, { bootS: laptop.bootS + 10 }, false],
])(
  'without /proc, detects whether the owner of a lock is dead: %s',
  async (_what, pid, differences, isDead) => {
    const owner = `me@laptop, process ${pid} of ${(await processOn({ ...laptop, ...differences })).machine()}, run 1`;
    expect((await processOn(laptop)).isDead(owner)).toBe(isDead);
  },
);
