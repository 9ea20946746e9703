import { type ShellScript, sh } from '../../core/shell.ts';
import type { Answer } from '../../ssh/connection.ts';
import type { ServerNote } from '../facts/server-notes.ts';
import { replaceFileFunction } from '../facts/start-guard.ts';
import { fleetFolder } from '../rules/paths.ts';
import type { LoadedCluster } from './loaded-cluster.ts';
import type { HostQueries } from './query-hosts.ts';

/** Of the servers that are reachable and have one. */
export async function readNotes<Value>(
  loaded: LoadedCluster,
  query: HostQueries,
  note: ServerNote<Value>,
): Promise<readonly Value[]> {
  const notes = loaded.cluster().servers.map(async ({ name }) => {
    query.session(name).facts.forget([note.key]);
    return (await query.host(name, [note])).of(note);
  });
  return (await Promise.all(notes)).filter((one) => one !== undefined);
}

/** Runs a script on a host, as root. */
export type RunScript = (host: string, script: ShellScript) => Promise<Answer>;

/** On each reachable server with k3s. @returns the reason if none has taken it */
export async function writeNote<Value>(
  loaded: LoadedCluster,
  run: RunScript,
  { path }: ServerNote<Value>,
  value: Value,
): Promise<string | undefined> {
  const script = sh`${replaceFileFunction}
[ -d ${fleetFolder} ] || [ -d /etc/rancher/k3s ] || { echo 'k3s is not installed' >&2; exit 1; }
printf '%s\\n' ${JSON.stringify(value)} | replace_file ${path} 0600`;
  const reasons = await Promise.all(
    loaded.cluster().servers.map(({ name }) =>
      run(name, script).then(
        ({ code, stderr }) => (code === 0 ? undefined : stderr.trim()),
        ({ message }: Error) => message,
      ),
    ),
  );
  return reasons.includes(undefined) ? undefined : reasons[0];
}
