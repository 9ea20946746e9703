import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, describe, expect, test } from 'vitest';
import { ignoredAnsibleConfig } from '../../src/cli/ansible-config.ts';

const folder = mkdtempSync(join(tmpdir(), 'fleet-ansible-cfg-'));
const put = (name: string, text: string): string => {
  writeFileSync(join(folder, name), text);
  return join(folder, name);
};
afterEach(() => rmSync(join(folder, 'ansible.cfg'), { force: true }));
afterAll(() => rmSync(folder, { recursive: true }));

describe('an ansible.cfg, which fleet does not read', () => {
  test('causes a warning with its settings and their equivalents in fleet', () => {
    const file = put(
      'ansible.cfg',
      '[defaults]\nnocows = True\nremote_user=ops\n; host_key_checking = no\ninventory: hosts.ini\n\n[privilege_escalation]\nBecome = yes\n',
    );
    expect(ignoredAnsibleConfig({}, folder, { inventory: false })).toEqual({
      code: 'ANSIBLE_CFG_NOT_READ',
      message: 'fleet does not read ansible.cfg, which sets remote_user, inventory, become',
      fix: 'Use the fleet equivalents: for remote_user, ansible_user or -u; for inventory, -i or FLEET_INVENTORY; for become, ansible_become.',
      where: { file, line: 3 },
      blame: 'usage',
    });
  });

  test.each([
    ['only how Ansible itself works', '[defaults]\nforks = 20\nroles_path = roles\npipelining = true\n'],
    ['an inventory, where one was named', '[defaults]\ninventory = hosts.ini\n'],
    ['nothing', ''],
  ])('causes no warning if it sets %s', (_what, text) => {
    put('ansible.cfg', text);
    expect(ignoredAnsibleConfig({}, folder, { inventory: true })).toBeUndefined();
  });

  test('is the file that ANSIBLE_CONFIG names, if it is set', () => {
    put('ansible.cfg', '');
    const file = put('other.cfg', '[ssh_connection]\nssh_args = -J jump\n');
    expect(ignoredAnsibleConfig({ ANSIBLE_CONFIG: file }, folder, { inventory: true })?.message).toContain(
      'ssh_args',
    );
  });

  test('causes no warning if it does not exist', () => {
    expect(ignoredAnsibleConfig({}, folder, { inventory: true })).toBeUndefined();
  });
});
