import { argumentsOf, choice, text } from '../../ansible/steps/arguments.ts';
import { hostnameStep } from '../../ansible/steps/hostname.ts';
import { askStable, type Queries } from '../../engine/fact.ts';
import { change, type Plan, type Refuse, refuse, unchanged } from '../../engine/step.ts';
import type { InUse } from '../facts/in-use.ts';
import type { NodeIdentity } from '../facts/node-identity.ts';
import { type NameFacts, nameToPin, pinNodeName } from '../node/registered-name.ts';
import { askConfigFiles } from '../node-view/host-settings.ts';
import { k3sStep } from '../node-view/k3s-step.ts';
import { k3sNode, nodeNameOf } from '../node-view/node.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { askIdentity, askInstallation, askService } from '../node-view/queries.ts';
import { nodeNameProblem } from '../rules/node-name.ts';

const args = argumentsOf([], {
  name: text('The new host name. Empty or omitted: the host keeps its name.'),
  before: choice(
    ['up', 'restart', 'reboot'],
    'How k3s starts next. `up` (default): with the settings of the inventory. `restart`: with the settings on the host. `reboot`: also with the name in /etc/hostname.',
  ),
});

interface Observed extends NameFacts {
  readonly service: InUse;
}

/** Kubernetes identifies a node by its name: a renamed host would join as another node. */
export const k3sHostNameStep = k3sStep<typeof args, Observed>({
  name: 'k3s_host_name',
  nodeEffect: 'live',
  summary:
    'The host has this name, and k3s starts under the name of its Node, also if the host was renamed by hand. Refused if the name or a node-name setting would register a second Node.',
  does: 'set the hostname',
  args,
  freeForm: 'name',
  examples: ['- k3s_host_name: name="{{ inventory_hostname }}"\n', '- k3s_host_name: {before: reboot}\n'],
  look(_args, host): Queries<Observed> {
    const node = k3sNode(host);
    return {
      name: askIdentity(node),
      service: askStable(askService(node).fact),
      there: askStable(askInstallation(node).fact),
      ...askConfigFiles(askStable),
    };
  },
  plan(observed, { name: desired = '', before = 'up' }, host): Plan<Observed> {
    const node = k3sNode(host);
    const isNode = observed.service.state !== 'absent';
    const renaming =
      desired === ''
        ? unchanged('hostname is not set')
        : ((isNode ? whyNotRename(node, observed.name.inUse, desired, observed.name) : undefined) ??
          (hostnameStep.plan(observed, { name: desired }, host) as Plan<Observed>));
    if (renaming.verdict === 'refuse') return renaming;
    const renamed = renaming.verdict === 'change' ? renaming : undefined;
    const name = renamed?.after?.name ?? observed.name;
    const pinned = nameToPin(node, { ...observed, name }, before);
    if (typeof pinned !== 'string') return pinned ?? renaming;
    const because = `the host is the node ${pinned}, and k3s could register a second node at its next start`;
    return {
      ...renamed,
      ...change<Observed>(because, [pinNodeName(pinned), ...(renamed?.actions ?? [])]),
      does: [`keep the node name ${pinned}`, ...(renamed === undefined ? [] : ['set the hostname'])],
      after: { name: { ...name, pinned } },
    };
  },
});

/** Why a host that is a node cannot be renamed; `undefined` if its node keeps its name. */
export function whyNotRename(
  node: K3sNodeView,
  before: string,
  after: string,
  { registered, pinned }: Pick<NodeIdentity, 'registered' | 'pinned'> = {},
): Refuse | undefined {
  const name = registered ?? nodeNameOf(node, before);
  const keepsName = [name, nodeNameOf(node, before)].includes(nodeNameOf(node, after)) || pinned === name;
  // Kubernetes has never registered a node with an invalid name.
  if (keepsName || nodeNameProblem(name) !== undefined) return undefined;
  return refuse(
    `the host is already the node ${name} and would join as a different node if renamed to ${after}`,
    `Remove hostname from the inventory, or set node-name: ${name} in its config. To rename the node, see docs/cluster-changes.md#renamed-hosts.`,
  );
}
