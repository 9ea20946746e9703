import { sh } from '../../core/shell.ts';
import type { Action } from '../../engine/action.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { askEach, type Fact } from '../../engine/fact.ts';
import { change, unchanged } from '../../engine/step.ts';
import { parseJson } from '../../kubernetes/api-object.ts';
import type { K3sNode, LabelsAndTaints } from '../facts/nodes.ts';
import { markActions } from '../node/node-labels.ts';
import { whyNotOwnNode } from '../node/node-owner.ts';
import { ownNode } from '../node/own-node.ts';
import { nodeStep } from '../node-view/node-step.ts';
import { askNodes } from '../node-view/queries.ts';
import { taintIdentity } from '../rules/node-marks.ts';
import { fleetFolder } from '../rules/paths.ts';

/** A change of role replaces the Node. Its pods can return to their volumes only if the new Node has the labels that they select. */

/**
 * Format 1. A server has it from the deletion of the old Node until the new one has its labels. On the host itself it would let an agent
 * choose labels that its kubelet may not set.
 */
interface FormerNode extends LabelsAndTaints {
  readonly format: 1;
  readonly name: string;
}

/** By server. */
export type FormerNodes = ReadonlyMap<string, readonly FormerNode[] | undefined>;

const pathPrefix = `${fleetFolder}/k3s-former-node-`;

const pathOf = (name: string): string => `${pathPrefix}${name}.json`;

export const formerNodes: Fact<readonly FormerNode[]> = {
  key: 'k3s:former-nodes',
  sh: sh`for saved in ${pathPrefix}*.json; do [ ! -r "$saved" ] || cat "$saved"; done`,
  parse: ({ stdout }) =>
    stdout
      .split('\n')
      .flatMap((line) => parseJson<FormerNode | []>(line, []))
      .filter(({ format }) => format === 1),
};

/** What k3s and its kubelet set for each Node. */
const automaticLabel =
  /^(?:(?:beta\.)?kubernetes\.io\/(?:hostname|os|arch|instance-type)|node\.kubernetes\.io\/instance-type|node-role\.kubernetes\.io\/(?:control-plane|master|etcd)|(?:p2p|egress)\.k3s\.(?:cattle\.)?io\/.*)$/;

/** The taints of a Node's conditions, and those that reserve it for its role. */
const automaticTaint = /^node(?:\.cloudprovider|-role)?\.kubernetes\.io\//;

/** `undefined` if the new Node needs nothing of this one. The taints in the settings of the former role end with that role. */
export function carriedOver({ name, marks, args = [] }: K3sNode): FormerNode | undefined {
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
    : { format: 1, name, labels: Object.fromEntries(labels), taints, byFleet: marks.byFleet };
}

export function saveFormerNode(former: FormerNode, server: string): Action {
  const path = pathOf(former.name);
  return {
    kind: 'run',
    what: `save the labels and taints of ${former.name}`,
    danger: 'none',
    host: server,
    script: sh`mkdir -p ${fleetFolder} && printf '%s\\n' ${JSON.stringify(former)} > ${`${path}~`} && mv -f ${`${path}~`} ${path}`,
  };
}

export const k3sFormerLabelsStep = nodeStep({
  name: 'k3s_former_labels',
  nodeEffect: 'live',
  k3s: { report: { partOf: 'wave' } },
  summary: 'After a change of role, the new Node has the labels and taints of the former one.',
  does: 'restore the labels and taints of the former Node',
  alters: ['saved', 'nodes'],
  look: (node) => ({ ...askNodes(node), saved: askEach(node.servers, formerNodes) }),
  plan(observed, node, host) {
    const { name, server, own } = ownNode(node, host, observed);
    const isOwn = (one: FormerNode): boolean => one.name === name;
    const holders = [...observed.saved].filter(([, saved]) => saved?.some(isOwn));
    const former = holders[0]?.[1]?.find(isOwn);
    if (former === undefined) return unchanged('no labels are saved');
    if (own === undefined) return unchanged(`no server reports the node ${name}`);
    const foreign = whyNotOwnNode(host, own);
    if (foreign !== undefined) return foreign;
    // What the settings of the new role have set wins.
    const { labels = {}, taints = [] } = own.marks ?? {};
    const missing = {
      labels: Object.fromEntries(Object.entries(former.labels).filter(([key]) => !(key in labels))),
      taints: former.taints.filter(
        (taint) => !taints.some((one) => taintIdentity(one) === taintIdentity(taint)),
      ),
    };
    return change(
      `${name} has changed its role`,
      [
        ...markActions(
          name,
          { ...missing, staleTaints: [], outcome: former, meanwhile: former.byFleet },
          {
            what: `give ${name} its former labels and taints`,
            subject: dangerSubject('former-labels', name),
            host: server === host.name ? undefined : server,
          },
        ),
        ...holders.map(
          ([holder]): Action => ({
            kind: 'run',
            what: `forget the former Node ${name}`,
            danger: 'none',
            host: holder,
            script: sh`rm -f ${pathOf(name)}`,
          }),
        ),
      ],
      {
        after: {
          saved: new Map(
            [...observed.saved].map(([holder, saved]) => [holder, saved?.filter((one) => !isOwn(one))]),
          ),
        },
      },
    );
  },
});
