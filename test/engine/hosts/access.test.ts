import { expect, test, vi } from 'vitest';
import { accessTo } from '../../../src/engine/hosts/access.ts';
import { SshConfigFile } from '../../../src/ssh/ssh-config-file.ts';
import { loadIni } from '../../ansible/inventory/files-in-memory.ts';

test('the password in a host’s variables, also under its alias, overrides that of -K', async () => {
  const fleet = await loadIni('named ansible_become_pass=own\nplain\n');
  const access = accessTo(fleet, { defaults: () => ({ ansible_become_password: 'asked' }) });
  const passwordOf = (host: string): string | undefined =>
    access.becomeOf(host, { enabled: true })?.password?.reveal();
  expect(passwordOf('named')).toBe('own');
  expect(passwordOf('plain')).toBe('asked');
  await access.close();
});

test('all hosts share one reader of the ssh config, and so the answers of ssh', async () => {
  const asked = vi.spyOn(SshConfigFile.prototype, 'settingsOf').mockRejectedValue(new Error('asked'));
  const access = accessTo(await loadIni('a\nb\n'), {});
  for (const host of ['a', 'b']) await expect(access.connect(host)).rejects.toThrow('asked');
  expect(asked.mock.contexts).toHaveLength(2);
  expect(asked.mock.contexts[0]).toBe(asked.mock.contexts[1]);
  asked.mockRestore();
  await access.close();
});
