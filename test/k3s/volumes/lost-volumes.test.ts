import { expect, test } from 'vitest';
import { unreportedNode } from '../../../src/k3s/facts/nodes.ts';
import { k3sVolumesStep } from '../../../src/k3s/volumes/check-step.ts';
import { pinnedVolumes } from '../../../src/k3s/volumes/facts/pinned-volumes.ts';
import { expectedVolumes } from '../../../src/k3s/volumes/lost-volumes.ts';
import { readFrom } from '../../kubernetes/api-with.ts';
import { decided, nodesOf } from '../rules/inventory-of.ts';

const on = (...values: string[]) => ({
  nodeAffinity: {
    required: {
      nodeSelectorTerms: [{ matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'In', values }] }],
    },
  },
});
const path = '/no such/directory';
const onHost = { claim: 'shop/data', path, host: 'host-1' };
const provisioned = { annotations: { 'pv.kubernetes.io/provisioned-by': 'rancher.io/local-path' } };

test.each<[string, object, object[], object?, string?]>([
  ['is on one node', {}, [onHost]],
  ['was provisioned as a host path', { local: undefined, hostPath: { path } }, [onHost], provisioned],
  [
    'gets its host path at the first use',
    { local: undefined, hostPath: { path, type: 'DirectoryOrCreate' } },
    [],
  ],
  ['has no node', on('gone'), [{ claim: 'shop/data', path }]],
  ['is on a node outside of the inventory', on('other'), []],
  ['is on several nodes', on('n1', 'other'), []],
  ['has no claim', { claimRef: undefined }, []],
  ['is released', {}, [], {}, 'Released'],
])('a local volume that %s', async (_name, more, result, metadata = {}, phase = 'Bound') => {
  const spec = {
    claimRef: { namespace: 'shop', name: 'data', uid: 'u' },
    local: { path },
    ...on('n1'),
    ...more,
  };
  const served = { '/api/v1/persistentvolumes': [{ metadata, spec, status: { phase } }] };
  const volumes = (await readFrom(served, pinnedVolumes)) ?? [];
  const expected = expectedVolumes(volumes, ['n1', 'other'].map(unreportedNode), new Map([['host-1', 'n1']]));
  expect(expected).toEqual(result);
});

test.each([
  ['lists none', { volumes: [], nodes: { nodes: [] } }, undefined],
  ['does not list them', { volumes: undefined, nodes: { nodes: [] } }, { isUnchecked: true }],
  ['does not list the nodes', { volumes: [], nodes: { unavailable: '503' } }, { isUnchecked: true }],
])('the check of the volumes, if the API %s', async (_name, observed, result) => {
  const plan = decided(k3sVolumesStep, { ...observed, identities: new Map() }, (await nodesOf({}))('s1'), {});
  expect('result' in plan ? plan.result : undefined).toEqual(result);
});
