import { sh } from '../../../core/shell.ts';
import { scaled } from '../../../core/timeout-factor.ts';
import type { Fact } from '../../../engine/fact.ts';
import { binaryPath, kubectl } from '../../rules/paths.ts';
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
  [ -z "$(${kubectl} get helmchartconfig traefik -n kube-system --request-timeout=${scaled(10)}s -o 'jsonpath={.spec.valuesContent}' 2> /dev/null)" ] || echo yes
fi; true`,
    parse: ({ stdout }) => stdout.trim() === 'yes',
    volatile: true,
  };
}
