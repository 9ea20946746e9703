import { type ShellScript, sh } from '../../core/shell.ts';
import { caRotationFolder } from '../facts/ca-rotation.ts';
import type { K3sNodeView } from '../node/node.ts';
import { ownServerOf } from '../node/own-server.ts';
import { type OwnServer, ownServerCommand } from '../rules/own-server.ts';

/** Stands for the data folder while the authorities are rotated. Only root can read it. */
const tokenFolder = '/run/fleet/etcd-snapshot';

/**
 * Saves a snapshot of etcd.
 *
 * Until the authorities are rotated completely, the token in the data folder can have the hash of the new authority while the server
 * still shows the old one, and `k3s etcd-snapshot` refuses that. It accepts the token without the hash, and reads nothing else from its
 * data folder but its own programs.
 * @param name the beginning of its name; k3s adds the node and the time
 */
export function saveEtcd(node: K3sNodeView, name: string | undefined): ShellScript {
  const server = ownServerOf(node);
  const { dataFolder } = server;
  const save = (from: OwnServer): ShellScript =>
    ownServerCommand(from, 'etcd-snapshot', 'save', ...(name === undefined ? [] : ['--name', name]));
  return sh`if [ ! -d ${caRotationFolder(dataFolder)} ]; then
  ${save(server)}
else
  umask 077; own=${tokenFolder}
  trap 'rm -rf "$own"' EXIT
  trap 'exit 1' HUP INT PIPE TERM
  mkdir -p "$own/server"; ln -sfn ${`${dataFolder}/data`} "$own/data"
  sed 's/^K10[0-9a-f]*::[a-z]*://' ${`${dataFolder}/server/token`} > "$own/server/token"
  ${save({ ...server, dataFolder: tokenFolder })}
fi`;
}
