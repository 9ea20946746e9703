import { sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';
import {
  annotation,
  identity,
  jsonAt,
  kubectlGet,
  ObjectTable,
  onlyField,
  stringAt,
} from '../../facts/kubectl-get.ts';
import { ingressAnnotations, type TraefikObject } from '../rules/traefik-3.ts';

const objects = new ObjectTable({
  ...identity,
  apiVersion: stringAt('.apiVersion'),
  chart: annotation('meta.helm.sh/release-name'),
  classAnnotation: annotation(ingressAnnotations.class),
  syntax: annotation(ingressAnnotations.syntax),
  ingressClassName: stringAt('.spec.ingressClassName'),
  rules: jsonAt<unknown>('.spec.rules', []),
  routes: jsonAt<unknown>('.spec.routes', []),
  headers: jsonAt<unknown>('.spec.headers', {}),
});

/** All Ingresses and custom resources of Traefik, except those that its own chart upgrades. */
export const traefikObjects: Fact<readonly TraefikObject[]> = {
  key: 'k3s:traefik-objects',
  sh: sh`types=ingresses.networking.k8s.io
for type in $(${kubectlGet('customresourcedefinitions', 30)} -o name); do
  case \${type#*/*.} in traefik.io|traefik.containo.us) types=$types,\${type#*/} ;; esac
done
${kubectlGet(sh`"$types"`, 30)} -A ${objects.output}`,
  parse: ({ stdout }) =>
    objects
      .rows(stdout)
      .filter(({ chart, namespace }) => chart !== 'traefik' || namespace !== 'kube-system')
      .map(({ apiVersion, kind, namespace, name, classAnnotation, syntax, ...spec }) => ({
        apiVersion,
        kind,
        namespace,
        name,
        annotations: { [ingressAnnotations.class]: classAnnotation, [ingressAnnotations.syntax]: syntax },
        spec,
      })),
  volatile: true,
};

/** The values in the HelmChartConfig of Traefik; empty without one. */
export const traefikValues: Fact<string> = {
  key: 'k3s:traefik-values-content',
  sh: sh`${kubectlGet('helmchartconfig')} traefik -n kube-system ${onlyField(stringAt('.spec.valuesContent'))}`,
  parse: ({ stdout }) => stdout,
  volatile: true,
};
