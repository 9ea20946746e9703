import { identity } from '../../ansible/facts/identity.ts';
import { formatDuration } from '../../core/duration-text.ts';
import { openFleet } from '../../k3s/load/load-cluster.ts';
import { accessTo } from '../../k3s/operation/connect.ts';
import { askHosts, asRoot } from '../../k3s/operation/query-hosts.ts';
import { type Cell, columnText } from '../../ui/column-text.ts';
import type { RunCommand } from '../command.ts';
import { exit } from '../exit-codes.ts';

/** Logs in on every host and becomes root there. */
export const ping: RunCommand = async (invocation) => {
  const {
    arguments: [pattern],
    settings,
    console,
  } = invocation;
  const opened = await openFleet(invocation, { needsCluster: false });
  const hosts = opened.hostsOf(pattern);
  const answers = await askHosts(
    await accessTo(opened, invocation),
    new Map(hosts.map((host) => [host.name, [identity]])),
    asRoot,
  );
  const failures = answers.flatMap((answer) => answer.errorOf(identity) ?? []);
  if (settings.output === 'json') {
    const data = answers.map((answer) => ({
      host: answer.host,
      ok: answer.failed === undefined,
      durationMs: answer.durationMs,
      ...(answer.of(identity) ?? {}),
      ...(answer.failed === undefined ? {} : { error: answer.failed.toFault() }),
    }));
    console.json(data);
  } else {
    const rows = answers.map((answer): (string | Cell)[] => {
      const me = answer.of(identity);
      const state: Cell =
        me === undefined ? { text: 'failed', paint: 'red' } : { text: 'ok', paint: 'green' };
      return [answer.host, state, me?.user ?? '', formatDuration(answer.durationMs)];
    });
    console.result(columnText(['HOST', 'ANSWER', 'AS', 'TOOK'], rows, console.outPalette));
    if (failures.length > 0) console.errors(failures);
  }
  return failures.length === 0 ? exit.ok : exit.failed;
};
