import { expect, it } from 'vitest';
import type { Installation } from '../../../src/k3s/facts/installation.ts';
import { noTraces } from '../../../src/k3s/facts/traces.ts';
import { k3sInstallStep } from '../../../src/k3s/node/install.ts';
import { absentActions } from '../../../src/k3s/removal/absent.ts';
import { formerAgentUnit } from '../../../src/k3s/rules/paths.ts';
import { parseEnvFile } from '../../../src/k3s/systemd/env-file.ts';
import {
  actionsIn,
  clusterToken,
  decided,
  nodesOf,
  password,
  scriptsIn,
  settled,
  writtenBy,
} from '../rules/inventory-of.ts';
import { member, newTokenFacts, running } from '../rules/seen-of.ts';

/** An agent of an old version of k3s-ansible, or of techno-tim's, whose unit is called k3s-node. */
const there: Installation = {
  manager: 'systemd',
  envPath: '/etc/systemd/system/k3s-agent.service.env',
  args: ['agent', '--server', 'https://10.0.0.222:6443', '--token', clusterToken],
  env: new Map(),
  envMode: undefined,
  uninstaller: false,
  otherRole: false,
  hasFormerUnit: true,
};

it('an agent with the former unit gets the usual one, which replaces it last', async () => {
  const vars = { apiserver_endpoint: '10.0.0.222', k3s_token: password, agent_bootstrap_token: false };
  const view = (await nodesOf({ servers: ['s1'], agents: ['a1'], vars }))('a1');
  const all = {
    there,
    inUse: running,
    servers: new Map([['s1', member]]),
    airgap: [],
    parts: [],
    ...newTokenFacts,
  };
  const plan = decided(k3sInstallStep, all, view);
  expect(plan).toMatchObject({ because: expect.stringContaining(formerAgentUnit) });
  const env = parseEnvFile(writtenBy(plan, there.envPath).text);
  expect([env.get('K3S_URL'), env.get('K3S_TOKEN')]).toEqual(['https://10.0.0.222:6443', clusterToken]);
  expect(actionsIn(plan).at(-1)).toBe(`stop k3s, and remove ${formerAgentUnit}`);
  expect(scriptsIn(plan)).toMatch(/disable --quiet --now k3s-node\.service[\s\S]*rm -f/);
  expect(settled(k3sInstallStep, all, view).verdict).toBe('unchanged');
});

it('k3s without uninstall scripts is ended before its files are removed', () => {
  const places = { dataFolder: '/var/lib/rancher/k3s', systemdFolder: '/etc/systemd/system' };
  const kinds = (paths: readonly string[]) =>
    absentActions({ ...noTraces, paths }, places).map((action) =>
      action.kind === 'run' ? action.what.split(/[,:]/)[0] : action.kind,
    );
  expect(kinds([formerAgentUnit])).toEqual([
    'end the pods within their grace periods',
    'remove the files of k3s',
  ]);
  expect(kinds(['/etc/rancher/k3s'])).toEqual(['remove the files of k3s']);
});
