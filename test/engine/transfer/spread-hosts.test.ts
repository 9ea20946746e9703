import { expect, it } from 'vitest';
import { deliver, type HostKind, randomFile } from './local-hosts.ts';

/** Some hosts are sent a file, others fetch it from another host. */

const content = randomFile(17);

/** @returns to how many hosts the file was sent from here */
async function sentTo(hosts: readonly HostKind[], address = '127.0.0.1'): Promise<number> {
  return (await deliver({ hosts, content, spread: { address } })).sentBytes / content.length;
}

it('all hosts but the first fetch it from each other, if they have the programs', async () => {
  expect(await sentTo(['any', 'any', 'any', 'any', 'any'])).toBe(1);
});

it('if only the ssh config knows the name of a host, its address comes from sshd', async () => {
  expect(await sentTo(['any', 'any', 'any', 'any'], 'only-in-ssh-config.invalid')).toBe(1);
});

it('a host without a download program is sent the file, and the others still fetch it from each other', async () => {
  expect(await sentTo(['any', 'none', 'any', 'any', 'any'])).toBe(2);
});

it('another host serves the file if the first one cannot', async () => {
  expect(await sentTo(['none', 'any', 'any', 'any', 'any', 'any'])).toBe(2);
});

it('all hosts are sent the file if none can serve it', async () => {
  expect(await sentTo(['none', 'none', 'none', 'none'])).toBe(4);
});
