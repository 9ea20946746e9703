import { scaled } from '../../core/timeout-factor.ts';
import { askEach, askStable, type Queries } from '../../engine/fact.ts';
import { change, type Plan, unchanged } from '../../engine/step.ts';
import { type Kept, kept } from '../facts/kept.ts';
import { firstServerOf } from '../node/cluster-nodes.ts';
import { importsOnNode } from '../node/import-watch.ts';
import { whyNotOwnNode } from '../node/node-owner.ts';
import { type ObservedNodes, ownNode } from '../node/own-node.ts';
import { nodeStep } from '../node-view/node-step.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { askNodes } from '../node-view/queries.ts';
import { k3sSetting } from '../node-view/written-settings.ts';
import { controlledWait } from '../workloads/controlled-wait.ts';
import { nodeCheckFailed } from '../workloads/error-codes.ts';
import { nodeReading } from '../workloads/facts/node-health.ts';
import {
  type ChangedNode,
  newestRecord,
  type RecordReading,
  rolloutRecord,
} from '../workloads/facts/rollout-record.ts';
import { deleteTestPod, sandboxImage } from '../workloads/facts/test-pod.ts';
import { checkNode } from '../workloads/node-check.ts';

/** A kubelet tries a failed sandbox again every 10 to 15 s. */
const podTimeoutS = 45;

/** For a node with another runtime than k3s' containerd. If the node cannot pull it, its sandbox is still tested. */
const defaultPauseImage = 'rancher/mirrored-pause:3.6';

/** By server. */
type Records = ReadonlyMap<string, RecordReading | undefined>;

interface Observed extends ObservedNodes {
  readonly records: Records;
  readonly kept: Kept | undefined;
  readonly image: string | undefined;
}

/** What the open rollout has recorded about a node. */
export function recordedNode(node: K3sNodeView, records: Records): ChangedNode | undefined {
  const recorded = newestRecord(records.values())?.rollout?.nodes.find(({ host }) => host === node.host);
  return recorded !== undefined && firstServerOf(node).settings.workloadGate ? recorded : undefined;
}

/** The record of the rollout asks for the check, so that the next run makes it if this one is killed. */
export const k3sNodeCheckStep = nodeStep<Observed>({
  name: 'k3s_node_check',
  k3s: { rollout: { checksNode: true }, report: { partOf: 'wave' } },
  // Its pod is gone afterwards.
  readsOnly: true,
  summary:
    'After a rollout has restarted k3s with another version or configuration, the node has no new pressure, admits the pods that it runs, and starts a test pod.',
  does: 'check that the node runs pods',
  alters: [],
  look: (node): Queries<Observed> => ({
    ...askNodes(node),
    records: askEach(node.servers, rolloutRecord),
    kept: askStable(kept(node.role, node.settings.systemdDir)),
    image: askStable(sandboxImage(node.settings.k3sServerLocation)),
  }),
  plan(observed, node, host): Plan<Observed> {
    const { before, check } = recordedNode(node, observed.records) ?? {};
    if (before === undefined || check === undefined)
      return unchanged('no rollout waits for a check of this node');
    const { name, server, own } = ownNode(node, host, observed);
    const staysAt =
      own === undefined || own.version === check.irreversibleAt ? check.irreversibleAt : undefined;
    if (staysAt === undefined && observed.kept?.differs.length === 0)
      return unchanged('k3s runs with the files that have worked before');
    const foreign = whyNotOwnNode(host, own);
    if (foreign !== undefined) return foreign;
    const image = observed.image ?? k3sSetting(node, 'pause-image') ?? defaultPauseImage;
    const terms = {
      before,
      watchS: check.watchS,
      podTimeoutS: scaled(podTimeoutS),
      image,
      staysAt,
      isRepeated: check.status === 'failed',
    };
    const through = server === host.name ? undefined : server;
    return change(
      'k3s has restarted with another version or configuration',
      [
        controlledWait({
          what: `${name} to show that it runs pods`,
          host: through,
          about: host.name,
          fact: nodeReading(name),
          deadlineMs: (check.watchS + podTimeoutS + node.settings.nodeReadyTimeoutS) * 1000,
          delay: importsOnNode(node),
          undo: [deleteTestPod(name)],
          initial: {},
          decide: (state, poll) => checkNode(terms, state, poll),
          timedOut: (reason) => nodeCheckFailed({ node: name, reason, staysAt }),
        }),
        {
          kind: 'request',
          what: 'delete the test pod',
          host: through,
          danger: 'none',
          writes: [deleteTestPod(name)],
        },
      ],
      { changesNothing: true, imperative: true },
    );
  },
});
