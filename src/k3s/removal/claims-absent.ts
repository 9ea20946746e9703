import { count } from '../../core/wording.ts';
import type { Request } from '../../engine/action.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { askEach, askStable } from '../../engine/fact.ts';
import { change, refuseWith, unchanged } from '../../engine/step.ts';
import { apiPath } from '../../kubernetes/api-object.ts';
import { type ApiWrite, deletion } from '../../kubernetes/api-write.ts';
import { k3sTraces } from '../facts/traces.ts';
import { inputOf } from '../inventory/operation-inputs.ts';
import { placesOf } from '../node/k3s-places.ts';
import { nodeStep } from '../node-view/node-step.ts';
import { type PinnedVolume, pinnedVolumes } from '../volumes/facts/pinned-volumes.ts';
import { ownsDirectory } from '../volumes/local-volumes.ts';
import { noRemainingServerAnswers } from './error-codes.ts';

/** A claim that stayed bound to a deleted directory would keep its pod Pending for ever. */
export const k3sClaimsAbsentStep = nodeStep({
  name: 'k3s_claims_absent',
  nodeEffect: 'live',
  summary:
    'The cluster has no claim and no PersistentVolume of the local volumes that fleet remove deletes with this host.',
  does: 'delete the claims of its local volumes',
  look: (node, host) => ({
    traces: askStable(k3sTraces(placesOf(node))),
    lists: askEach(
      inputOf(host, 'deleted_volumes').length === 0 ? [] : (inputOf(host, 'staying') ?? []),
      pinnedVolumes,
    ),
  }),
  plan({ traces, lists }, _node, host) {
    const names = inputOf(host, 'deleted_volumes');
    if (names.length === 0 || traces.volumes.length === 0) return unchanged('no claim has its data here');
    const [server, listed] = [...lists].find(([, list]) => list !== undefined) ?? [];
    if (server === undefined || listed === undefined)
      return refuseWith(noRemainingServerAnswers({ unreachable: [] }));
    const volumes = listed.filter(
      (one) =>
        names.includes(one.name) && !one.isDeleted && traces.volumes.some((path) => ownsDirectory(one, path)),
    );
    if (volumes.length === 0) return unchanged('its claims are deleted');
    return change(`${count(volumes.length, 'claim')} would have no data`, [deleteClaims(volumes, server)], {
      after: {},
    });
  },
});

/**
 * A released volume names a claim that may exist again, with another volume. Nothing is awaited: a claim outlasts the pods of the deleted
 * Node, and the provisioner cannot clean up there.
 */
function deleteClaims(volumes: readonly PinnedVolume[], server: string): Request {
  const claims = volumes.flatMap(({ claim, claimUid, isReleased }): ApiWrite | [] => {
    if (claim === '' || isReleased) return [];
    const [namespace, name] = claim.split('/');
    const path = apiPath('v1', 'persistentvolumeclaims', { namespace, name: name ?? '' });
    // With another uid it is not the claim of this volume.
    return { ...deletion(path, { uid: claimUid }), tolerates: [404, 409] };
  });
  return {
    kind: 'request',
    what: 'delete the claims and PersistentVolumes of that data: a StatefulSet then gets an empty volume',
    subject: dangerSubject('claims'),
    deletesData: volumes.map(({ name }) => `the PersistentVolume ${name}`),
    host: server,
    writes: [
      claims,
      volumes.map(({ name, uid }) => deletion(apiPath('v1', 'persistentvolumes', { name }), { uid })),
    ],
  };
}
