import { expect, it } from 'vitest';
import { portableIdentities } from '../../../src/engine/locks/owner.ts';

const laptop = {
  name: 'laptop',
  mac: '52:54:00:00:00:01',
  airdropMac: '02:00:00:00:00:01',
  bootS: 1_700_000_000,
};

function identitiesOn({ name, mac, airdropMac, bootS }: typeof laptop) {
  return portableIdentities({
    hostname: () => name,
    networkInterfaces: () =>
      ({ en0: [{ family: 'IPv4', mac }], awdl0: [{ family: 'IPv6', mac: airdropMac }] }) as never,
    uptime: () => Date.now() / 1000 - bootS,
  });
}

it.each([
  ['the same machine', {}, true],
  ['a slightly different boot time', { bootS: laptop.bootS + 1 }, true],
  ['another random MAC address', { airdropMac: '02:00:00:00:00:02' }, true],
  ['another machine', { name: 'desk' }, false],
  ['a clone with its own network card', { mac: '52:54:00:00:00:02' }, false],
  ['a clone that booted later', { bootS: laptop.bootS + 10 }, false],
])('without /proc, recognizes the machine that took a lock: %s', (_what, differences, isSame) => {
  const [written = ''] = identitiesOn({ ...laptop, ...differences });
  expect(identitiesOn(laptop).includes(written)).toBe(isSame);
});
