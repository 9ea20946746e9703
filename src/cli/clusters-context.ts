import type { ClusterRow } from '../clusters/cluster-row.ts';
import { ClustersJson } from '../ui/clusters-json.ts';
import { ClustersLines } from '../ui/clusters-lines.ts';
import { clustersTable } from '../ui/clusters-table.ts';
import type { ClustersView } from '../ui/clusters-view.ts';
import { columnText } from '../ui/column-text.ts';
import type { Invocation } from './command.ts';
import type { Console } from './console.ts';
import { isWatched } from './renderer-for.ts';

/** How a command over several clusters is shown while it runs. */
export async function viewFor(
  { settings, console }: Pick<Invocation, 'settings' | 'console'>,
  {
    command,
    planOnly,
    isSilent,
  }: {
    readonly command: string;
    readonly planOnly: boolean;
    /** Whether the result is a single document. */
    readonly isSilent: boolean;
  },
): Promise<ClustersView> {
  if (isSilent) return noView;
  if (settings.output === 'json') return new ClustersJson({ out: console.out, command });
  const options = { command, planOnly, palette: console.errPalette };
  if (isWatched(console) && !settings.quiet) {
    const { ClustersTerminal } = await import('../ui/clusters-terminal.ts');
    return new ClustersTerminal({ ...options, screen: process.stderr });
  }
  // A table follows a plan and says the rest.
  return new ClustersLines({ ...options, out: console.err, quiet: settings.quiet || planOnly });
}

/** A line for each cluster, as wide as the terminal. */
export function clustersText(rows: readonly ClusterRow[], { out, outPalette }: Console): string {
  const table = clustersTable(rows, out.isTTY === true ? process.stdout.columns : undefined);
  return columnText(table.head, table.rows, outPalette);
}

const noView: ClustersView = {
  begin() {},
  working() {},
  event() {},
  ended() {},
  paused() {},
  stopping() {},
  stopped() {},
  async end() {},
};
