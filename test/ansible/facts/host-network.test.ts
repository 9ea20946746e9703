import { expect, it } from 'vitest';
import { parseAddresses, parseRoute } from '../../../src/ansible/facts/host-network.ts';

it.each([
  ['10.0.0.5', true],
  ['fd00::5', true],
  ['0.0.0.0', false],
  ['::', false],
  ['10', false],
  ['cafe.de', false],
])('%s counts as the address of a host: %s', (text, counts) => {
  const address = counts ? text : undefined;
  expect(parseAddresses([`2: eth0 inet ${text}/24 scope global eth0`])[0]?.address).toBe(address);
  expect(parseRoute([`default via 10.0.0.1 dev eth0 src ${text}`])?.address).toBe(address);
});
