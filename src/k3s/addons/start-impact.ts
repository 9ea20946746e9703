import { ask, askEach } from '../../engine/fact.ts';
import { type ImpactCheck, impactCheck } from '../../engine/impact.ts';
import type { Change, HostView } from '../../engine/step.ts';
import { k3sNodes } from '../facts/nodes.ts';
import { isBlank } from '../facts/server-data.ts';
import { replacesData } from '../inventory/operation-inputs.ts';
import { answeringServer } from '../node/cluster-nodes.ts';
import { k3sServiceStep as serviceStep } from '../node/service.ts';
import { k3sRunningStep as runningStep } from '../node/start-stop-restart.ts';
import { askConfigFiles, desiredSettings, installedSettings } from '../node-view/host-settings.ts';
import { k3sNode } from '../node-view/node.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { askInstallation } from '../node-view/queries.ts';
import { replacedComponents } from '../node-view/written-settings.ts';
import { disabledComponents, disabledIn, isPackaged, isSkipped } from '../rules/addons.ts';
import { effectiveSetting, type SettingSources } from '../rules/effective-setting.ts';
import { addonDeletion, deletedAddons } from './deleted-addons.ts';
import { protectDisabledManifests } from './disabled-manifests.ts';
import { addonDisabledPartly } from './error-codes.ts';
import { addonObjects, isServiceLbUsed } from './facts/addon-objects.ts';
import { newlyNamed, serverAddons } from './facts/server-addons.ts';
import { revertedEdits } from './reverted-edits.ts';

/** Adds to the steps that start a server what the start does to the add-ons of its cluster. */

export const k3sServiceStep: typeof serviceStep = {
  ...serviceStep,
  mayImpact: (_args, host) => startImpact(host, 'inventory') ?? [],
  plan(observed, args, host) {
    const plan = serviceStep.plan(observed, args, host);
    if (plan.verdict !== 'change') return plan;
    const { service, data, nodes, domain } = observed;
    const isOnlyEnabled =
      !service.enabled &&
      service.state === 'active' &&
      service.newerThanStart.length === 0 &&
      domain?.needsRestart !== true;
    const isNewCluster = isBlank(data) && answeringServer(nodes) === undefined;
    return isOnlyEnabled || isNewCluster ? plan : withStartImpact(plan, host, 'inventory');
  },
};

export const k3sRunningStep: typeof runningStep = {
  ...runningStep,
  plan(observed, args, host) {
    const plan = runningStep.plan(observed, args, host);
    return plan.verdict === 'change' && args.state !== 'stopped' ? withStartImpact(plan, host, 'disk') : plan;
  },
};

function withStartImpact<Observed>(
  plan: Change<Observed>,
  host: HostView,
  settingsFrom: 'inventory' | 'disk',
): Change<Observed> {
  const protection = protectDisabledManifests(k3sNode(host));
  return {
    ...plan,
    actions: protection === undefined ? plan.actions : [protection, ...plan.actions],
    impact: startImpact(host, settingsFrom),
  };
}

/** @param settingsFrom `inventory` if earlier tasks write the settings: check mode cannot always predict their files */
function startImpact(host: HostView, settingsFrom: 'inventory' | 'disk'): readonly ImpactCheck[] | undefined {
  const node = k3sNode(host);
  // The plan of a restore cannot know the add-ons in the snapshot, and an unplanned danger would stop it halfway.
  if (node.role !== 'server' || replacesData(host)) return undefined;
  const queries = {
    ...askConfigFiles(),
    there: askInstallation(node),
    nodes: askEach(node.servers, k3sNodes),
  };
  return [
    impactCheck(queries, ({ there, nodes, ...files }) => {
      const installed = installedSettings(there, files);
      const settings =
        settingsFrom === 'disk' ? installed : withReplaced(node, desiredSettings(node, files, there));
      if (effectiveSetting('disable-apiserver', settings) === 'true') return {};
      return {
        next: [addonsCheck(node, settings, [...disabledIn(installed)], answeringServer(nodes)?.server)],
      };
    }),
  ];
}

function withReplaced(node: K3sNodeView, settings: SettingSources): SettingSources {
  return { ...settings, configs: [...settings.configs, { 'disable+': replacedComponents(node, {}) }] };
}

/** @param api a server whose API answers */
function addonsCheck(
  node: K3sNodeView,
  settings: SettingSources,
  disabledOnDisk: readonly string[],
  api: string | undefined,
): ImpactCheck {
  const disabled = disabledIn(settings);
  const hasCloudController = effectiveSetting('disable-cloud-controller', settings) !== 'true';
  const apis = api === undefined ? [] : [api];
  const apiNode = node.peer(api ?? node.host);
  const queries = {
    own: ask(serverAddons(node.settings.k3sServerLocation)),
    newlyNamed: ask(newlyNamed(disabledOnDisk, node.settings.k3sServerLocation, node.settings.systemdDir)),
    peers: askEach(apis, serverAddons(apiNode.settings.k3sServerLocation)),
    objects: askEach(apis, addonObjects),
    serviceLb: askEach(disabled.has('servicelb') ? apis : [], isServiceLbUsed),
  };
  return impactCheck(queries, ({ own, ...observed }) => {
    const [peer] = observed.peers.values();
    const [objects] = observed.objects.values();
    const [isServiceLbUsed] = observed.serviceLb.values();
    // A joining server deletes them too: since August 2025 k3s also writes the disabled manifests that are in no subdirectory.
    const isJoining = !own.files.some(isPackaged) && objects !== undefined;
    const files = [...own.files, ...(isJoining ? (peer?.files.filter(isPackaged) ?? []) : [])];
    const isApplied = (addon: string): boolean =>
      objects?.addons.includes(addon) === true &&
      !disabled.has(addon) &&
      !isSkipped(`${addon}.yaml`, own.files);
    const deleted = deletedAddons(
      { disabled, hasCloudController },
      { ...own, files },
      {
        addons: objects?.addons,
        isServiceLbUsed,
        disabledBefore: disabledOnDisk.filter((name) => !observed.newlyNamed.includes(name)),
      },
    );
    // The plan of a new cluster cannot know what one server deploys and the next deletes, so that must not stop the run.
    const shared = isJoining ? disabledComponents(apiNode.config, apiNode.extraArgs) : disabled;
    return {
      dangers: deleted.filter((name) => shared.has(name)).map(addonDeletion),
      warnings: [
        ...deleted.filter((name) => !shared.has(name)).map((addon) => addonDisabledPartly({ addon })),
        ...(objects === undefined ? [] : revertedEdits(objects, isApplied)),
      ],
    };
  });
}
