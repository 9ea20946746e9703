import { quote } from '../core/shell.ts';
import { count, nameList, oneLine } from '../core/wording.ts';
import { kubeconfigFiles } from '../k3s/kubeconfig/facts/local-kubeconfig.ts';
import type { KubeconfigResult } from '../k3s/kubeconfig/kubeconfig.ts';
import type { ClusterSummary } from '../k3s/up/usable-cluster.ts';
import type { Palette } from './color.ts';

/** Further workloads are only counted. */
const maxNames = 8;

/**
 * The last lines of `up`: the cluster's name and version, the workloads that do not run, and the command to type.
 * @param readByKubectl the kubeconfig files that kubectl reads without a flag
 */
export function clusterSummaryView(
  cluster: ClusterSummary,
  palette: Palette,
  readByKubectl: readonly string[] = kubeconfigFiles(undefined),
): string {
  const { starting = [], notRunning = [] } = cluster;
  const line = (title: string, names: readonly string[], advice: string): readonly string[] =>
    names.length === 0 ? [] : [`${palette.yellow(title)}: ${oneLine(nameList(names, maxNames))}. ${advice}`];
  return [
    stateLine(cluster, palette),
    ...line('Not running', notRunning, 'For the causes: fleet status'),
    ...line('Still starting', starting, 'To wait: fleet status --wait'),
    ...(cluster.isNew ? ['It has no backup yet: fleet backup save --to DIR'] : []),
    commandLine(cluster, readByKubectl),
  ].join('\n');
}

/**
 * Says that kubectl addresses another cluster by default, and how to change that; `undefined` if it does not.
 * @param readByKubectl the kubeconfig files that kubectl reads without a flag
 */
export function otherContextView(
  { context, path, otherCurrent }: KubeconfigResult,
  readByKubectl: readonly string[] = kubeconfigFiles(undefined),
): string | undefined {
  if (otherCurrent === undefined) return undefined;
  return [
    `The current context of kubectl is still ${oneLine(otherCurrent)}. To switch to this cluster:`,
    `  ${oneLine(`kubectl config use-context ${quote(context)}${fileFlag(path, readByKubectl)}`)}`,
  ].join('\n');
}

function fileFlag(path: string, readByKubectl: readonly string[]): string {
  return readByKubectl.includes(path) ? '' : ` --kubeconfig ${quote(path)}`;
}

function stateLine(summary: ClusterSummary, palette: Palette): string {
  const { name, versions, nodes, ready, dns, because, stuck = [], lostClaims = [] } = summary;
  const cluster = `Cluster ${palette.bold(oneLine(name))}`;
  const k3s = oneLine(`k3s ${versions.join(' and ')}`);
  if (dns === 'unknown') return `${cluster} runs ${k3s}; cluster DNS was not checked.`;
  if (dns !== 'running')
    return `${cluster} runs ${k3s} ${palette.yellow('without cluster DNS')}: ${oneLine(because ?? '')}.`;
  if (ready < nodes)
    return `${cluster} runs ${k3s}; ${palette.yellow(`${ready} of ${nodes} nodes are Ready`)}.`;
  if (stuck.length > 0) return `${cluster} runs ${k3s} ${palette.yellow(`without ${stuck.join(', ')}`)}.`;
  if (lostClaims.length > 0)
    return `${cluster} runs ${k3s}; ${palette.yellow(`the data of ${oneLine(nameList(lostClaims))} is missing`)}.`;
  if (summary.isUnchecked)
    return `${cluster} runs ${k3s}; ${palette.yellow('its workloads were not checked')}: run fleet status.`;
  return `${cluster} is ${palette.green('ready')}: ${k3s}, ${count(nodes, 'node')}.`;
}

function commandLine({ kubeconfig }: ClusterSummary, readByKubectl: readonly string[]): string {
  if (kubeconfig === undefined) return 'On a server of the cluster: sudo k3s kubectl get nodes';
  const { context, path } = kubeconfig;
  return oneLine(`kubectl${fileFlag(path, readByKubectl)} --context ${quote(context)} get nodes`);
}
