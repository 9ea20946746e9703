import { ask, askStable } from '../../engine/fact.ts';
import { type Change, change, type HostView, type Plan, unchanged } from '../../engine/step.ts';
import { type InUse, isStopped, withNewer } from '../facts/in-use.ts';
import type { NodeIdentity } from '../facts/node-identity.ts';
import { nodeStep } from '../node-view/node-step.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { askIdentity, askService } from '../node-view/queries.ts';
import { effectiveSetting } from '../rules/effective-setting.ts';
import { fetchedSettingsPath } from '../rules/paths.ts';
import {
  agreedSettings,
  type FetchedSettings,
  isFlannelRemoval,
  podTrafficCuts,
  type SettingChange,
  settingChanges,
} from '../settings/fetched-settings.ts';
import { answeringServer } from './cluster-nodes.ts';
import { type Flannel, flannel, isWrittenSince } from './facts/flannel.ts';
import { type SettingsRecord, settingsRecord, settingsRecordPaths } from './facts/settings-record.ts';
import { writeJsonRecord } from './json-record.ts';
import { ownNode } from './own-node.ts';
import { reportedSettings } from './running-process.ts';
import { askServerFacts, type ServerFacts, servedSettings } from './served-settings.ts';

interface Observed extends ServerFacts {
  readonly service: InUse;
  readonly hostName: NodeIdentity;
  readonly record: SettingsRecord | undefined;
  readonly flannel: Flannel;
}

/**
 * k3s shows few of the settings that an agent has fetched, so fleet records them, but only once one changes. The servers keep the values
 * from before the first change, because `--limit` may exclude the agents. An agent's own record counts as a file that k3s reads at its
 * start, so writing it causes the restart. Only values are compared, and never the clocks of two hosts.
 */
export const k3sFetchedSettingsStep = nodeStep<Observed>({
  name: 'k3s_fetched_settings',
  nodeEffect: 'live',
  k3s: { rollout: { followsServers: true }, report: { partOf: 'installation' } },
  onlyFiles: true,
  summary:
    'An agent that has fetched other settings from the servers than they have now, such as flannel-backend, is restarted by the next k3s_service. On a server, the step must come before those that write its settings.',
  does: 'record the settings that agents fetch',
  alters: ['service', 'record', 'firstSettings'],
  look: (node) => ({
    ...askServerFacts(node),
    service: { ...askService(node), isStable: true },
    hostName: askStable(askIdentity(node).fact),
    record: { ...ask(settingsRecord('agent')), isStable: true },
    flannel: askStable(flannel(node.settings.k3sServerLocation)),
  }),
  plan: (observed, node, host): Plan<Observed> =>
    node.role === 'server' ? planServer(observed, node) : planAgent(observed, node, host),
});

function firstSettingsIn({ firstSettings }: Observed): FetchedSettings | undefined {
  return [...firstSettings.values()].find((record) => record !== undefined)?.settings;
}

function planServer(observed: Observed, node: K3sNodeView): Plan<Observed> {
  const { running = {}, desired = {} } =
    servedSettings(node, observed).find(({ server }) => server === node.host) ?? {};
  const changes = settingChanges(running, desired);
  if (changes.length === 0) return unchanged('no setting that agents fetch changes');
  // Agents may be managed elsewhere.
  const hasPeers =
    Math.max(node.cluster.nodes.length, answeringServer(observed.nodes)?.nodes.length ?? 0) > 1;
  const record: SettingsRecord = { format: 1, settings: { ...running, ...firstSettingsIn(observed) } };
  return {
    ...recordChange(node, record, changes),
    dangers: podTrafficCuts(changes).filter((cut) => hasPeers || isFlannelRemoval(cut)),
    after: { firstSettings: new Map(observed.firstSettings).set(node.host, record) },
  };
}

function planAgent(observed: Observed, node: K3sNodeView, host: HostView): Plan<Observed> {
  const { service } = observed;
  const servers = servedSettings(node, observed);
  const served = agreedSettings(servers.map(({ running }) => running));
  const inPlay = host.vars.raw('ansible_play_hosts_all');
  const coming = agreedSettings(
    servers.map(({ server, running, desired }) =>
      Array.isArray(inPlay) && inPlay.includes(server) ? desired : running,
    ),
  );
  const isUnread = service.newerThanStart.includes(fetchedSettingsPath);
  const recorded = isUnread ? observed.record?.previous : observed.record?.settings;
  const previous = {
    ...served,
    ...(recorded ?? firstSettingsIn(observed)),
    ...shownSettings(observed, node, host),
  };
  const changes = settingChanges(previous, coming);
  // If the edit was reverted before the restart, the record must follow.
  const isReverted = isUnread && settingChanges(observed.record?.settings ?? {}, coming).length > 0;
  if (changes.length === 0 && !isReverted) return unchanged('k3s has the settings of the servers');
  // Not `coming`: if a server has not restarted after all, the agent's restart must stay pending.
  const record: SettingsRecord = { format: 1, settings: { ...previous, ...served }, previous };
  const runs = service.state !== 'absent' && !isStopped(service);
  const lines = (side: 'from' | 'to'): string =>
    changes.map((one) => `${one.setting}: ${one[side] || '""'}\n`).join('');
  return {
    ...recordChange(node, record, changes),
    does: ['fetch settings from the servers'],
    dangers: runs ? podTrafficCuts(changes) : [],
    shortDiff: runs
      ? [{ subject: 'servers', syntax: 'yaml', before: lines('from'), after: lines('to') }]
      : [],
    // A rollback does not restore the record, so there is nothing new to save.
    after: {
      record,
      service: { ...withNewer(service, fetchedSettingsPath), readAnew: service.readAnew ?? [] },
    },
  };
}

/** The settings that the running agent shows. They also reveal changes that fleet has not recorded. */
function shownSettings(observed: Observed, node: K3sNodeView, host: HostView): FetchedSettings {
  const { backend, configuredAt } = observed.flannel;
  if (backend === undefined || !isWrittenSince(configuredAt, observed.service.started)) return {};
  const { own } = ownNode(node, host, observed);
  const reported = own?.hasInternalFlannelIp && reportedSettings(own);
  // The annotation follows a start with a delay, so a record takes precedence.
  const ignoresExternalIp =
    observed.record === undefined && reported && effectiveSetting('node-external-ip', reported) !== undefined;
  return { 'flannel-backend': backend, ...(ignoresExternalIp ? { 'flannel-external-ip': 'false' } : {}) };
}

/** It is planned until k3s has restarted, so that a resumed run knows of the change and its dangers too. */
function recordChange(
  { role, settings }: K3sNodeView,
  record: SettingsRecord,
  changes: readonly SettingChange[],
): Change<Observed> {
  const names = changes.map(({ setting }) => setting);
  return change(
    `agents fetch ${names.join(', ') || 'settings'} from the servers only when they start`,
    writeJsonRecord(settingsRecordPaths[role], JSON.stringify(record)),
    {
      imperative: true,
      touches: names.includes('flannel-backend') ? [flannel(settings.k3sServerLocation).key] : [],
    },
  );
}
