import { contentOf } from '../../ansible/facts/file.ts';
import { FleetError, usageError } from '../../core/errors.ts';
import type { Secret } from '../../core/secrets/secret.ts';
import type { Fact } from '../../engine/fact.ts';
import { installedBinary } from '../facts/binary.ts';
import { installation } from '../facts/installation.ts';
import { tokenFile } from '../node/facts/token-file.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { isSetByUser, k3sSetting, writtenSettings } from '../node-view/written-settings.ts';
import type { QueryResult } from '../operation/query-hosts.ts';
import type { DataPlan, RecoveryDecision } from '../restore/rules/recovery-decision.ts';
import { configOf } from '../rules/config-text.ts';
import { effectiveSetting } from '../rules/effective-setting.ts';
import { type EtcdSpace, exhaustedBytes, isNearlyFull, quotaOf } from '../rules/etcd-quota.ts';
import { configPath } from '../rules/paths.ts';
import { compareVersions } from '../rules/version.ts';
import { lostAddressInSetting, quotaBlocksRecovery } from './error-codes.ts';
import { mentions } from './inventory-edits.ts';

/** Which nodes of a recovery need other settings or another binary. All other changes of the inventory are left to `fleet up`. */

const addressSettings = ['node-ip', 'advertise-address', 'bind-address', 'server'];

export function settingsFacts(node: K3sNodeView): readonly Fact<unknown>[] {
  return [
    installedBinary,
    installation(node.role, node.settings.systemdDir),
    contentOf(configPath),
    tokenFile(node),
  ];
}

/** The token with which k3s would start. @param result with `settingsFacts` */
export function startTokenOf(node: K3sNodeView, result: QueryResult | undefined): Secret | undefined {
  return (
    result?.of(tokenFile(node)) ??
    result?.of(installation(node.role, node.settings.systemdDir))?.env.get('K3S_TOKEN')
  );
}

interface Circumstances {
  /** With `settingsFacts`, by host. */
  readonly results: ReadonlyMap<string, QueryResult>;
  /** The addresses that no node has any more. */
  readonly lost: readonly string[];
  readonly fullEtcd: EtcdSpace | undefined;
}

/** A member that has room only reports the alarm of another one, which the reset disarms. */
function staysFull(space: EtcdSpace, desiredQuotaBytes: number): boolean {
  return space.sizeBytes === undefined || isNearlyFull(space)
    ? desiredQuotaBytes <= exhaustedBytes(space)
    : isNearlyFull({ ...space, quotaBytes: desiredQuotaBytes });
}

/** @throws FleetError if k3s could not start with the settings of the inventory */
export function neededSettings(
  nodes: readonly K3sNodeView[],
  plan: DataPlan,
  { results, lost, fullEtcd }: Circumstances,
): Pick<RecoveryDecision, 'reconfigured' | 'upgraded'> {
  for (const node of nodes) {
    // A member with data ignores `server`.
    const joins = node.role === 'agent' || plan.joining.includes(node.host);
    for (const setting of addressSettings.filter((key) => joins || key !== 'server')) {
      const address = lost.find((one) => mentions(k3sSetting(node, setting) ?? '', one));
      if (address !== undefined)
        throw usageError({ ...lostAddressInSetting({ host: node.host, setting, address }), host: node.host });
    }
    if (node.host === plan.source && fullEtcd && staysFull(fullEtcd, quotaOf(writtenSettings(node))))
      throw new FleetError(quotaBlocksRecovery(fullEtcd));
  }
  const isReconfigured = (node: K3sNodeView): boolean => {
    const result = results.get(node.host);
    const args = result?.of(installation(node.role, node.settings.systemdDir))?.args?.slice(1) ?? [];
    const config = result?.of(contentOf(configPath))?.text;
    const installed = { args, env: new Map(), configs: [configOf(config)] };
    const differs = (key: string): boolean =>
      isSetByUser(node, key) && k3sSetting(node, key) !== effectiveSetting(key, installed);
    return (
      plan.outdated.includes(node.host) ||
      lost.some((address) => mentions([config, ...args].join(' '), address)) ||
      addressSettings.some(differs) ||
      // A stopped etcd does not report its alarm.
      ((plan.resets || plan.joining.includes(node.host)) &&
        quotaOf(writtenSettings(node)) > quotaOf(installed))
    );
  };
  const isOlder = (host: string): boolean => {
    const [own, ofSource] = [host, plan.source].map((one) => results.get(one)?.of(installedBinary)?.version);
    return ofSource !== undefined && (own === undefined || compareVersions(own, ofSource) < 0);
  };
  return {
    reconfigured: nodes.filter(isReconfigured).map(({ host }) => host),
    upgraded: plan.joining.filter(isOlder),
  };
}
