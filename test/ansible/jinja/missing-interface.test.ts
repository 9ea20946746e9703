import { expect, it } from 'vitest';
import { ansibleFactsOf } from '../../../src/ansible/facts/ansible-facts.ts';
import { factsOf } from '../../k3s/preflight/checked-host.ts';
import { nodesOf } from '../../k3s/rules/inventory-of.ts';

async function rendered(template: string): Promise<unknown> {
  const facts = factsOf('s1');
  const { ansible_facts, variables } = ansibleFactsOf({ ...facts, macs: new Map([['eth1', '']]) });
  const { vars } = (await nodesOf())('s1');
  try {
    return vars.with({ ansible_facts, ...variables }).template(template);
  } catch (error) {
    return error;
  }
}

const listed = 'it has eth1, eth0 (10.0.0.1), docker0 (172.17.0.1)';

it.each([
  ["{{ ansible_facts['enp1s0']['ipv4']['address'] }}", `s1 has no interface enp1s0; ${listed}`],
  ['{{ ansible_vmbr0.ipv4.address }}', `s1 has no interface vmbr0; ${listed}`],
  ["{{ vars['ansible_' + 'wg_mesh'].ipv4.address }}", `s1 has no interface wg_mesh; ${listed}`],
  ['{{ ansible_facts.eth1.ipv4.address }}', 'the interface eth1 has no IPv4 address'],
])('%s names the interfaces of the host', async (template, message) => {
  expect(await rendered(template)).toMatchObject({
    code: 'TEMPLATE_UNDEFINED',
    message: expect.stringContaining(message),
    fix: expect.stringContaining('Name a network interface'),
  });
});

it('other undefined names get no such hint, and defaults still apply', async () => {
  expect(await rendered('{{ ansible_facts.mounts }}')).toMatchObject({
    message: expect.not.stringContaining('interface'),
  });
  expect(await rendered("{{ ansible_eth7.ipv4.address | default('none') }}")).toBe('none');
  expect((await nodesOf())('s1').vars.template("{{ ansible_port2 | default('none') }}")).toBe('none');
});
