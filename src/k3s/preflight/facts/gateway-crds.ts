import { sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';
import { annotation, identity, kubectlGet, ObjectTable, type RowOf } from '../../facts/kubectl-get.ts';

const group = 'gateway.networking.k8s.io';

const crds = new ObjectTable({
  name: identity.name,
  release: annotation('meta.helm.sh/release-name'),
  releaseNamespace: annotation('meta.helm.sh/release-namespace'),
  addon: annotation('objectset.rio.cattle.io/owner-name'),
  channel: annotation(`${group}/channel`),
});

export type GatewayCrd = RowOf<typeof crds>;

export const gatewayCrds: Fact<readonly GatewayCrd[]> = {
  key: 'k3s:gateway-crds',
  sh: sh`${kubectlGet('customresourcedefinitions', 30)} ${crds.output}`,
  parse: ({ stdout }) => crds.rows(stdout).filter(({ name }) => name.endsWith(`.${group}`)),
  volatile: true,
};
