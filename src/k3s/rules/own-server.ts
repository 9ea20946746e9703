import { type ShellScript, sh } from '../../core/shell.ts';
import { hasFeature } from './k3s-features.ts';
import { binaryPath, defaultDataFolder, kubeconfigPath } from './paths.ts';
import type { K3sVersion } from './version.ts';

/** The local server, for k3s commands that run on its host. */
export interface OwnServer {
  readonly dataFolder: string;
  /** The port of the supervisor, if it is not that of the API. */
  readonly supervisorPort?: string | undefined;
  /** Of the k3s binary. Only `etcd-snapshot` needs it. */
  readonly version?: K3sVersion | undefined;
}

/**
 * A k3s command that calls the server on the same host. By default k3s connects to https://127.0.0.1:6443, regardless of
 * `https-listen-port` and `bind-address`, or the server in K3S_URL. The kubeconfig has the address that the running server uses.
 * @param words such as `etcd-snapshot`, `save`
 * @see https://docs.k3s.io/cli
 */
export function ownServerCommand(
  { dataFolder, supervisorPort, version }: OwnServer,
  ...words: readonly string[]
): ShellScript {
  const port = /^\d+$/.test(supervisorPort ?? '') ? `:${supervisorPort}` : '\\2';
  // Such a k3s would call the server that it has joined through, and it refuses `-s` beside the `server` of its config.
  const followsConfig = version !== undefined && !hasFeature(version, 'localSnapshotCommands');
  const edits = [
    's|//0\\.0\\.0\\.0:|//127.0.0.1:|',
    's|//\\[::\\]:|//[::1]:|',
    `s|^ *server: *\\(https://.*\\)\\(:[0-9]*\\)$|-s=\\1${port}|`,
    // The default needs no option, which the oldest releases do not have for all commands.
    followsConfig ? 's/^-s=/--server=/' : '/^-s=https:..127\\.0\\.0\\.1:6443$/d',
    '/^-[a-z-]*=/p',
  ].flatMap((edit) => ['-e', edit]);
  const address = sh`$(sed -n ${edits} ${kubeconfigPath} 2> /dev/null)`;
  const folder = dataFolder === defaultDataFolder ? [] : ['--data-dir', dataFolder];
  // `k3s token rotate` reads the token in the default data directory, regardless of --data-dir.
  return sh`(unset K3S_URL
K3S_TOKEN=$(cat ${`${dataFolder}/server/token`}); export K3S_TOKEN
exec ${binaryPath} ${words.slice(0, 2)} ${folder} ${address} ${words.slice(2)})`;
}
