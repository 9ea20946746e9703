import { describe, expect, it } from 'vitest';
import { isPreparation, type Request, type Wait } from '../../../src/engine/action.ts';
import { describeAction } from '../../../src/engine/actions/action-text.ts';
import { dangersOf } from '../../../src/engine/approval/detect-dangers.ts';
import { deleteNode, sameNode } from '../../../src/k3s/node/node-removal.ts';
import { barePods } from '../../../src/k3s/pods/bare-pods.ts';
import { ApiFailure } from '../../../src/kubernetes/api-failure.ts';
import { readFrom } from '../../kubernetes/api-with.ts';
import { agentNode } from '../rules/seen-of.ts';

const seen = { uid: 'uid-1', version: '42' };

const passwordPath = '/api/v1/namespaces/kube-system/secrets/a1.node-password.k3s';
const password = (uid: string) => ({ passwords: [{ path: passwordPath, uid }] });

/** The actions of a deletion that has read the password `secret-uid`. */
function begun(): { readonly request: Request; readonly cleanup: Wait } {
  const [reading, , request, cleanup] = deleteNode('a1', 's1', seen) as [Wait, never, Request, Wait];
  expect(reading.holds({ unavailable: 'refused' })).not.toBe(true);
  expect(reading.holds(password('secret-uid'))).toBe(true);
  return { request, cleanup };
}

describe('deleting a Node', () => {
  it('names the object that was seen, and the password that was there', () => {
    const { request, cleanup } = begun();
    expect(request.writes[1]).toMatchObject({
      path: '/api/v1/nodes/a1',
      body: { preconditions: { uid: 'uid-1', resourceVersion: '42' } },
      tolerates: [404],
    });
    expect(cleanup.holds(password('secret-uid'))).not.toBe(true);
    expect(cleanup.retry?.(password('secret-uid'))).toMatchObject([
      [{ path: passwordPath, body: { preconditions: { uid: 'secret-uid' } } }],
    ]);
  });

  it('leaves the password of a machine that has joined meanwhile', () => {
    expect(begun().cleanup.holds(password('new-uid'))).toBe(true);
  });

  it.each([
    [403, 'no'],
    [503, undefined],
  ])('gives up on the password after status %j with %j', (status, reason) => {
    const { request, cleanup } = begun();
    const [write] = request.writes.flat();
    cleanup.written?.(write ? [{ write, failure: new ApiFailure('no', { status }) }] : []);
    const now = password('secret-uid');
    expect([cleanup.holds(now), cleanup.hopeless?.(now, now)]).toEqual(['a Secret still exists: no', reason]);
  });

  it('counts in a saved plan as the deletion and its wait', () => {
    expect(
      deleteNode('a1', 's1')
        .filter((action) => !isPreparation(action))
        .map(describeAction),
    ).toEqual([
      'delete the node a1 and its node password (on s1)',
      'wait up to 180 s for the cluster to remove a1',
    ]);
  });

  it.each([
    [seen, 'uid-1', 'it still exists'],
    [seen, 'uid-2', true],
    [{}, 'uid-2', 'it still exists'],
  ])('waits for %j, and finds the uid %s: %s', (observed, uid, result) => {
    const wait = deleteNode('a1', 's1', observed).findLast((action) => action.kind === 'wait');
    expect(wait?.holds({ nodes: [agentNode('a1', { object: { uid, version: '43' } })] })).toBe(result);
  });

  it('by its name alone, in an answer without it, has no condition', () => {
    expect(sameNode('a1', { nodes: [] })).toEqual({ uid: undefined });
  });
});

it('a pod without a controller is bare, and a failed list does not pass for an empty one', async () => {
  const pods = [[], [{ kind: 'Node', controller: true }]].map((ownerReferences) => ({
    metadata: { namespace: 'shop', name: 'once', ownerReferences },
    spec: { nodeName: 'a1' },
  }));
  expect(await readFrom({ '/api/v1/pods': pods }, barePods)).toEqual([{ node: 'a1', name: 'shop/once' }]);
  expect(await readFrom({}, barePods)).toBeUndefined();
});

it('the deletion of a Node is a danger with a subject and a plural', () => {
  expect(dangersOf({ actions: deleteNode('a1', 's1') })).toEqual([
    {
      kind: 'removes',
      subject: { type: 'node-and-password', values: ['a1'] },
      what: 'delete the node a1 and its node password',
      plural: 'delete the nodes a1 and their node passwords',
      cluster: true,
    },
  ]);
});
