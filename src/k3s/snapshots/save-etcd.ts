import { type ShellScript, sh } from '../../core/shell.ts';
import { caRotationFolder } from '../facts/ca-rotation.ts';
import { ownServerOf } from '../node/own-server.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { type OwnServer, ownServerCommand } from '../rules/own-server.ts';
import type { K3sVersion } from '../rules/version.ts';

/** A substitute data directory during a CA rotation. Only root can read it. */
const tokenFolder = '/run/fleet/etcd-snapshot';

/**
 * During a CA rotation, the token in the data directory can have the hash of the new CA while the server still presents the old one,
 * which `k3s etcd-snapshot` rejects. It accepts a token without the hash, and otherwise reads only its binaries from the data
 * directory.
 * @param name the prefix of the snapshot name; k3s adds the node and the time
 */
export function saveEtcd(
  node: K3sNodeView,
  version: K3sVersion | undefined,
  name: string | undefined,
): ShellScript {
  const server = { ...ownServerOf(node), version };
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
