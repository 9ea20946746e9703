import { linesOf } from '../../../ansible/facts/answer-lines.ts';
import { sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';
import { configPartsFolder, keptPaths } from '../../facts/kept.ts';
import { packagedFiles } from '../../rules/addons.ts';
import { keptFolder, unitName } from '../../rules/paths.ts';

/** The add-ons that a server was last started with, according to its disk. */
export interface ServerAddons {
  /** Paths below `server/manifests`. A disabled add-on has a file until k3s has deleted its objects. */
  readonly files: readonly string[];
  readonly hasServiceLb: boolean;
}

/** ServiceLB has no manifest. Source: `genCloudConfig` in pkg/daemons/control/deps of k3s. */
export function serverAddons(dataFolder: string): Fact<ServerAddons> {
  return {
    key: `k3s:server-addons:${dataFolder}`,
    sh: sh`if grep -qs '"lbEnabled":true' ${`${dataFolder}/server/etc/cloud-config.yaml`}; then echo 'enabled servicelb'; fi
cd ${`${dataFolder}/server/manifests`} 2> /dev/null || exit 0
find -L . -type f 2> /dev/null | sed 's/^../file /'`,
    parse: ({ stdout }) => ({
      files: linesOf(stdout, 'file').toSorted(),
      hasServiceLb: linesOf(stdout, 'enabled').length > 0,
    }),
  };
}

/**
 * The names that have appeared in the settings since k3s last wrote its manifests, as it does at every start. The copies for a rollback
 * show what a rewritten file contained before.
 */
export function newlyNamed(
  names: readonly string[],
  dataFolder: string,
  systemdFolder: string,
): Fact<readonly string[]> {
  const settings = [
    ...keptPaths('server', systemdFolder),
    configPartsFolder,
    `${systemdFolder}/${unitName('server')}.service.d`,
  ];
  return {
    key: `k3s:newly-named:${dataFolder}:${names.join(',')}`,
    sh: sh`cd ${`${dataFolder}/server/manifests`} 2> /dev/null || exit 0
staged=$(ls -t ${packagedFiles} 2> /dev/null | head -n 1)
has_name() { find -L ${settings} ${keptFolder}/?/files -type f "$@" -exec sed 's/#.*//' {} + 2> /dev/null | grep -qwF -e "$name"; }
for name in ${names}; do
  if has_name -newer "$staged" && ! has_name ! -newer "$staged"; then echo "new $name"; fi
done`,
    parse: ({ stdout }) => linesOf(stdout, 'new'),
    volatile: true,
  };
}
