import type { Action, Request } from '../../engine/action.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { impactCheck } from '../../engine/impact.ts';
import {
  change,
  type Diff,
  type Plan,
  type ShortDiff,
  type Unchanged,
  unchanged,
  unchangedBut,
} from '../../engine/step.ts';
import { mergePatch } from '../../kubernetes/api-write.ts';
import { wholeNode } from '../facts/node-objects.ts';
import {
  type K3sNode,
  type LabelsAndTaints,
  marksAnnotation,
  type NodeObject,
  nodePath,
} from '../facts/nodes.ts';
import { k3sNode } from '../node-view/node.ts';
import { nodeStep } from '../node-view/node-step.ts';
import { askNodes } from '../node-view/queries.ts';
import { type NodeMarks, type Taint, taintIdentity, taintText } from '../rules/node-marks.ts';
import { withNode } from './cluster-nodes.ts';
import { labelsNeedServer } from './error-codes.ts';
import { whyNotOwnNode } from './node-owner.ts';
import { type ObservedNodes, ownNode } from './own-node.ts';
import { writeUntil } from './wait-obstacles.ts';

const none: LabelsAndTaints = { labels: {}, taints: [], byFleet: { labels: [], taints: [] } };

/**
 * Uses the API, because k3s reads `--node-label` only when a node registers, and cannot set `node-role.kubernetes.io/…` with it.
 * An annotation records what fleet has set, so that unmanaged labels are never removed.
 */
export const k3sNodeLabelsStep = nodeStep<ObservedNodes>({
  name: 'k3s_node_labels',
  nodeEffect: 'live',
  k3s: { rollout: { mayRestoreWorkloads: true }, isDocumented: true },
  summary:
    'The node has the labels and taints of node_labels and node_taints. Those that fleet set earlier and that are no longer in the inventory are removed.',
  does: 'update labels and taints',
  alters: ['nodes'],
  mayImpact(_args, host) {
    const node = k3sNode(host);
    const work = node.servers.length === 0 ? undefined : workFor(none, node.settings.nodeMarks);
    if (work === undefined) return [];
    // A Node that does not exist yet gets all of them.
    return [
      impactCheck<ObservedNodes>(askNodes(node), (observed) => {
        const { name, own } = ownNode(node, host, observed);
        return own === undefined ? { shortDiff: asLists(diffOf(name, none, work)) } : {};
      }),
    ];
  },
  look: (node) => askNodes(node),
  plan(observed, node, host): Plan<ObservedNodes> {
    const { name, server, own } = ownNode(node, host, observed);
    if (own === undefined) return unchanged(`no server reports the node ${name}`);
    const desired = node.settings.nodeMarks;
    const work = workFor(own.marks ?? none, desired);
    if (work === undefined) return unchanged(`${name} has the desired labels and taints`);
    if (node.servers.length === 0) return withoutServer(name, work);
    const foreign = whyNotOwnNode(host, own);
    if (foreign !== undefined) return foreign;
    const diff = diffOf(name, own.marks ?? none, work);
    return change(
      `${name} ${becauseOf(work)}`,
      markActions(name, work, {
        what: `mark ${name}: ${shown(work)}`,
        subject: dangerSubject(
          'labels-and-taints',
          name,
          'labels',
          ...labelArguments(work),
          'taints',
          ...taintArguments(work),
        ),
        host: server === host.name ? undefined : server,
      }),
      {
        does: isOnlyRecord(work) ? ['record the labels and taints as managed'] : undefined,
        diff,
        shortDiff: asLists(diff),
        after: { nodes: withNode(observed.nodes, marked(own, work)) },
      },
    );
  },
});

/** A kubelet may change neither the taints of its Node nor most labels. */
function withoutServer(name: string, work: Work): Unchanged {
  if (isOnlyRecord(work)) return unchanged(`${name} has the desired labels and taints`);
  return unchangedBut(
    'only a server can set labels and taints',
    labelsNeedServer({ node: name, changes: shown(work) }),
  );
}

/** The changes to a node, and its labels and taints afterwards. */
interface Work {
  readonly labels: Readonly<Record<string, string | null>>;
  readonly taints: readonly Taint[];
  /** Each by its `taintIdentity`. */
  readonly staleTaints: readonly string[];
  readonly outcome: LabelsAndTaints;
  /** The annotation during the update: it still lists the taints that are being removed. */
  readonly meanwhile: LabelsAndTaints['byFleet'];
}

function workFor(found: LabelsAndTaints, desired: NodeMarks): Work | undefined {
  const desiredTaints = new Map(desired.taints.map((taint) => [taintIdentity(taint), taint]));
  const foundTaints = new Map(found.taints.map((taint) => [taintIdentity(taint), taint]));
  const stale = {
    labels: found.byFleet.labels.filter((key) => !(key in desired.labels) && key in found.labels),
    taints: found.byFleet.taints.filter((taint) => !desiredTaints.has(taint) && foundTaints.has(taint)),
  };
  const missing = {
    labels: Object.entries(desired.labels).filter(([key, value]) => found.labels[key] !== value),
    taints: desired.taints.filter((taint) => foundTaints.get(taintIdentity(taint))?.value !== taint.value),
  };
  const byFleet = { labels: Object.keys(desired.labels).sort(), taints: [...desiredTaints.keys()].sort() };
  const labels = {
    ...Object.fromEntries(stale.labels.map((key) => [key, null])),
    ...Object.fromEntries(missing.labels),
  };
  const isRecorded = annotationText(byFleet) === annotationText(found.byFleet);
  const changes = { labels, taints: missing.taints, staleTaints: stale.taints };
  if (isOnlyRecord(changes) && isRecorded) return undefined;
  for (const taint of stale.taints) foundTaints.delete(taint);
  const kept = Object.entries(found.labels).filter(([key]) => !stale.labels.includes(key));
  return {
    ...changes,
    outcome: {
      labels: { ...Object.fromEntries(kept), ...desired.labels },
      taints: [...new Map([...foundTaints, ...desiredTaints]).values()],
      byFleet,
    },
    meanwhile: { labels: byFleet.labels, taints: [...new Set([...byFleet.taints, ...stale.taints])].sort() },
  };
}

/** Only the annotation changes. */
function isOnlyRecord({ labels, taints, staleTaints }: Omit<Work, 'outcome' | 'meanwhile'>): boolean {
  return Object.keys(labels).length + taints.length + staleTaints.length === 0;
}

function becauseOf(work: Work): string {
  return isOnlyRecord(work)
    ? 'already has the labels and taints; fleet records them as managed'
    : 'has labels or taints that differ from the inventory';
}

/** In the syntax of `kubectl label`. */
function labelArguments({ labels }: Work): readonly string[] {
  return Object.entries(labels).map(([key, value]) => (value === null ? `${key}-` : `${key}=${value}`));
}

/** In the syntax of `kubectl taint`. */
function taintArguments({ taints, staleTaints }: Work): readonly string[] {
  return [...taints.map(taintText), ...staleTaints.map((taint) => `${taint}-`)];
}

function shown(work: Work): string {
  return [...labelArguments(work), ...taintArguments(work)].join(', ') || 'record what is there';
}

/**
 * The annotation is written together with the labels and before the taints, so that an interrupted run leaves nothing
 * unrecorded.
 */
export function markActions(
  name: string,
  work: Work,
  described: Pick<Request, 'what' | 'subject' | 'host'>,
): readonly [Action, ...Action[]] {
  const metadata = { labels: work.labels, annotations: annotationsOf(work.meanwhile) };
  const request: Request = {
    kind: 'request',
    ...described,
    writes: [mergePatch(nodePath(name), { metadata })],
  };
  return taintArguments(work).length === 0 ? [request] : [request, setTaints(name, work, described.host)];
}

/** A patch replaces the whole list, so it needs the version of the Node. That of a new Node changes too often to plan again each time. */
function setTaints(name: string, { taints, staleTaints, outcome }: Work, host: string | undefined): Action {
  const replaced = [...staleTaints, ...taints.map(taintIdentity)];
  const isReplaced = (taint: Taint): boolean => replaced.includes(taintIdentity(taint));
  // With the fields that fleet does not know, such as `timeAdded`.
  const taintsOf = ({ spec }: NodeObject): readonly Taint[] =>
    (spec?.taints ?? []).map((taint) => ({ key: '', value: '', effect: '', ...taint }));
  const textOf = (some: readonly Taint[]): string => some.map(taintText).sort().join();
  const isDone = (node: NodeObject): boolean =>
    textOf(taintsOf(node).filter(isReplaced)) === textOf(taints) &&
    (node.metadata.annotations?.[marksAnnotation] ?? '') === annotationText(outcome.byFleet);
  return writeUntil({
    what: `${name} to have its taints`,
    fact: wholeNode(name),
    host,
    holds: (now) => {
      if ('unavailable' in now) return `the API does not answer: ${now.unavailable}`;
      return now.node === undefined ? 'it has no Node' : isDone(now.node) || 'they differ';
    },
    retry: (now) => {
      if ('unavailable' in now || now.node === undefined) return undefined;
      const { resourceVersion } = now.node.metadata;
      const patch = {
        metadata: { resourceVersion, annotations: annotationsOf(outcome.byFleet) },
        spec: { taints: [...taints, ...taintsOf(now.node).filter((taint) => !isReplaced(taint))] },
      };
      return [mergePatch(nodePath(name), patch)];
    },
    deadlineMs: 60_000,
    isPreparation: true,
  });
}

function annotationsOf(byFleet: LabelsAndTaints['byFleet']): object {
  return { [marksAnnotation]: annotationText(byFleet) || null };
}

/** Empty if there is nothing to record: then the annotation is removed. */
function annotationText({ labels, taints }: LabelsAndTaints['byFleet']): string {
  return labels.length + taints.length === 0 ? '' : JSON.stringify({ labels, taints });
}

function marked(node: K3sNode, { outcome }: Work): K3sNode {
  return { ...node, marks: outcome };
}

/** Only the changes, because a node has many other labels. */
function diffOf(name: string, before: LabelsAndTaints, { labels, outcome }: Work): readonly Diff[] {
  const labelsOf = (marks: LabelsAndTaints): string[] =>
    Object.keys(labels)
      .sort()
      .flatMap((key) => (key in marks.labels ? [`${key}=${marks.labels[key]}`] : []));
  const taintsOf = (marks: LabelsAndTaints): string[] => marks.taints.map(taintText).sort();
  return [
    compared(`labels of ${name}`, labelsOf(before), labelsOf(outcome)),
    compared(`taints of ${name}`, taintsOf(before), taintsOf(outcome)),
  ].filter(({ before: was, after: is }) => was !== is);
}

function asLists(diffs: readonly Diff[]): readonly ShortDiff[] {
  return diffs.map((diff) => ({ ...diff, syntax: 'list' }));
}

function compared(subject: string, before: readonly string[], after: readonly string[]): Diff {
  const textOf = (texts: readonly string[]): string | undefined =>
    texts.length === 0 ? undefined : `${texts.join('\n')}\n`;
  return { subject, before: textOf(before), after: textOf(after) };
}
