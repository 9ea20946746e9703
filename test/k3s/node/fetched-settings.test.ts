import { describe, expect, it } from 'vitest';
import type { InUse } from '../../../src/k3s/facts/in-use.ts';
import type { K3sNode } from '../../../src/k3s/facts/nodes.ts';
import type { Flannel } from '../../../src/k3s/node/facts/flannel.ts';
import type { SettingsRecord } from '../../../src/k3s/node/facts/settings-record.ts';
import { k3sFetchedSettingsStep } from '../../../src/k3s/node/fetched-settings.ts';
import { configPath, fetchedSettingsPath, firstSettingsPath } from '../../../src/k3s/rules/paths.ts';
import { type AnyPlan, decided, nodesOf, writtenBy } from '../rules/inventory-of.ts';
import { agentNode, noConfigFiles, plainInstallation, running, serverNode } from '../rules/seen-of.ts';

const hostGw = '--flannel-backend=host-gw';
const metrics = '--supervisor-metrics';
const started: InUse = { ...running, started: { at: 100, bootId: 'b' } };

interface Case {
  readonly on?: string;
  /** The flag of the servers in the inventory. */
  readonly desired?: string;
  /** The flag in the unit of each server. */
  readonly installed?: readonly string[];
  readonly limit?: readonly string[];
  readonly first?: SettingsRecord['settings'];
  readonly record?: SettingsRecord;
  readonly service?: InUse;
  readonly serverService?: InUse;
  readonly flannel?: Partial<Flannel>;
  readonly nodes?: readonly K3sNode[];
}

async function planned({ on = 'a1', desired = '', installed = [''], ...more }: Case): Promise<AnyPlan> {
  const servers = installed.map((_, index) => `s${index + 1}`);
  const vars = { extra_server_args: desired, api_endpoint: '10.0.0.1', token: 'a-long-enough-token' };
  const view = (await nodesOf({ servers, agents: ['a1'], vars }))(on);
  const each = (value: (index: number) => unknown) => new Map(servers.map((name, at) => [name, value(at)]));
  const observed = {
    configs: each(() => noConfigFiles.config),
    parts: each(() => []),
    written: each(() => noConfigFiles.written),
    ports: new Map(),
    installations: each((at) => ({ ...plainInstallation, args: ['server', installed[at]].filter(Boolean) })),
    services: each(() => more.serverService ?? running),
    names: each(() => undefined),
    nodes: each(() => ({ nodes: more.nodes ?? [] })),
    firstSettings: each((at) => (at === 0 && more.first ? { format: 1, settings: more.first } : undefined)),
    service: more.service ?? started,
    hostName: { inUse: on },
    record: more.record,
    flannel: more.flannel ?? {},
  };
  const inPlay = view.vars.with({ ansible_play_hosts_all: more.limit ?? [...servers, 'a1'] });
  return decided(k3sFetchedSettingsStep, observed, { ...view, vars: inPlay });
}

function outcome(plan: AnyPlan): string {
  if (plan.verdict !== 'change') return 'nothing';
  return plan.dangers?.length ? 'cut' : 'change';
}

const vxlan = { 'flannel-backend': 'vxlan', 'supervisor-metrics': 'false' };
const withHostGw: SettingsRecord = { format: 1, settings: { 'flannel-backend': 'host-gw' }, previous: vxlan };
const done = { desired: hostGw, installed: [hostGw] };
const unread = { ...started, newerThanStart: [fetchedSettingsPath] };
const externalIp = { desired: '--flannel-external-ip', installed: ['--flannel-external-ip'] };
const behindNat = agentNode('a1', {
  hasInternalFlannelIp: true,
  args: ['agent', '--node-external-ip', '192.0.2.1'],
});
const runsVxlan = { backend: 'vxlan', configuredAt: 105 };

describe('an agent', () => {
  it.each<[string, Case, string]>([
    ['of a cluster without records', done, 'nothing'],
    ['whose servers are about to change', { desired: hostGw }, 'cut'],
    ['whose servers get a harmless setting', { desired: metrics }, 'change'],
    ['whose servers get a setting of their own', { desired: '--disable=traefik' }, 'nothing'],
    ['whose servers --limit excludes', { desired: hostGw, limit: ['a1'] }, 'nothing'],
    ['whose servers stay mixed', { desired: hostGw, installed: ['', ''], limit: ['s1', 'a1'] }, 'nothing'],
    ['that an earlier run has left out', { ...done, first: vxlan }, 'cut'],
    ['whose servers were reverted or rolled back', { first: vxlan }, 'nothing'],
    ['that has restarted', { ...done, first: vxlan, record: withHostGw }, 'nothing'],
    ['that has restarted before a revert', { first: vxlan, record: withHostGw }, 'cut'],
    ['whose restart a killed run has missed', { ...done, record: withHostGw, service: unread }, 'cut'],
    ['whose missed restart was reverted', { record: withHostGw, service: unread }, 'change'],
    ['that joins later', { ...done, first: vxlan, service: { ...running, state: 'absent' } }, 'change'],
    [
      'that has rebooted',
      { ...done, first: vxlan, flannel: { ...runsVxlan, backend: 'host-gw' } },
      'nothing',
    ],
    ['that shows another backend', { ...done, flannel: runsVxlan }, 'cut'],
    [
      'with the file of an earlier process',
      { ...done, flannel: { ...runsVxlan, configuredAt: 50 } },
      'nothing',
    ],
    [
      'whose flannel lacks its external address',
      { ...externalIp, flannel: runsVxlan, nodes: [behindNat] },
      'cut',
    ],
    [
      'whose servers are managed elsewhere',
      { installed: [], flannel: runsVxlan, record: withHostGw },
      'nothing',
    ],
  ])('%s', async (_name, situation, expected) => {
    expect(outcome(await planned(situation))).toBe(expected);
  });

  it('records what the servers run with, so that a restart before theirs settles nothing', async () => {
    const { text } = writtenBy(await planned({ desired: hostGw }), fetchedSettingsPath);
    expect(JSON.parse(text)).toMatchObject({ format: 1, settings: vxlan });
  });
});

describe('a server', () => {
  it('keeps the first values of the cluster, also those of another server', async () => {
    const plan = await planned({ on: 's2', desired: metrics, installed: [hostGw, hostGw], first: vxlan });
    expect(JSON.parse(writtenBy(plan, firstSettingsPath).text)).toMatchObject({ settings: vxlan });
  });

  it('takes its running settings from its Node if its files are newer', async () => {
    const serverService = { ...running, newerThanStart: [configPath] };
    const nodes = [serverNode('s1', { args: ['server'] })];
    expect(outcome(await planned({ on: 's1', ...done, serverService, nodes }))).toBe('cut');
    expect(outcome(await planned({ on: 's1', ...done, nodes }))).toBe('nothing');
  });
});
