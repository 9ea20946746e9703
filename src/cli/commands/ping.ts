import { formatDuration } from '../../core/duration-text.ts';
import { pingHosts } from '../../k3s/adhoc/hosts.ts';
import { loadCluster } from '../../k3s/load/load-cluster.ts';
import type { Cell } from '../../ui/table.ts';
import type { RunCommand } from '../command.ts';
import { exit } from '../exit-codes.ts';
import { inventoryOptions, noticeContext } from '../options.ts';

/** Logs in on every host and becomes root there. */
export const ping: RunCommand = async (invocation) => {
  const { settings, console } = invocation;
  const context = noticeContext(invocation);
  const loaded = await loadCluster(inventoryOptions(invocation), context, { needsCluster: false });
  const hosts = await pingHosts(loaded, { pattern: invocation.arguments[0] }, context);
  const errors = hosts.flatMap(({ error }) => error ?? []);
  if (settings.output === 'json') {
    console.json(
      hosts.map(({ host, isReachable, durationMs, loginUser, identity, error }) => ({
        host,
        ok: isReachable,
        durationMs,
        loginUser,
        ...identity,
        ...(isReachable ? {} : { error: error?.toFault() }),
      })),
    );
  } else if (!settings.quiet || errors.length > 0) {
    const rows = hosts.map(({ host, loginUser, identity, durationMs }): (string | Cell)[] => [
      host,
      identity === undefined ? { text: 'failed', paint: 'red' } : { text: 'ok', paint: 'green' },
      loginUser ?? '-',
      identity?.user ?? '-',
      formatDuration(durationMs),
    ]);
    console.table({ head: ['HOST', 'STATUS', 'USER', 'BECOMES', 'TIME'], rows });
    console.errors(errors);
  }
  return errors.length === 0 ? exit.ok : exit.failed;
};
