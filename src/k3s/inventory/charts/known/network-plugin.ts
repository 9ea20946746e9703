import { basename } from 'node:path/posix';
import type { Chart } from '../chart.ts';
import type { ChartProblem } from './problems.ts';

/** The names of charts, and of their archives. */
const networkPlugin =
  /^(?:rke2-)?(?:antrea|calico|canal|cilium|flannel|kindnet|kube-ovn|kube-router|ovn-kubernetes|tigera-operator|weave-net)(?:-v?\d.*|\.tgz)?$/;

function isNetworkPlugin({ name, source }: Chart): boolean {
  switch (source.from) {
    case 'repository':
      return networkPlugin.test(source.chart);
    case 'registry':
      return networkPlugin.test(basename(source.name));
    case 'address':
      return networkPlugin.test(name) || networkPlugin.test(basename(source.url));
    case 'path':
      return networkPlugin.test(name) || networkPlugin.test(basename(source.path));
    case 'objects':
      return networkPlugin.test(name) && source.objects.some(({ kind }) => kind === 'DaemonSet');
  }
}

/**
 * Without flannel no node is Ready until the network plugin runs, and until then only the job of a `bootstrap` chart is scheduled. Charts
 * are installed in order, so that includes those before the plugin. A warning, because a plugin that runs already is upgraded without it.
 */
export function bootstrapProblem(
  charts: readonly Chart[],
  flannelBackend: string | undefined,
): ChartProblem | undefined {
  if (flannelBackend !== 'none') return undefined;
  const present = charts.filter(({ state }) => state === 'present');
  const plugin = present.find(isNetworkPlugin);
  if (plugin === undefined) return undefined;
  const earlier = present.slice(0, present.indexOf(plugin));
  const blocking = earlier.find(({ bootstrap }) => !bootstrap);
  const cause = 'with flannel-backend: none, no node can run its job until a network plugin runs';
  if (!plugin.bootstrap)
    return {
      severity: 'warning',
      because: `${plugin.name} is a network plugin without bootstrap: true: ${cause}`,
      fix: `Add bootstrap: true to ${plugin.name}${blocking === undefined ? '' : `, and move it before ${blocking.name}`}.`,
    };
  return (
    blocking && {
      severity: 'warning',
      because: `${blocking.name} comes before the network plugin ${plugin.name}, without bootstrap: true: ${cause}`,
      fix: `Move ${plugin.name} before it. If ${plugin.name} needs it, add bootstrap: true to ${blocking.name}.`,
    }
  );
}
