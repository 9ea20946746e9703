import { sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';
import { kubectlGet, onlyField, stringAt } from '../../facts/kubectl-get.ts';
import { binaryPath } from '../../rules/paths.ts';
import { versionFilter } from '../../rules/version-line.ts';

/**
 * Whether the cluster has a HelmChartConfig with values for Traefik. False on a server that has the wanted release already, which
 * is not asked.
 * @param wanted `v1.34.1+k3s1`; `undefined` if only the control node knows it
 * @see https://docs.k3s.io/add-ons/helm#customizing-packaged-components-with-helmchartconfig
 */
export function hasTraefikValues(wanted: string | undefined): Fact<boolean> {
  return {
    key: `k3s:traefik-values:${wanted ?? ''}`,
    sh: sh`if [ -x ${binaryPath} ] && [ "$(${binaryPath} --version 2> /dev/null | ${versionFilter})" != ${wanted ?? 'unknown'} ]; then
  [ -z "$(${kubectlGet('helmchartconfig')} traefik -n kube-system ${onlyField(stringAt('.spec.valuesContent'))} 2> /dev/null)" ] || echo yes
fi; true`,
    parse: ({ stdout }) => stdout.trim() === 'yes',
    volatile: true,
  };
}
