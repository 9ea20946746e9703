import { join } from 'node:path';
import { expect, test } from 'vitest';
import { loadFleet } from '../../../src/ansible/inventory/load-fleet.ts';
import { Secret } from '../../../src/core/secrets/secret.ts';
import { here } from '../../engine/run-here.ts';
import { encryptVault } from './encrypt-vault.ts';

test('a file of the implicit localhost needs its password only if that host is used', async () => {
  const { folder } = await here({
    hosts: 'a\n',
    'host_vars/localhost.yml': encryptVault('key: 1\n', new Secret('secret')),
  });
  const fleet = await loadFleet({ sources: [join(folder, 'hosts')] });
  expect([...fleet.hosts.keys()]).toEqual(['a']);
  expect(() => fleet.localhost('localhost')).toThrow(/password/);
});
