import { type HostName, hostName } from '../../ansible/facts/host-name.ts';
import { argumentsOf, text } from '../../ansible/steps/arguments.ts';
import { hostnameStep } from '../../ansible/steps/hostname.ts';
import { ask, type Queries } from '../../engine/fact.ts';
import { defineStep, type Plan, type Refuse, refuse, unchanged } from '../../engine/step.ts';
import type { InUse } from '../facts/in-use.ts';
import { type K3sNodeView, k3sNode, nodeNameOf } from '../node/node.ts';
import { askService } from '../node/queries.ts';
import { nodeNameProblem } from '../rules/node-name.ts';

const args = argumentsOf(['name'], { name: text('The new host name. Empty: the host keeps its name.') });

interface Observed {
  readonly name?: HostName;
  readonly service?: InUse;
}

/** Kubernetes identifies a node by its name: a renamed host would join as another node. */
export const k3sHostNameStep = defineStep<typeof args, Observed>({
  name: 'k3s_host_name',
  summary: 'The host has this name. Refused if the host is already a node with another name.',
  args,
  freeForm: 'name',
  examples: ['- k3s_host_name: name="{{ inventory_hostname }}"\n'],
  look(args, host): Queries<Observed> {
    if (args.name === '') return {};
    const node = k3sNode(host);
    return { name: ask(hostName), service: askService(node) };
  },
  plan(observed, args, host): Plan<Observed> {
    const { name, service } = observed;
    if (name === undefined || service === undefined) return unchanged('hostname is not set');
    const node = k3sNode(host);
    const { inUse: before } = name;
    const refusal = service.state === 'absent' ? undefined : whyNotRename(node, before, args.name);
    if (refusal !== undefined) return refusal;
    return hostnameStep.plan({ name }, { name: args.name }, host) as Plan<Observed>;
  },
});

/** Why a host that is a node cannot be renamed; `undefined` if its node keeps its name. */
export function whyNotRename(node: K3sNodeView, before: string, after: string): Refuse | undefined {
  const name = nodeNameOf(node, before);
  // Kubernetes has never registered a node with an invalid name.
  if (name === nodeNameOf(node, after) || nodeNameProblem(name) !== undefined) return undefined;
  return refuse(
    `the host is already the node ${name} and would join as a different node if renamed to ${after}`,
    `Remove hostname from the inventory, or set node-name: ${name} in its config. To rename the node, run fleet remove first.`,
  );
}
