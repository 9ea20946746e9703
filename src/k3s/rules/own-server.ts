import { type ShellScript, sh } from '../../core/shell.ts';
import { hasFeature } from './k3s-features.ts';
import { binaryPath, defaultDataFolder, kubeconfigPath, kubectl } from './paths.ts';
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
  // Such a k3s would call the server that it has joined through, and it refuses `-s` beside the `server` of its config.
  const followsConfig = version !== undefined && !hasFeature(version, 'localSnapshotCommands');
  // The default needs no option, which the oldest releases do not have for all commands.
  const address = addressFlag(
    supervisorPort,
    followsConfig ? 's/^-s=/--server=/' : '/^-s=https:..127\\.0\\.0\\.1:6443$/d',
  );
  const folder = dataFolder === defaultDataFolder ? [] : ['--data-dir', dataFolder];
  // Some commands read the token in the default data directory, regardless of --data-dir.
  return sh`(unset K3S_URL
K3S_TOKEN=$(cat ${`${dataFolder}/server/token`}); export K3S_TOKEN
exec ${binaryPath} ${words.slice(0, 2)} ${folder} ${address} ${words.slice(2)})`;
}

/** `-s=URL` of the supervisor. @param edit a command of sed for that */
function addressFlag(supervisorPort: string | undefined, edit: string): ShellScript {
  const port = /^\d+$/.test(supervisorPort ?? '') ? `:${supervisorPort}` : '\\2';
  const edits = [
    's|//0\\.0\\.0\\.0:|//127.0.0.1:|',
    's|//\\[::\\]:|//[::1]:|',
    `s|^ *server: *\\(https://.*\\)\\(:[0-9]*\\)$|-s=\\1${port}|`,
    edit,
    '/^-[a-z-]*=/p',
  ].flatMap((one) => ['-e', one]);
  return sh`$(sed -n ${edits} ${kubeconfigPath} 2> /dev/null)`;
}

/**
 * The request of `k3s token rotate`, which takes a given token only in its command line, where every user can read it. The supervisor
 * accepts only the password of `server`. Source: `Rotate` in pkg/cli/token, and pkg/server/handlers of k3s.
 * @param file has the new token, of letters and digits
 */
export function rotateTokenTo({ dataFolder, supervisorPort }: OwnServer, file: string): ShellScript {
  return sh`(umask 077; login=$(mktemp /run/fleet-login.XXXXXX) || exit 1
trap 'rm -f "$login"' EXIT
printf "{current-context: own, contexts: [{name: own, context: {user: own}}], users: [{name: own, user: {username: server, password: '%s'}}]}" \\
  "$(sed "s/^K10[0-9a-f]*::[^:]*://; s/'/''/g" ${dataFolder}/server/token)" > "$login"
printf '{"newToken":"%s"}' "$(cat ${file})" | ${kubectl} replace --raw /v1-k3s/token --validate=false -f - --kubeconfig "$login" \\
  --certificate-authority ${dataFolder}/server/tls/server-ca.crt ${addressFlag(supervisorPort, 's/^-s=/--server=/')})`;
}
