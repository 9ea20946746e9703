import { asDict } from '../../core/dict.ts';
import type { Problem } from '../../core/errors.ts';
import type { Secret } from '../../core/secrets/secret.ts';
import { askControl, askEach } from '../../engine/fact.ts';
import { type ImpactCheck, impactCheck } from '../../engine/impact.ts';
import type { HostView } from '../../engine/step.ts';
import { serverAddons } from '../addons/facts/server-addons.ts';
import { inputOf } from '../inventory/operation-inputs.ts';
import { localManifests } from '../manifests/facts/local-manifests.ts';
import { parseManifest } from '../manifests/rules/manifest-objects.ts';
import { clusterCharts } from '../node-view/cluster-charts.ts';
import { k3sNode } from '../node-view/node.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { disabledComponents, isSkipped } from '../rules/addons.ts';
import type { K3sVersion } from '../rules/version.ts';
import { traefikRoutesUnlisted, traefikRoutesUnserved } from './error-codes.ts';
import { traefikObjects, traefikValues } from './facts/traefik-objects.ts';
import { keyOf, type TraefikObject, unservedObjects } from './rules/traefik-3.ts';

/**
 * Finds the objects in the cluster and in `extra_manifests` that the packaged Traefik no longer serves as version 3.
 * @param mayRefuse otherwise it only warns
 */
export function traefikRoutesCheck(
  host: HostView,
  server: string,
  desired: K3sVersion,
  mayRefuse: boolean,
): ImpactCheck {
  const node = k3sNode(host).peer(server);
  const { settings, config, extraArgs } = node;
  const queries = {
    addons: askEach([server], serverAddons(settings.k3sServerLocation)),
    live: askEach([server], traefikObjects),
    values: askEach([server], traefikValues),
    local: askControl(localManifests(settings.extraManifests, host)),
  };
  const report = (problem: Problem) =>
    mayRefuse && !inputOf(host, 'allow_removed_apis') ? { refusals: [problem] } : { warnings: [problem] };
  return impactCheck(queries, ({ addons, live, values, local }) => {
    const files = addons.get(server)?.files ?? [];
    const isPackaged = files.includes('traefik.yaml') && !isSkipped('traefik.yaml', files);
    if (!isPackaged || disabledComponents(config, extraArgs).has('traefik')) return {};
    const listed = live.get(server) ?? [];
    if ('unavailable' in listed)
      return report(traefikRoutesUnlisted({ version: desired.text, reason: listed.unavailable }));
    const written = local.flatMap(({ content }) => objectsIn(content));
    // The manifests replace their objects in the same run.
    const objects = new Map([...listed, ...written].map((object) => [keyOf(object), object]));
    const hasOldSyntax = /^[^#\n]*defaultRuleSyntax["']?\s*[:=]\s*["']?v2/im.test(
      String(desiredValues(node, written) ?? values.get(server)),
    );
    const unserved = unservedObjects([...objects.values()], hasOldSyntax ? 'v2' : 'v3');
    return unserved.length === 0
      ? {}
      : report(traefikRoutesUnserved({ version: desired.text, objects: unserved }));
  });
}

/** The values of Traefik in `charts` or in a manifest. */
function desiredValues(node: K3sNodeView, written: readonly TraefikObject[]): unknown {
  const ofCharts = clusterCharts(node)
    .flatMap(({ source }) => (source.from === 'objects' ? source.objects : []))
    .map(({ kind, metadata, spec }) => ({ kind, name: asDict(metadata).name, spec: asDict(spec) }));
  const config = [...ofCharts, ...written].find(
    ({ kind, name }) => kind === 'HelmChartConfig' && name === 'traefik',
  );
  return config?.spec.valuesContent;
}

function objectsIn(manifest: string | Secret): readonly TraefikObject[] {
  return parseManifest(manifest, (document) => /traefik|Ingress/.test(document)).objects.map((object) => ({
    ...object,
    annotations: asDict(asDict(object.fields.metadata).annotations),
  }));
}
