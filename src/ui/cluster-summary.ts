import { quote } from '../core/shell.ts';
import { count, oneLine } from '../core/wording.ts';
import { kubeconfigFiles } from '../k3s/kubeconfig/facts/local-kubeconfig.ts';
import type { ClusterSummary } from '../k3s/up/usable-cluster.ts';
import type { Palette } from './color.ts';

/**
 * The last lines of `up`: the cluster's name and version, and the command to type.
 * @param readByKubectl the kubeconfig files that kubectl reads without a flag
 */
export function clusterSummaryView(
  cluster: ClusterSummary,
  palette: Palette,
  readByKubectl: readonly string[] = kubeconfigFiles(undefined),
): string {
  return `${stateLine(cluster, palette)}\n${commandLine(cluster, readByKubectl)}`;
}

function stateLine({ name, versions, nodes, ready, dns, because }: ClusterSummary, palette: Palette): string {
  const cluster = `Cluster ${palette.bold(oneLine(name))}`;
  const k3s = oneLine(`k3s ${versions.join(' and ')}`);
  if (dns === 'unknown') return `${cluster} runs ${k3s}; cluster DNS was not checked.`;
  if (dns !== 'running')
    return `${cluster} runs ${k3s} ${palette.yellow('without cluster DNS')}: ${oneLine(because ?? '')}.`;
  if (ready < nodes)
    return `${cluster} runs ${k3s}; ${palette.yellow(`${ready} of ${nodes} nodes are Ready`)}.`;
  return `${cluster} is ${palette.green('ready')}: ${k3s}, ${count(nodes, 'node')}.`;
}

function commandLine({ kubeconfig }: ClusterSummary, readByKubectl: readonly string[]): string {
  if (kubeconfig === undefined) return 'On a server of the cluster: sudo k3s kubectl get nodes';
  const { context, path } = kubeconfig;
  const file = readByKubectl.includes(path) ? '' : ` --kubeconfig ${quote(path)}`;
  return oneLine(`kubectl${file} --context ${quote(context)} get nodes`);
}
