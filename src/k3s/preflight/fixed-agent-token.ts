import type { Secret } from '../../core/secrets/secret.ts';
import { type HostView, type Refuse, refuseWith } from '../../engine/step.ts';
import type { Installation } from '../facts/installation.ts';
import { isBlank, type ServerData } from '../facts/server-data.ts';
import { completeEnv } from '../node/install-environment.ts';
import { type ConfigFiles, desiredSettings, installedSettings } from '../node-view/host-settings.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { k3sSetting, writtenSettings } from '../node-view/written-settings.ts';
import { effectiveSetting, type SettingSources } from '../rules/effective-setting.ts';
import { passwordOf } from '../rules/membership.ts';
import { agentTokenChanged, agentTokensDiffer } from './error-codes.ts';

export interface ObservedAgentToken extends ConfigFiles {
  readonly there: Installation;
  readonly servers: ReadonlyMap<string, ServerData | undefined>;
  /** By server: the content of the `agent-token-file` that the inventory names. */
  readonly agentTokenFiles: ReadonlyMap<string, Secret | undefined>;
}

const setting = 'agent-token';
const fileSetting = 'agent-token-file';

/** The password in a file that is missing, or that only the host names. */
const unread = Symbol('unread');

/** `undefined`: agents use the server token. */
type AgentPassword = string | typeof unread | undefined;

/** A server with another agent token would refuse the token of the agents, and k3s would not save it in the datastore. */
export function whyNotAgentToken(
  node: K3sNodeView,
  host: HostView,
  observed: ObservedAgentToken,
): Refuse | undefined {
  const { there, servers } = observed;
  const members = [...servers].flatMap(([server, data]) =>
    data?.token === undefined || isBlank(data) ? [] : { ...data, token: data.token, server },
  );
  const [first] = members;
  if (first === undefined) return whyNotInNewCluster(node, observed);

  const after = desiredSettings(node, observed, there);
  // The environment file also keeps the variables that fleet did not write.
  const env = completeEnv(host, after.env, there, true);
  const desired = agentPassword(node, { ...after, env }, observed);
  const before = installedSettings(there, observed);
  // The host has this setting already. Only a file that fleet has read can show a later change.
  const isInstalled =
    members.some(({ server }) => server === node.host) &&
    (effectiveSetting(fileSetting, before) === undefined || desired === unread) &&
    agentPassword(node, before, observed) === desired;
  // One match is enough, so that servers that differ can be brought into line.
  const isInUse = members.some(({ token, agentToken }) =>
    desired === unread
      ? agentToken !== undefined
      : (desired ?? passwordOf(token)) === passwordOf(agentToken ?? token),
  );
  if (isInstalled || isInUse) return undefined;
  const { server, agentToken } = first;
  const change = agentToken === undefined ? 'added' : desired === undefined ? 'removed' : 'changed';
  const directory = node.peer(server).settings.k3sServerLocation;
  return refuseWith(agentTokenChanged({ setting, change, server, directory }));
}

function whyNotInNewCluster(node: K3sNodeView, observed: ObservedAgentToken): Refuse | undefined {
  const [server = node.host] = node.servers;
  const [own, first] = [node, node.peer(server)].map((one) =>
    agentPassword(one, writtenSettings(one), observed),
  );
  if (own === first || own === unread || first === unread) return undefined;
  return refuseWith(agentTokensDiffer({ setting, server }));
}

/** k3s prefers the file, and takes a token apart only if its user is `node`. Source: `EnsureUser` in pkg/passwd of k3s. */
function agentPassword(
  node: K3sNodeView,
  sources: SettingSources,
  { agentTokenFiles }: ObservedAgentToken,
): AgentPassword {
  const path = effectiveSetting(fileSetting, sources);
  const inFile = path === k3sSetting(node, fileSetting) ? agentTokenFiles.get(node.host) : undefined;
  if (path !== undefined && inFile === undefined) return unread;
  return (inFile?.reveal() ?? effectiveSetting(setting, sources))?.replace(/^K10.*?::node:/, '');
}
