import { sh } from '../../core/shell.ts';
import type { Action } from '../../engine/action.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { ask, type Fact } from '../../engine/fact.ts';
import { change, unchanged } from '../../engine/step.ts';
import { parseJson } from '../facts/kubectl-get.ts';
import type { K3sNode, LabelsAndTaints } from '../facts/nodes.ts';
import { scriptFor } from '../node/node-labels.ts';
import { whyNotOwnNode } from '../node/node-owner.ts';
import { nodeStep } from '../node/node-step.ts';
import { ownNode } from '../node/own-node.ts';
import { askNodes } from '../node/queries.ts';
import { taintIdentity, taintText } from '../rules/node-marks.ts';
import { fleetFolder } from '../rules/paths.ts';

/** A change of role replaces the Node. Its pods can return to their volumes only if the new Node has the labels that they select. */

/** Format 1. It exists from the deletion of the old Node until the new one has its labels. */
export interface FormerNode extends LabelsAndTaints {
  readonly format: 1;
}

const path = `${fleetFolder}/k3s-former-node.json`;

export const formerNode: Fact<FormerNode | undefined> = {
  key: 'k3s:former-node',
  sh: sh`[ ! -r ${path} ] || cat ${path}`,
  parse: ({ stdout }) => {
    const saved = parseJson<FormerNode | undefined>(stdout, undefined);
    return saved?.format === 1 ? saved : undefined;
  },
};

/** What k3s and its kubelet set for each Node. */
const automaticLabel =
  /^(?:(?:beta\.)?kubernetes\.io\/(?:hostname|os|arch|instance-type)|node\.kubernetes\.io\/instance-type|node-role\.kubernetes\.io\/(?:control-plane|master|etcd)|(?:p2p|egress)\.k3s\.(?:cattle\.)?io\/.*)$/;

/** The taints of a Node's conditions, and those that reserve it for its role. */
const automaticTaint = /^node(?:\.cloudprovider|-role)?\.kubernetes\.io\//;

/** `undefined` if the new Node needs nothing of this one. The taints in the settings of the former role end with that role. */
export function carriedOver({ marks, args = [] }: K3sNode): FormerNode | undefined {
  if (marks === undefined) return undefined;
  const labels = Object.entries(marks.labels).filter(([key]) => !automaticLabel.test(key));
  const settings = args.flatMap((argument) => argument.split(','));
  const taints = marks.taints.filter(
    (taint) =>
      !automaticTaint.test(taint.key) &&
      !settings.some((one) => one.startsWith(taint.key) && one.endsWith(`:${taint.effect}`)),
  );
  return labels.length + taints.length === 0
    ? undefined
    : { format: 1, labels: Object.fromEntries(labels), taints, byFleet: marks.byFleet };
}

export function saveFormerNode(former: FormerNode): readonly Action[] {
  return [
    { kind: 'run', what: `create ${fleetFolder}`, danger: 'none', script: sh`mkdir -p ${fleetFolder}` },
    {
      kind: 'write',
      path,
      content: `${JSON.stringify(former)}\n`,
      mode: '0600',
      owner: 'root',
      group: 'root',
    },
  ];
}

export const k3sFormerLabelsStep = nodeStep({
  name: 'k3s_former_labels',
  nodeEffect: 'live',
  module: { isReplaceable: true },
  k3s: { report: { partOf: 'wave' } },
  summary: 'After a change of role, the new Node has the labels and taints of the former one.',
  does: 'restore the labels and taints of the former Node',
  alters: ['former', 'nodes'],
  look: (node) => ({ ...askNodes(node), former: ask(formerNode) }),
  plan(observed, node, host) {
    const { former } = observed;
    if (former === undefined) return unchanged('no labels are saved');
    const { name, server, own } = ownNode(node, host, observed);
    if (own === undefined) return unchanged(`no server reports the node ${name}`);
    const foreign = whyNotOwnNode(host, own);
    if (foreign !== undefined) return foreign;
    // What the settings of the new role have set wins.
    const { labels = {}, taints = [] } = own.marks ?? {};
    const missing = {
      labels: Object.fromEntries(Object.entries(former.labels).filter(([key]) => !(key in labels))),
      taints: former.taints
        .filter((taint) => !taints.some((one) => taintIdentity(one) === taintIdentity(taint)))
        .map(taintText),
    };
    return change(
      `${name} has changed its role`,
      [
        {
          kind: 'run',
          what: `give ${name} its former labels and taints`,
          subject: dangerSubject('former-labels', name),
          danger: 'none',
          host: server === host.name ? undefined : server,
          deadlineMs: 60_000,
          script: scriptFor(name, { ...missing, outcome: former, meanwhile: former.byFleet }),
        },
        { kind: 'remove', path, danger: 'none' },
      ],
      { after: { former: undefined } },
    );
  },
});
