import { type KernelModuleState, kernelModule } from '../../ansible/facts/kernel-module.ts';
import { sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import type { Chart } from '../inventory/charts/chart.ts';
import { hasChart } from '../inventory/charts/known/has-chart.ts';
import type { K3sNodeView } from './node-view.ts';

/** The desired charts of a node's cluster, from the settings of its first server. */
export function clusterCharts(node: K3sNodeView): readonly Chart[] {
  const [first = ''] = node.servers;
  return node.peer(first).settings.charts;
}

/** Whether the kernel has iSCSI, if a chart needs it. */
export function iscsiFor(node: K3sNodeView): Fact<KernelModuleState | undefined> {
  return hasChart(clusterCharts(node), 'longhorn')
    ? kernelModule('iscsi_tcp')
    : { key: 'iscsi:unneeded', sh: sh`true`, parse: () => undefined };
}
