import { type Content, contentOf } from '../../ansible/facts/file.ts';
import { argumentsOf, flag } from '../../ansible/steps/arguments.ts';
import type { Secret } from '../../core/secrets/secret.ts';
import { type ShellScript, sh } from '../../core/shell.ts';
import type { Request, Run } from '../../engine/action.ts';
import { askEach, askStable, type Queries } from '../../engine/fact.ts';
import { change, type HostView, type Plan, refuseWith, unchanged, unchangedBut } from '../../engine/step.ts';
import { apiPath } from '../../kubernetes/api-object.ts';
import { create, deletion } from '../../kubernetes/api-write.ts';
import {
  type AgentToken,
  agentTokens,
  type TokensByServer,
  tokenMetadata,
  tokenPath,
} from '../facts/agent-tokens.ts';
import type { Installation } from '../facts/installation.ts';
import { kubeletCertificatePath, type NodeIdentity } from '../facts/node-identity.ts';
import type { StartState } from '../facts/start.ts';
import { k3sStep } from '../node-view/k3s-step.ts';
import { k3sNode, observedNodeName } from '../node-view/node.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { askIdentity, askInstallation } from '../node-view/queries.ts';
import { type BootstrapToken, ownTokenIn } from '../rules/bootstrap-token.ts';
import { nodeRejected } from '../rules/log-causes.ts';
import { configPath, unitName } from '../rules/paths.ts';
import { answeringServer } from './cluster-nodes.ts';
import { agentTokenShared, tokensNotListed } from './error-codes.ts';
import { tokenFile } from './facts/token-file.ts';
import { isNodeMissing, type ObservedNodes } from './own-node.ts';
import { stopAction } from './stop-action.ts';
import { overridingTokens, writtenTokens } from './written-token.ts';

/** Makes the cluster accept the bootstrap token of an agent. The token on the agent counts, so the control node keeps no state. */

export interface AdmissionFacts {
  readonly hostName: NodeIdentity;
  readonly there: Installation;
  readonly fileToken: Secret | undefined;
  readonly config: Content;
  /** Only for an agent. */
  readonly tokens: TokensByServer;
}

export function askAdmission(node: K3sNodeView): Queries<AdmissionFacts> {
  return {
    hostName: askIdentity(node),
    there: askStable(askInstallation(node).fact),
    fileToken: askStable(tokenFile(node)),
    config: askStable(contentOf(configPath)),
    tokens: askEach(node.role === 'agent' ? node.servers : [], agentTokens),
  };
}

/** The server may be busy with all the agents that join. */
const createDeadlineMs = 120_000;

const args = argumentsOf([], {
  required: flag('Whether the step fails if no server lists the tokens. Default: false.'),
});

export const k3sAgentTokenStep = k3sStep<typeof args, AdmissionFacts>({
  name: 'k3s_agent_token',
  nodeEffect: 'live',
  k3s: { report: { partOf: 'installation' } },
  summary:
    'The cluster accepts the bootstrap token that fleet has given this agent, and none of its earlier ones.',
  does: 'register the bootstrap token',
  alters: [],
  args,
  examples: ['- k3s_agent_token:\n'],
  look: (_args, host) => askAdmission(k3sNode(host)),
  plan(observed, { required }, host): Plan<AdmissionFacts> {
    const node = k3sNode(host);
    if (node.role === 'server') return unchanged('it is a server');
    const listing = listingOf(observed);
    if (listing === undefined)
      return required === true ? refuseWith(tokensNotListed()) : unchanged('no server answers');
    const { actions, tokens, sharedWith } = tokenWork(node, host, observed, listing);
    const [first, ...rest] = actions;
    if (first !== undefined)
      return change('its tokens in the cluster differ from the one that it has', [first, ...rest], {
        after: { tokens },
      });
    return sharedWith === undefined
      ? unchanged('the cluster has no other token for it')
      : unchangedBut(
          'the cluster accepts its token',
          agentTokenShared({ host: host.name, other: sharedWith }),
        );
  },
});

interface Admission {
  readonly actions: readonly (Request | Run)[];
  /** Whether a start that is in progress has been refused. Its log would end a wait for it. */
  readonly isRefused: boolean;
  readonly after: Partial<AdmissionFacts>;
}

/** What must happen before k3s starts on a node. */
export function admission(
  node: K3sNodeView,
  host: HostView,
  observed: AdmissionFacts & ObservedNodes,
): Admission {
  const [first] = node.role === 'agent' ? node.servers : [];
  if (first === undefined || heldToken(node, observed) === undefined)
    return { actions: [], isRefused: false, after: {} };
  const server = answeringServer(observed.nodes)?.server ?? first;
  const hasCertificate = observed.hostName.registered !== undefined;
  const lacksNode = isNodeMissing(node, host, observed);
  const needsToken = lacksNode || !hasCertificate;
  const listing = listingOf(observed) ?? (needsToken ? { server, listed: [] } : undefined);
  const { actions = [], tokens = observed.tokens } = listing ? tokenWork(node, host, observed, listing) : {};
  return {
    actions: [...actions, ...(lacksNode ? [dropCertificate(node)] : [])],
    isRefused: hasCertificate ? lacksNode : actions.length > 0,
    after: { tokens },
  };
}

interface Listing {
  readonly server: string;
  readonly listed: readonly AgentToken[];
}

function listingOf({ tokens }: AdmissionFacts): Listing | undefined {
  for (const [server, listed] of tokens) if (listed !== undefined) return { server, listed };
  return undefined;
}

/** The token with which k3s starts, if fleet has made it. An unused one in the cluster would hide at a removal that the agent has another. */
function heldToken(
  node: K3sNodeView,
  { fileToken, config, there }: AdmissionFacts,
): BootstrapToken | undefined {
  const [written] = [...writtenTokens(node, config.text), ...overridingTokens(node, there)];
  return ownTokenIn(fileToken ?? written?.token ?? there.env.get('K3S_TOKEN'));
}

interface TokenWork extends Pick<AdmissionFacts, 'tokens'> {
  readonly actions: readonly Request[];
  /** The host whose token this one has, as on a cloned disk. */
  readonly sharedWith?: string;
}

function tokenWork(
  node: K3sNodeView,
  host: HostView,
  observed: AdmissionFacts,
  { server, listed }: Listing,
): TokenWork {
  const name = observedNodeName(node, observed.hostName);
  const held = heldToken(node, observed);
  // The agent reports its token and its name. Neither may change the token of another host.
  const isOfOther = (one: AgentToken): boolean => one.host !== host.name && host.fleet.hosts.has(one.host);
  const known = listed.find(({ id }) => id === held?.id);
  if (known !== undefined && known.node !== name && isOfOther(known))
    return { actions: [], tokens: observed.tokens, sharedWith: known.host };
  const outdated = listed.filter((one) =>
    one === known ? one.node !== name : one.node === name && !isOfOther(one),
  );
  const added = held === undefined || known?.node === name ? [] : [{ ...held, node: name, host: host.name }];
  const after = [...listed.filter((one) => !outdated.includes(one)), ...added];
  return {
    actions: [
      ...(outdated.length === 0 ? [] : [deleteEarlierTokens(outdated, name, server)]),
      ...added.map((token) => createToken(token, server)),
    ],
    tokens: new Map([...observed.tokens].map(([one, answer]) => [one, one === server ? after : answer])),
  };
}

function deleteEarlierTokens(tokens: readonly AgentToken[], node: string, server: string): Request {
  return {
    kind: 'request',
    what: `delete the earlier bootstrap token of ${node}`,
    host: server,
    danger: 'none',
    writes: [tokens.map((token) => deletion(tokenPath(token)))],
  };
}

/** The Secret of `k3s token create --ttl 0 --usages authentication`, which would have the token in its command line. */
function createToken(token: BootstrapToken & AgentToken, server: string): Request {
  const secret = {
    apiVersion: 'v1',
    kind: 'Secret',
    type: 'bootstrap.kubernetes.io/token',
    metadata: tokenMetadata(token),
    stringData: {
      description: `fleet: the agent ${token.node}`,
      'token-id': token.id,
      'token-secret': token.secret,
      'usage-bootstrap-authentication': 'true',
      'auth-extra-groups': 'system:bootstrappers:k3s:default-node-token',
    },
  };
  return {
    kind: 'request',
    what: `create the bootstrap token of ${token.node}`,
    host: server,
    writes: [
      {
        ...create(apiPath('v1', 'secrets', { namespace: 'kube-system' }), secret),
        tolerates: [409],
        deadlineMs: createDeadlineMs,
      },
    ],
  };
}

/**
 * Servers reject the certificate of a missing Node, and the agent's second request, with the token, has lost its body.
 * Source: `getNodeNamedCrt` in pkg/agent/config of k3s.
 */
function dropCertificate({ settings }: K3sNodeView): Run {
  return {
    kind: 'run',
    what: 'remove any kubelet certificate, so that k3s joins with its token',
    danger: 'none',
    // A k3s that keeps trying would fetch another one before its restart.
    script: sh`certificate=${kubeletCertificatePath(settings.k3sServerLocation)}
[ -e "$certificate" ] || exit 0
${stopAction(unitName('agent')).script}
rm -f "$certificate"`,
  };
}

/** The `retry` of a wait for an agent whose earlier process got its certificate, and exited before it had registered its Node. */
export function dropRejectedCertificate(
  { settings }: K3sNodeView,
  { complaint }: StartState,
): ShellScript | undefined {
  return nodeRejected.test(complaint?.text ?? '')
    ? sh`find ${kubeletCertificatePath(settings.k3sServerLocation)} ! -newer ${`/run/systemd/units/invocation:${unitName('agent')}.service`} -exec rm -f {} + 2> /dev/null; true`
    : undefined;
}
