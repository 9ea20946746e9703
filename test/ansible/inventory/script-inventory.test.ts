import { expect, test } from 'vitest';
import { inventoryList } from '../../../src/ansible/inventory/render.ts';
import { Secret } from '../../../src/core/secrets/secret.ts';
import { jsonText, readJson } from '../../../src/core/whole-number.ts';
import { encryptVault } from './encrypt-vault.ts';
import { load } from './files-in-memory.ts';

const sealed = encryptVault('opened', new Secret('sesame'));
const vars = {
  id: 'DIGITS',
  token: { __ansible_vault: sealed },
  text: [{ __ansible_unsafe: '{{ x }}' }],
};
const json = (data: unknown): string => JSON.stringify(data).replaceAll('"DIGITS"', '12345678901234567890');

test.each([
  ['a program', { '/inv/hosts': () => json({ web: ['node1'], _meta: { hostvars: { node1: vars } } }) }],
  [
    'a program without _meta',
    { '/inv/hosts': (args: readonly string[]) => json(args[0] === '--host' ? vars : { web: ['node1'] }) },
  ],
  ['a JSON file', { '/inv/hosts': json({ web: { hosts: { node1: vars } } }) }],
])('%s may answer what ansible-inventory --list printed', async (_what, files) => {
  const fleet = await load(
    { ...files, '/inv/password': 'sesame\n' },
    { sources: ['/inv/hosts'], vaultPasswordFiles: ['password'] },
  );
  const node = fleet.hosts.get('node1')?.vars;
  const token = node?.get('token');
  expect(node?.get('id')).toBe(12345678901234567890n);
  expect(token instanceof Secret && token.reveal()).toBe('opened');
  expect(node?.get('text')).toEqual(['{{ x }}']);
  expect(readJson(jsonText(inventoryList(fleet)))).toMatchObject({
    _meta: {
      hostvars: { node1: { token: { __ansible_vault: sealed }, text: [{ __ansible_unsafe: '{{ x }}' }] } },
    },
  });
});
