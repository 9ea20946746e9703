import { describe, expect, test } from 'vitest';
import { type Binding, bind, reconcileAll, unbind, unbindUnused } from '../../../src/k3s/volumes/binding.ts';
import { type Holder, misplacedVolumes } from '../../../src/k3s/volumes/bound-step.ts';
import {
  policyAnnotation,
  selectedNodeOf,
  type VolumeManifest,
} from '../../../src/k3s/volumes/facts/volume-manifest.ts';
import { agentNode } from '../rules/seen-of.ts';
import { move, onSource, onTarget, pods, volumeOn } from './objects.ts';

const stored = ({ metadata, spec }: VolumeManifest, more: object = {}, policy = 'Delete') => ({
  metadata: { ...metadata, uid: 'v', resourceVersion: '7', ...more },
  spec: { ...spec, persistentVolumeReclaimPolicy: policy },
  status: { phase: 'Bound' },
});
const marked = { annotations: { [policyAnnotation]: 'Delete' } };
const deleted = { deletionTimestamp: '2027-01-01T00:00:00Z' };
const claim = (phase: string, node: string) => ({
  metadata: {
    namespace: 'default',
    name: 'data',
    uid: 'c',
    resourceVersion: '1',
    annotations: { 'volume.kubernetes.io/selected-node': node },
  },
  status: { phase },
});

function next(reconcile: typeof bind, manifest: VolumeManifest, binding: Partial<Binding>): string {
  const reading = [{ volume: undefined, claim: undefined, pods: [], ...binding }];
  const { writes = [], waitsFor, failure } = reconcileAll(reconcile, [manifest], { reading, elapsedS: 0 });
  const sent = writes
    .flat()
    .map(({ method, path, body }) => `${method} ${path.split('/').at(-2)} ${JSON.stringify(body)}`);
  return failure ? 'fails' : sent.join() || (waitsFor ? 'waits' : 'done');
}

describe('the next request', () => {
  test.each<[string, Partial<Binding>, RegExp]>([
    [
      'sets Retain first',
      { volume: stored(onSource) },
      /^PATCH persistentvolumes .*"resourceVersion":"7".*policy":"Delete".*"Retain"/,
    ],
    [
      'sets Retain also on one that somebody has deleted',
      { volume: stored(onSource, deleted) },
      /^PATCH .*"Retain"/,
    ],
    [
      'deletes only the version with Retain',
      { volume: stored(onSource, marked, 'Retain') },
      /^DELETE .*"resourceVersion":"7"/,
    ],
    [
      'removes the finalizers',
      { volume: stored(onSource, { ...marked, ...deleted }, 'Retain') },
      /^PATCH .*"finalizers":null/,
    ],
    ['is none without the volume', {}, /^done$/],
    ['is none after the user has changed the policy', { volume: stored(onSource, {}, 'Retain') }, /^fails$/],
    ['is none if a pod has a node', { volume: stored(onSource), pods: [pods.creating] }, /^fails$/],
  ])('of an unbinding %s', (_, binding, expected) => {
    expect(next(unbindUnused, onSource, binding)).toMatch(expected);
  });

  test('of a withdrawal does not wait for the pods', () => {
    expect(next(unbind, onTarget, { volume: stored(onTarget), pods: [pods.pulling] })).toMatch(/^PATCH/);
  });

  const bound = stored(onTarget);
  const { from, to } = move;
  test.each<[string, Partial<Binding>, RegExp]>([
    ['creates the volume with its policy', {}, /^POST .*"persistentVolumeReclaimPolicy":"Delete"/],
    ['replaces a volume of another node', { volume: stored(onSource) }, /^PATCH .*"Retain"/],
    [
      'completes a deletion',
      { volume: stored(onTarget, { ...marked, ...deleted }, 'Retain') },
      /"finalizers":null/,
    ],
    [
      'puts the policy back',
      { volume: stored(onTarget, marked, 'Retain') },
      /^PATCH .*"persistentVolumeReclaimPolicy":"Delete"/,
    ],
    ["leaves the user's Retain", { volume: stored(onTarget, {}, 'Retain') }, /^done$/],
    [
      'deletes a pod of another node',
      { volume: bound, pods: [{ ...pods.ready, node: from.node }] },
      /^DELETE pods .*"gracePeriodSeconds":0/,
    ],
    [
      'wakes a lost claim',
      { volume: bound, claim: claim('Lost', from.node) },
      /^PATCH persistentvolumeclaims .*selected-node/,
    ],
    ['waits for a lost claim', { volume: bound, claim: claim('Lost', to.node) }, /^waits$/],
    [
      'is none for a bound claim',
      { volume: bound, claim: claim('Bound', to.node), pods: [pods.ready, pods.pending] },
      /^done$/,
    ],
  ])('of a binding %s', (_, binding, expected) => {
    expect(next(bind, onTarget, binding)).toMatch(expected);
  });
});

describe('a restored volume of a1', () => {
  const volume = { ...volumeOn('a1', 'db'), createdAtMs: 0 };
  const holder = (host: string, has: boolean | undefined): Holder => {
    const name = host.replace('host', 'a');
    const marks = {
      labels: { 'kubernetes.io/hostname': name },
      taints: [],
      byFleet: { labels: [], taints: [] },
    };
    return {
      host,
      node: agentNode(name, { marks }),
      found: has === undefined ? undefined : new Map(has ? [[volume.path, { inode: '1', bornS: 1 }]] : []),
      spares: [],
    };
  };

  test.each<[string, Record<string, boolean | undefined>, string[]]>([
    ['goes to the node with its directory if a1 has left', { host2: true, host3: false }, ['a2']],
    ['goes there if a1 lacks it', { host1: false, host2: true }, ['a2']],
    ['stays if a1 has it', { host1: true, host2: true }, []],
    ['stays if a1 does not answer', { host1: undefined, host2: true }, []],
    ['stays if two others have it', { host2: true, host3: true }, []],
    ['stays if no node has it', { host2: false }, []],
  ])('%s', (_, hosts, expected) => {
    const holders = Object.entries(hosts).map(([host, has]) => holder(host, has));
    expect(misplacedVolumes([volume], holders).map(({ manifest }) => selectedNodeOf(manifest))).toEqual(
      expected,
    );
  });

  test('gets the directory of its claim that was made again, but only after a restore', () => {
    const path = '/storage/pvc-later_shop_db';
    const spare = { host: 'host2', path, isEmpty: false, usedBytes: 1, writtenAtMs: 5000, bornAtMs: 4000 };
    const holders = [holder('host1', false), { ...holder('host2', false), spares: [spare] }];
    expect(misplacedVolumes([volume], holders)).toEqual([]);
    expect(misplacedVolumes([volume], holders, 9000)).toMatchObject([
      { host: 'host2', manifest: { spec: { local: { path } } } },
    ]);
  });
});
