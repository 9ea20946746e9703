import { overallStatus } from '../../clusters/context.ts';
import { certificatesOutcome } from '../../clusters/outcomes.ts';
import { count } from '../../core/wording.ts';
import { loadCluster } from '../../k3s/load/load-cluster.ts';
import { warn } from '../../k3s/operation/context.ts';
import { certificateStatus, type NodeCertificateStatus } from '../../k3s/status/certificate-status.ts';
import { expiryWarningDays, type KubeconfigExpiry } from '../../k3s/status/expiry-problems.ts';
import type { Cell, Table } from '../../ui/table.ts';
import type { RunCommand } from '../command.ts';
import { exit, exitCodeOfRun } from '../exit-codes.ts';
import { oneOrAll } from '../one-or-all.ts';
import { noticeContext } from '../options.ts';

export const certs: RunCommand = (invocation) => {
  const { settings, console } = invocation;
  return oneOrAll(
    invocation,
    async (inventory) => {
      const context = noticeContext(invocation);
      const { isHealthy, nodes, kubeconfig, warnings, errors } = await certificateStatus(
        await loadCluster(inventory, context),
        context,
      );
      if (settings.output === 'json') console.json({ nodes, kubeconfig });
      else if (!settings.quiet || !isHealthy) console.table(certificatesTable(nodes, kubeconfig));
      for (const warning of warnings) console.warn(warning, true);
      console.errors(errors);
      return isHealthy ? exit.ok : exit.failed;
    },
    async (all) => {
      const results = await all.query(
        async ({ inventory }, context) => {
          const status = await certificateStatus(await loadCluster(inventory, context), context);
          for (const warning of status.warnings) warn(context, warning);
          return certificatesOutcome(status);
        },
        {
          head: ['DAYS LEFT', 'CA DAYS LEFT'],
          cells: ({ nodes, kubeconfig }) =>
            (['certificates', 'authorities'] as const).map((kind) => {
              const days = nodes.flatMap((node) => node[kind].map((one) => one.days));
              if (kind === 'certificates' && kubeconfig !== undefined) days.push(kubeconfig.days);
              return days.length === 0 ? '-' : String(Math.min(...days));
            }),
        },
      );
      return exitCodeOfRun(overallStatus(results));
    },
  );
};

function certificatesTable(
  nodes: readonly NodeCertificateStatus[],
  kubeconfig: KubeconfigExpiry | undefined,
): Table {
  const rows = nodes.map(
    ({ host, role, certificates: [first], authorities: [ca], error }): (string | Cell)[] => [
      host,
      role,
      error !== undefined ? { text: 'unreachable', paint: 'red' } : (first?.path.split('/').at(-1) ?? '-'),
      first?.ends.slice(0, 10) ?? '-',
      first === undefined ? '-' : { text: String(first.days), paint: paintOf(first.days) },
      ca === undefined ? '-' : { text: count(ca.days, 'day'), paint: paintOf(ca.days) },
    ],
  );
  if (kubeconfig !== undefined) {
    const { ends, days } = kubeconfig;
    rows.push([
      'control node',
      '-',
      'kubeconfig',
      ends.slice(0, 10),
      { text: String(days), paint: paintOf(days) },
      '-',
    ]);
  }
  return { head: ['HOST', 'ROLE', 'FIRST TO EXPIRE', 'EXPIRES', 'DAYS', 'CA'], rows };
}

function paintOf(days: number): 'red' | 'yellow' | 'green' {
  if (days < 0) return 'red';
  return days < expiryWarningDays ? 'yellow' : 'green';
}
