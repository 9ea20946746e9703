import type { Problem } from '../../core/errors.ts';
import { askEach } from '../../engine/fact.ts';
import { type ImpactCheck, impactCheck } from '../../engine/impact.ts';
import type { HostView } from '../../engine/step.ts';
import { serverAddons } from '../addons/facts/server-addons.ts';
import { allowsTakeover } from '../inventory/allowed-takeover.ts';
import { k3sNode } from '../node-view/node.ts';
import { inDataFolder } from '../node-view/queries.ts';
import { disabledComponents, gatewayAddon, isSkipped } from '../rules/addons.ts';
import type { K3sVersion } from '../rules/version.ts';
import { gatewayCrdsTakenOver, gatewayCrdsUnlisted } from './error-codes.ts';
import { type GatewayCrd, type GatewayCrds, gatewayCrds } from './facts/gateway-crds.ts';

/**
 * Finds Gateway API CRDs that k3s did not install. Its chart overwrites them, even if Traefik is disabled.
 * Source: `takeOwnership` and `forceConflicts` in manifests/gateway-api-crd.yaml of k3s.
 * @param mayRefuse otherwise it only warns
 */
export function gatewayCrdsCheck(
  host: HostView,
  server: string,
  desired: K3sVersion,
  mayRefuse: boolean,
): ImpactCheck {
  const node = k3sNode(host);
  const queries = {
    addons: askEach(node.servers, inDataFolder(node, serverAddons)),
    crds: askEach([server], gatewayCrds),
  };
  return impactCheck(queries, ({ addons, crds }) => {
    const isApplied = node.servers.some((name) => {
      const { config, extraArgs } = node.peer(name);
      const files = addons.get(name)?.files ?? [];
      return (
        !disabledComponents(config, extraArgs).has(gatewayAddon) && !isSkipped(`${gatewayAddon}.yaml`, files)
      );
    });
    const problems = isApplied ? problemsOf(crds.get(server) ?? [], desired.text) : [];
    if (problems.length === 0) return {};
    return mayRefuse && !allowsTakeover(host, 'gateway-crds')
      ? { refusals: problems }
      : { warnings: problems };
  });
}

function problemsOf(crds: GatewayCrds, version: string): readonly Problem[] {
  if ('unavailable' in crds) return [gatewayCrdsUnlisted({ version, reason: crds.unavailable })];
  const owners = [...new Set(crds.flatMap((crd) => otherOwner(crd) ?? []))];
  return owners.length === 0 ? [] : [gatewayCrdsTakenOver({ version, owners })];
}

function otherOwner({ release, releaseNamespace, addon, channel }: GatewayCrd): string | undefined {
  if (addon !== '') return `the manifest ${addon}`;
  const isPackaged = releaseNamespace === 'kube-system' && ['traefik-crd', gatewayAddon].includes(release);
  if (release !== '' && !isPackaged) return `the Helm release ${releaseNamespace}/${release}`;
  // k3s has the standard channel. A CRD that was applied over it keeps Helm's annotations.
  return isPackaged && channel !== 'experimental' ? undefined : 'kubectl or another tool';
}
