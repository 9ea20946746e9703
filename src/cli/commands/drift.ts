import { join } from 'node:path';
import { FleetError } from '../../core/errors.ts';
import { fileNameFor } from '../../engine/run-id.ts';
import { compareLooks } from '../../gitops/drift/compare.ts';
import { describeCluster, isAbout, lookAt, readCluster } from '../../gitops/drift/detect.ts';
import { driftFolder, readReport, reportOfOthers, writeReport } from '../../gitops/drift/report-file.ts';
import { variableInfo } from '../../k3s/inventory/variables.ts';
import type { ClusterRun } from '../../k3s/operation/cluster-run.ts';
import { driftLine } from '../../ui/drift-line.ts';
import { driftView } from '../../ui/drift-view.ts';
import type { RunCommand } from '../command.ts';
import { driftCode, showDrift } from '../drift/show.ts';
import { listenForInterrupts } from '../interrupts.ts';

/** Tells what differs from the inventory since the last look, and keeps this one for the next. Changes no host. */
export const drift: RunCommand = async (invocation) => {
  const { settings, flags, console } = invocation;
  const read = await readCluster(invocation);
  const path = flags.text('report') ?? join(driftFolder, `${fileNameFor(read.run.cluster ?? '')}.json`);
  const report = await readReport(path);
  const name = nameOf(read.run);
  const cluster = describeCluster(name, report.salt, read);
  const [last, ...others] = report.clusters;
  if (others.length > 0) throw reportOfOthers(path, report, `${name} alone`);
  if (last !== undefined && !isAbout(last, cluster)) throw reportOfOthers(path, report, name);
  // Nothing has to be finished: the first Ctrl-C ends fleet.
  const stopListening = listenForInterrupts();
  const look = await lookAt(invocation, cluster).finally(stopListening);
  const { drift: found, next } = compareLooks(last, look);
  showDrift(invocation, [found], {
    json: () => found,
    line: () => driftLine(found),
    text: () => driftView(found, console.outPalette),
  });
  if (settings.output !== 'json' && found.errors.length > 0)
    console.errors(found.errors.map((fault) => new FleetError(fault)));
  // After the result: if fleet is killed in between, the same drift is told again, and none is lost.
  await writeReport(path, { salt: report.salt, clusters: [next] });
  return driftCode([found]);
};

/** Without a `cluster_context` of its own a cluster shares the default with others. */
function nameOf({ clusterName, cluster = clusterName }: ClusterRun): string {
  return clusterName === variableInfo('cluster_context')?.default ? cluster : clusterName;
}
