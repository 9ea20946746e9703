import { join } from 'node:path';
import { expect, test } from 'vitest';
import { parseHostFacts } from '../../../src/ansible/facts/host.ts';
import type { ControlQuery, HostQuery } from '../../../src/engine/fact.ts';
import { k3sCloudNetworkStep as step } from '../../../src/k3s/host/cloud-network.ts';
import { writeProject } from '../../ansible/playbook/project.ts';
import { answer } from '../../ansible/steps/answered.ts';
import { inShell } from '../../kubernetes/api-with.ts';
import { nodesOf } from '../rules/inventory-of.ts';

const newScript = '#!/bin/sh\n# INSTALL_K3S_EXEC\n';
const oldScript = `${newScript}ExecStartPre=/bin/sh -c '! systemctl is-enabled nm-cloud-setup.service'\n`;
const busy = 'busy nm-cloud-setup.timer\nbusy nm-cloud-setup.service\n';

async function outcome(system: string, vars: Record<string, unknown> = {}, said = busy): Promise<string> {
  const [id, version] = system.split(' ');
  const os = `ID=${id}\nID_LIKE="${id === 'rocky' ? 'rhel centos ' : ''}fedora"\nVERSION_ID=${version}`;
  const host = (await nodesOf({ servers: ['s1'], agents: [], vars }))('s1');
  const queries = step.look({}, host);
  const observed = {
    network: inShell((queries.network as HostQuery<never>).fact).parse(answer(said)),
    facts: parseHostFacts(answer(`===os\n${os}\n===uname\nx86_64\n`)),
    isCheckedByScript: await (queries.isCheckedByScript as ControlQuery<boolean>).fact.read(),
  };
  const plan = step.plan(observed, {}, host);
  return plan.verdict === 'change' ? `disabled ${plan.warning?.code ?? ''}`.trim() : plan.verdict;
}

test.each([
  ['rhel 8.4', 'disabled CLOUD_ROUTES_REMAIN'],
  ['rocky 8.5', 'disabled CLOUD_ROUTES_REMAIN'],
  ['rhel 8.10', 'unchanged'],
  ['rocky 9.5', 'unchanged'],
  ['rhel 10.0', 'unchanged'],
  ['fedora 42', 'unchanged'],
])('nm-cloud-setup on %s is %s', async (system, expected) => {
  expect(await outcome(system)).toBe(expected);
});

test.each([
  [oldScript, 'disabled'],
  [newScript, 'unchanged'],
])('a local install script decides by its text: %j', async (script, expected) => {
  const directory = writeProject({ 'k3s-install.sh': script });
  expect(await outcome('rhel 9.6', { airgap_dir: directory })).toBe(expected);
  expect(await outcome('rhel 9.6', { k3s_install_script: join(directory, 'k3s-install.sh') })).toBe(expected);
});

test("it is disabled for a mirror's script and for a unit that checks for it, if it is on", async () => {
  const mirror = { k3s_install_url: 'https://mirror.invalid/install.sh' };
  expect(await outcome('rhel 9.6', mirror)).toBe('disabled');
  expect(await outcome('rhel 9.6', mirror, '')).toBe('unchanged');
  expect(await outcome('rhel 9.6', {}, `${busy}checked\n`)).toBe('disabled');
});
