import { argumentsOf } from '../../ansible/steps/arguments.ts';
import { ifReadable } from '../../core/or-else.ts';
import { askEach, askStable, type Queries } from '../../engine/fact.ts';
import { hostless } from '../../engine/phrase.ts';
import { type HostView, unchanged, unchangedBut } from '../../engine/step.ts';
import { type NodeIdentity, nodeIdentity } from '../facts/node-identity.ts';
import { type K3sNodes, k3sNodes } from '../facts/nodes.ts';
import { companions } from '../host/companions.ts';
import { inputOf } from '../inventory/operation-inputs.ts';
import { servesApi } from '../node/readiness.ts';
import { k3sStep } from '../node-view/k3s-step.ts';
import { k3sNode, observedNodeName } from '../node-view/node.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { volumeDataMissing } from './error-codes.ts';
import { type PinnedVolume, pinnedVolumes } from './facts/pinned-volumes.ts';
import { foundDirectories } from './facts/saved-directories.ts';
import { expectedVolumes, type LostVolume } from './lost-volumes.ts';
import { type FoundDirectory, lossOf } from './rules/saved-directory.ts';

const args = argumentsOf([], {});

interface Observed {
  readonly volumes?: readonly PinnedVolume[] | undefined;
  readonly nodes?: K3sNodes;
  /** By host. */
  readonly identities?: ReadonlyMap<string, NodeIdentity | undefined>;
  readonly existing?: ReadonlyMap<string, ReadonlyMap<string, FoundDirectory> | undefined>;
}

/** The result of `k3s_volumes`. */
export type VolumesState = {
  /** The claims without their data, as `namespace/name`. */
  readonly lostClaims?: readonly string[];
  /** The API has not listed the volumes or the nodes, so nothing is known. */
  readonly isUnchecked?: true;
};

/** Runs on one server of the cluster: `run_once`. It never fails, because the run may be the repair. */
export const k3sVolumesStep = k3sStep<typeof args, Observed>({
  name: 'k3s_volumes',
  summary: 'Warns of the claims whose local volume has no directory on its node, or no node.',
  does: hostless('check the local volumes'),
  readsOnly: true,
  args,
  examples: ['- k3s_volumes:\n  run_once: true\n'],
  look(_args, host) {
    if (!servesApi(k3sNode(host)) || inputOf(host, 'reports_drift')) return {};
    const peers = peersOf(host);
    const identities = askEach([...peers.keys()], (name) =>
      nodeIdentity((peers.get(name) as K3sNodeView).settings.k3sServerLocation),
    );
    return {
      volumes: askStable(pinnedVolumes),
      nodes: askStable(k3sNodes),
      identities: { ...identities, isContext: true, isStable: true },
    } as Queries<Observed>;
  },
  followUp(observed, _args, host) {
    const [expected, peers] = [expectedIn(observed, host), peersOf(host)];
    const hosts = [...new Set(expected.flatMap((one) => one.host ?? []))];
    if (hosts.length === 0) return undefined;
    const existing = askEach(hosts, (name) =>
      foundDirectories(
        (peers.get(name) as K3sNodeView).settings.k3sServerLocation,
        expected.filter((one) => one.host === name),
      ),
    );
    return { existing: { ...existing, isContext: true, isStable: true } } as Queries<Observed>;
  },
  plan(observed, _args, host) {
    const { nodes } = observed;
    if (nodes !== undefined && ('unavailable' in nodes || observed.volumes === undefined))
      return unchanged('the API has not listed the volumes', { isUnchecked: true } satisfies VolumesState);
    const volumes = expectedIn(observed, host).filter(({ host, path }) => {
      const found = observed.existing?.get(host ?? '');
      return host === undefined || (found !== undefined && lossOf(found.get(path)) !== undefined);
    });
    if (volumes.length === 0) return unchanged('no local volume has lost its data');
    const result: VolumesState = { lostClaims: volumes.map(({ claim }) => claim) };
    return { ...unchangedBut('local volumes have lost their data', volumeDataMissing({ volumes })), result };
  },
});

/** The settings of an unreachable host may refer to its facts. */
function peersOf(host: HostView): ReadonlyMap<string, K3sNodeView> {
  const { peer } = k3sNode(host);
  return new Map(
    companions(host).flatMap(({ name }) => {
      const view = ifReadable(() => peer(name));
      return view === undefined ? [] : [[name, view] as const];
    }),
  );
}

function expectedIn({ volumes = [], nodes, identities }: Observed, host: HostView): readonly LostVolume[] {
  if (volumes.length === 0 || nodes === undefined || 'unavailable' in nodes) return [];
  const names = [...peersOf(host)].map(
    ([name, view]) => [name, observedNodeName(view, identities?.get(name))] as const,
  );
  return expectedVolumes(volumes, nodes.nodes, new Map(names));
}
