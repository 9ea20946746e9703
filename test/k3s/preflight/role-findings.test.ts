import { expect, it } from 'vitest';
import { installation } from '../../../src/k3s/facts/installation.ts';
import { otherRoleCheck } from '../../../src/k3s/preflight/role-findings.ts';
import { running, stopped } from '../rules/seen-of.ts';
import { findingsOf } from './checked-host.ts';

const folder = '/etc/systemd/system';

/** @param has the units of the host: `own`, `other` and `former` */
async function found(name: string, has: readonly string[], manager = 'systemd', more = {}) {
  const [role, unit] = name === 's1' ? (['server', 'k3s'] as const) : (['agent', 'k3s-agent'] as const);
  const yes = (one: string) => (has.includes(one) ? 'yes' : 'no');
  const path = manager === 'systemd' ? `${folder}/${unit}.service` : `/etc/init.d/${unit}`;
  const head = [manager, 'env', 'yes', yes('other'), '600', yes('former'), path, ''].join('\n');
  const stdout = [head, has.includes('own') ? 'present\n' : '', ''].join('--- fleet: next file ---\n');
  const there = installation(role, folder).parse({ stdout, stderr: '', code: 0 });
  const answers = { installation: there, service: running, ...more };
  const findings = await findingsOf(otherRoleCheck, [{ name, answers }]);
  return findings.map(({ severity, evidence, fix }) => `${severity}: ${evidence}. ${fix}`).join('\n');
}

it.each([
  ['a1', 'other', 'systemd', `disable --now k3s.service; sudo mv ${folder}/k3s.service /root/`],
  ['s1', 'other', 'systemd', `disable --now k3s-agent.service; sudo mv ${folder}/k3s-agent.service /root/`],
  ['s1', 'former', 'systemd', `disable --now k3s-node.service; sudo mv ${folder}/k3s-node.service /root/`],
  ['a1', 'other', 'openrc', 'rc-update del k3s; sudo mv /etc/init.d/k3s /root/'],
])(
  'a stray unit on %s (%s, %s) is an error that says how to remove it',
  async (name, stray, manager, command) => {
    const text = await found(name, ['own', stray], manager);
    expect(text).toMatch(/^error: .*Do not run an uninstall script/);
    expect(text).toContain(command);
  },
);

it('a change of role is a warning that names the unit', async () => {
  expect(await found('a1', ['other'])).toMatch(
    /^warning: its role will change to agent: .*\/k3s\.service.*If that service is a stray/,
  );
});

it('an enabled unit in another directory is a warning', async () => {
  const server = (enabled: boolean) => ({ server: { ...stopped, enabled } });
  expect(await found('a1', ['own'], 'systemd', server(true))).toMatch(/^warning: k3s\.service is enabled/);
  expect(await found('a1', ['own'], 'systemd', server(false))).toBe('');
});

it('the former unit of an agent is its own', async () => {
  expect(await found('a1', ['own', 'former'])).toBe('');
});
