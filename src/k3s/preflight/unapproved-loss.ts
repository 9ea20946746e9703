import { type Content, contentOf } from '../../ansible/facts/file.ts';
import { ask, askEach, type Queries } from '../../engine/fact.ts';
import { type HostView, type Refuse, refuseWith } from '../../engine/step.ts';
import { agentCaChecksum } from '../facts/agent-ca.ts';
import { allowsTakeover } from '../inventory/allowed-takeover.ts';
import { inputOf } from '../inventory/operation-inputs.ts';
import { settingsLossUnapproved } from '../node/error-codes.ts';
import { editsAtRisk } from '../node/install.ts';
import { hasForeignUnit } from '../node/install-environment.ts';
import {
  isValidItem,
  keepingLines,
  reportedSettings,
  type TakenOverFiles,
} from '../node/takeover/inventory-lines.ts';
import { k3sNode } from '../node-view/node.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { inDataFolder } from '../node-view/queries.ts';
import { registriesAtRisk } from '../registries/registries.ts';
import { configPath, registriesPath } from '../rules/paths.ts';
import type { K3sVersion } from '../rules/version.ts';

export interface ObservedTakeover {
  readonly registries: Content;
  readonly ca: string | undefined;
  readonly serverCas: ReadonlyMap<string, string | undefined>;
}

export function takeoverQueries(node: K3sNodeView): Queries<ObservedTakeover> {
  return {
    registries: ask(contentOf(registriesPath)),
    ca: ask(agentCaChecksum(node.settings.k3sServerLocation)),
    serverCas: askEach(node.servers, inDataFolder(node, agentCaChecksum)),
  };
}

/**
 * Refuses an unattended run that would drop settings of an installation that is not fleet's. Edits of files that fleet has written are
 * drift, and a setting with which k3s cannot start is no loss: such a run repairs both.
 * @param version the installed one
 */
export function whyNotTakeOver(
  host: HostView,
  observed: TakenOverFiles & ObservedTakeover,
  version: K3sVersion | undefined,
): Refuse | undefined {
  const { there, written, registries, ca, serverCas } = observed;
  if (!inputOf(host, 'is_unattended') || there.args === undefined || allowsTakeover(host, 'settings'))
    return undefined;
  const node = k3sNode(host);
  // The address of another cluster must not get into the inventory: the check `other-cluster` reports it.
  const isOfOtherCluster =
    node.role === 'agent' &&
    node.servers.length > 0 &&
    (ca === undefined || ![...serverCas.values()].includes(ca));
  const lost = reportedSettings(host, observed).filter(({ name }) => name !== 'server' || !isOfOtherCluster);
  const isForeign = hasForeignUnit(there);
  const losesSettings = lost.some(
    (one) =>
      (one.kind === 'key' ? !written.has(configPath) : isForeign) &&
      (one.isSecret || isValidItem(host, one, version)),
  );
  const others = [
    ...(isForeign ? editsAtRisk(node, there) : []),
    ...(written.has(registriesPath) ? [] : registriesAtRisk(node, { content: registries, written })),
  ].map(({ what }) => what);
  if (!losesSettings && others.length === 0) return undefined;
  const unmanaged = lost.length === 0 ? undefined : keepingLines(host, observed, lost, version);
  return refuseWith(settingsLossUnapproved({ unmanaged, others }));
}
