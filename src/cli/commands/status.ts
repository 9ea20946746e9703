import { overallStatus } from '../../clusters/context.ts';
import { statusOfMember } from '../../clusters/member-status.ts';
import { FleetError, usageError } from '../../core/errors.ts';
import { nameList } from '../../core/wording.ts';
import { loadCluster } from '../../k3s/load/load-cluster.ts';
import { withConnection } from '../../k3s/operation/loaded-cluster.ts';
import { isWarning } from '../../k3s/status/health.ts';
import { lacksK3s } from '../../k3s/status/node-status.ts';
import { isNotInstalled } from '../../k3s/status/problems.ts';
import { type ClusterStatus, clusterStatus, statusDialTimeoutMs } from '../../k3s/status/status.ts';
import { isUrgent } from '../../k3s/status/urgent-warnings.ts';
import { defaultStatusWaitMs } from '../../k3s/status/wait.ts';
import { keptText } from '../../k3s/volumes/spares.ts';
import { lastBackupLine, lastChangeLine } from '../../ui/history-table.ts';
import { servicesText } from '../../ui/status-services.ts';
import { statusTable } from '../../ui/status-table.ts';
import type { RunCommand } from '../command.ts';
import type { Console } from '../console.ts';
import { exit, exitCodeOfRun } from '../exit-codes.ts';
import { oneOrAll } from '../one-or-all.ts';
import { noticeContext } from '../options.ts';
import { pageNeedsAll } from './error-codes.ts';
import { writePage } from './report.ts';

/** Shows the nodes with their role, version, service, etcd state, certificates and drift, and below them the workloads. */
export const status: RunCommand = (invocation) => {
  const { flags, settings, console } = invocation;
  const page = flags.text('out');
  // With --wait, --timeout limits the whole command.
  const timeoutMs = flags.has('wait') ? undefined : settings.timeoutMs;
  const waitMs = flags.has('wait') ? (settings.timeoutMs ?? defaultStatusWaitMs) : undefined;
  const options = { waitMs, forks: settings.forks };
  const refusePage = (): void => {
    if (page === undefined) return;
    throw usageError(pageNeedsAll());
  };
  if (!settings.all) refusePage();
  return oneOrAll(
    invocation,
    async (inventory) => {
      refusePage();
      const context = noticeContext(invocation);
      const connection = { timeoutMs, dialTimeoutMs: timeoutMs ?? statusDialTimeoutMs };
      const loaded = await loadCluster(withConnection(inventory, connection), context);
      const result = await clusterStatus(loaded, options, context);
      if (settings.output === 'json') console.json(result.report);
      else if (settings.quiet && result.isHealthy)
        for (const warning of result.report.warnings) console.warn(warning, isUrgent(warning));
      else printStatus(console, result);
      if (result.timeout !== undefined) console.errors([result.timeout]);
      return result.isHealthy ? exit.ok : exit.failed;
    },
    async (all) => {
      const order = { ...all.order(), request: () => ({ waitMs }) };
      const results = await all.query(statusOfMember({ ...options, timeoutMs }), undefined, order);
      if (page !== undefined) {
        const { clustersPage } = await import('../../ui/clusters-page.ts');
        writePage(
          page,
          clustersPage(
            results.map(({ row }) => row),
            new Date(),
          ),
        );
        console.note(`Wrote ${page}`);
      }
      return exitCodeOfRun(overallStatus(results));
    },
  );
};

function printStatus(console: Console, { report, observed, isDriftKnown }: ClusterStatus): void {
  const { failures } = observed;
  const remark = (text: string): void => console.alert(console.errPalette.yellow(text));
  const hasNoCluster = isNotInstalled(observed);
  const hasDiagnosis =
    Boolean(observed.dataErrors?.length) ||
    observed.conditions?.some((one) => !isWarning(one)) ||
    report.warnings.some(({ code }) => code === 'CONTEXT_TAKEN');
  const withoutK3s = report.nodes.filter(lacksK3s).map(({ host }) => host);
  console.table(statusTable(report.nodes));
  const below = hasNoCluster ? '' : servicesText(observed, console.outPalette);
  if (below !== '') console.result(`\n${below}`);
  const { lastChange, lastBackup, keptDirectories = [] } = report;
  if (keptDirectories.length > 0) console.result(`\n${keptText(keptDirectories)}`);
  const last = [
    ...(lastBackup === undefined ? [] : [lastBackupLine(lastBackup, new Date())]),
    ...(lastChange === undefined ? [] : [lastChangeLine(lastChange)]),
  ];
  if (last.length > 0) console.result(`\n${last.join('\n')}`);
  // No API can say whether the lost servers of an external database had volumes.
  const hasLostServers = hasNoCluster && !report.nodes.every(lacksK3s);
  const hadVolumes = observed.services?.lostVolumes?.some(
    ({ host = '' }) => host === '' || withoutK3s.includes(host),
  );
  const next =
    hasLostServers || hadVolumes ? 'fleet backup restore DIR, or without a backup fleet up' : 'fleet up';
  // The advice of an error about the data comes first.
  const advice = hasDiagnosis ? '' : `: run ${next}`;
  if (withoutK3s.length > 0) remark(`k3s is not installed on ${nameList(withoutK3s)}${advice}.`);
  if (!report.apiAnswers && !hasNoCluster) remark('No API server answers.');
  for (const node of report.nodes)
    if (node.reason !== undefined && !lacksK3s(node)) remark(`${node.host} is not ready: ${node.reason}.`);
  if (report.starting.length > 0)
    remark('The cluster is still starting or rolling out. To wait: fleet status --wait');
  if (!isDriftKnown && !hasDiagnosis) remark('The drift is unknown; `fleet plan` shows why.');
  // With --quiet the cluster is unhealthy here, and any warning may explain why.
  for (const warning of report.warnings) console.warn(warning, true);
  for (const name of report.strangers) remark(`${name} is in the cluster and not in the inventory.`);
  console.errors([...failures, ...report.errors.map((problem) => new FleetError(problem))]);
}
