import { linesOf } from '../../../ansible/facts/answer-lines.ts';
import { sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';

/** The add-ons that a server was last started with, according to its disk. */
export interface ServerAddons {
  /** Paths below `server/manifests`. k3s deletes the file of a disabled add-on together with its objects. */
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
