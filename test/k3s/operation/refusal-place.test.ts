import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { stringify } from 'yaml';
import { loadFleet } from '../../../src/ansible/inventory/load-fleet.ts';
import { FleetError } from '../../../src/core/errors.ts';
import type { Host } from '../../../src/engine/fleet.ts';
import { type AnyStep, problemOf, viewOf } from '../../../src/engine/step.ts';
import { k3sConfigStep } from '../../../src/k3s/node/config.ts';
import { k3sMembershipStep } from '../../../src/k3s/node/membership.ts';
import { withInventoryPlace } from '../../../src/k3s/operation/inventory-place.ts';
import { k3sDatastoreStep } from '../../../src/k3s/preflight/datastore.ts';
import { k3sFixedSettingsStep } from '../../../src/k3s/preflight/fixed-settings.ts';
import { k3sReleaseStep } from '../../../src/k3s/preflight/release.ts';
import { k3sUpgradableStep } from '../../../src/k3s/preflight/upgradable.ts';
import { k3sUpgradePathStep } from '../../../src/k3s/preflight/upgrade-path.ts';
import { mustParseVersion } from '../../../src/k3s/rules/version.ts';
import { dataOn, member, noConfigFiles, plainInstallation, serverNode } from '../rules/seen-of.ts';

const folder = mkdtempSync(join(tmpdir(), 'fleet-place-'));
afterAll(() => rmSync(folder, { recursive: true }));

const desired = 'v1.34.1+k3s1';

/** The error of a step that refuses, and the rest of the inventory line from its position on. */
async function refusal(
  step: AnyStep,
  observed: object,
  vars: object,
): Promise<[FleetError, string | undefined]> {
  const file = join(mkdtempSync(join(folder, 'case-')), 'inventory.yml');
  const text = stringify({ server: { hosts: { s1: null }, vars: { k3s_version: desired, ...vars } } });
  writeFileSync(file, text);
  const fleet = await loadFleet({ sources: [file] });
  const host = fleet.hosts.get('s1') as Host;
  const plan = step.plan(observed, {}, viewOf(host, fleet));
  if (plan.verdict !== 'refuse') throw new Error(plan.because);
  const refused = new FleetError({ ...problemOf(plan), step: step.name });
  const error = withInventoryPlace(refused, { host, role: 'server', step, command: 'up' });
  const { line = 0, column = 1 } = error.where ?? {};
  return [error, text.split('\n')[line - 1]?.slice(column - 1)];
}

const onServer = <Value>(value: Value) => new Map([['s1', value]]);
const binary = (version: string) => ({ machine: 'x86_64', version: mustParseVersion(version) });
const config = (...lines: string[]) => ({ server_config_yaml: `node-label: [a=b]\n${lines.join('\n')}\n` });
const wanted = mustParseVersion(desired);
const release = {
  wanted,
  named: wanted,
  installed: binary('v1.33.4+k3s1'),
  data: member,
  first: new Map(),
  apiVersions: new Map(),
};
const old = 'v1.29.2+k3s1';

it.each<[string, AnyStep, object, { k3s_version: string; embedded_registry: true }?]>([
  ['MINOR_SKIPPED', k3sReleaseStep, { ...release, installed: binary('v1.32.1+k3s1') }],
  ['MINOR_DOWNGRADE', k3sReleaseStep, { ...release, installed: binary('v1.35.1+k3s1') }],
  [
    'REFUSED',
    k3sReleaseStep,
    { ...release, wanted: mustParseVersion(old) },
    { k3s_version: old, embedded_registry: true },
  ],
  ['AGENT_NEWER', k3sReleaseStep, { ...release, apiVersions: onServer(mustParseVersion('v1.33.4+k3s1')) }],
  [
    'ETCD_PATH',
    k3sUpgradePathStep,
    { wanted, installed: onServer(release.installed), data: onServer(member) },
  ],
  [
    'MINOR_SKIPPED',
    k3sUpgradableStep,
    {
      wanted,
      services: new Map(),
      nodes: onServer({ nodes: [serverNode('s1', { version: 'v1.32.1+k3s1' })] }),
    },
  ],
])('%s points to k3s_version', async (code, step, observed, vars) => {
  const [error, text] = await refusal(step, observed, vars ?? {});
  expect([error.code, text]).toEqual([code, `k3s_version: ${vars?.k3s_version ?? desired}`]);
});

it('the refusal of another version than k3s_version has no line', async () => {
  const [, text] = await refusal(
    k3sReleaseStep,
    { ...release, wanted: mustParseVersion('v1.36.4+k3s1') },
    {},
  );
  expect(text).toBeUndefined();
});

function cluster(args: readonly string[] = [], version = 'v1.36.3+k3s1'): object {
  return {
    ...noConfigFiles,
    there: { ...plainInstallation, args: ['server', ...args] },
    installed: binary(version),
    hasPassword: true,
    agentTokenFiles: new Map(),
    servers: onServer(member),
  };
}

const database = 'postgres://db.example.com:5432/k3s';
const endpoint = `datastore-endpoint: ${database}`;
const closed = { database: 'closed' };

it.each<[string, string, AnyStep, object, object?]>([
  ['K3S_SETTING', 'flannel-backend: vxlna', k3sReleaseStep, release],
  ['K3S_SETTING', 'flannel-backend: vxlna', k3sConfigStep, release],
  [
    'K3S_SETTING',
    'keep-terminated-pod-volumes=true',
    k3sReleaseStep,
    release,
    config('kubelet-arg:', '- max-pods=9', '- keep-terminated-pod-volumes=true'),
  ],
  ['SETTING_FIXED', 'cluster-cidr: 10.9.0.0/16', k3sFixedSettingsStep, cluster()],
  ['SETTING_FIXED', 'agent-token-file: /etc/agents', k3sFixedSettingsStep, cluster()],
  ['SETTING_FIXED', 'cluster-dns: 10.43.0.9', k3sFixedSettingsStep, cluster()],
  ['SETTING_FIXED', 'cluster-domain: example.com', k3sFixedSettingsStep, cluster()],
  ['SETTING_FIXED', 'secrets-encryption: true', k3sFixedSettingsStep, cluster()],
  ['SETTING_FIXED', 'secrets-encryption: true', k3sFixedSettingsStep, cluster([], old)],
  ['SETTING_FIXED', 'secrets-encryption: false', k3sFixedSettingsStep, cluster(['--secrets-encryption'])],
  ['SETTING_FIXED', '/srv/k3s', k3sFixedSettingsStep, cluster(), config('data-dir: /srv/k3s')],
  [
    'DATASTORE_CHANGED',
    endpoint,
    k3sFixedSettingsStep,
    cluster(['--datastore-endpoint=postgres://old.example.com/k3s']),
  ],
  ['DATASTORE_ENDPOINT', 'datastore-endpoint: oracle://db.example.com', k3sDatastoreStep, {}],
  ['DATASTORE_UNREACHABLE', endpoint, k3sDatastoreStep, closed],
  [
    'DATASTORE_UNREACHABLE',
    'K3S_DATASTORE_ENDPOINT',
    k3sDatastoreStep,
    closed,
    { extra_service_envs: [`K3S_DATASTORE_ENDPOINT=${database}`] },
  ],
])('%s points to %s', async (code, setting, step, observed, vars = config(setting)) => {
  const [error, text] = await refusal(step, observed, vars);
  expect([error.code, text?.slice(0, setting.length)]).toEqual([code, setting]);
});

it('a server that cannot join is refused by its code', async () => {
  const servers = new Map([
    ['s1', dataOn.sqlite],
    ['s2', member],
  ]);
  const [error] = await refusal(k3sMembershipStep, { servers }, {});
  expect(error).toMatchObject({ code: 'OWN_DATA', fix: expect.stringContaining('out of the inventory') });
});
