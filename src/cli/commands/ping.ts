import { formatDuration } from '../../core/duration-text.ts';
import { pingHosts } from '../../k3s/adhoc/hosts.ts';
import { loadCluster } from '../../k3s/load/load-cluster.ts';
import { type Cell, columnText } from '../../ui/table.ts';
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
      hosts.map(({ host, isReachable, durationMs, identity, error }) => ({
        host,
        ok: isReachable,
        durationMs,
        ...identity,
        ...(isReachable ? {} : { error: error?.toFault() }),
      })),
    );
  } else {
    const rows = hosts.map(({ host, identity, durationMs }): (string | Cell)[] => [
      host,
      identity === undefined ? { text: 'failed', paint: 'red' } : { text: 'ok', paint: 'green' },
      identity?.user ?? '',
      formatDuration(durationMs),
    ]);
    console.result(columnText(['HOST', 'STATUS', 'USER', 'TIME'], rows, console.outPalette));
    console.errors(errors);
  }
  return errors.length === 0 ? exit.ok : exit.failed;
};
