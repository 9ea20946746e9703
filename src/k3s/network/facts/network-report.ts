import { sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';
import { type ConfigPart, configParts } from '../../facts/config-parts.ts';
import { hasK3sUnit } from '../../facts/firewall.ts';
import { type WrittenFiles, writtenFiles } from '../../facts/written-files.ts';
import { configPath } from '../../rules/paths.ts';
import { type NodeRoutes, parseNodeRoutes, printRoutes } from './node-routes.ts';

/** All that a host knows about its own addresses in the cluster. */
export interface NetworkReport {
  readonly routes: NodeRoutes;
  readonly isInstalled: boolean;
  /** config.yaml. */
  readonly config: { readonly text?: string; readonly sha256: string | undefined };
  readonly parts: readonly ConfigPart[];
  readonly written: WrittenFiles;
}

const separator = '--- fleet: network report';

/**
 * One fact, although other facts read the same files: a plan predicts some of those and not others, and a server that seems to run
 * without its config file would have other addresses in the plan than in the run.
 * @param others the addresses to which the kernel is asked for a route
 */
export function networkReport(others: readonly string[]): Fact<NetworkReport> {
  return {
    key: `address:report ${others.join(' ')}`,
    sh: sh`${printRoutes(others)}
echo ${separator}; if ${hasK3sUnit}; then echo installed; fi
echo ${separator}; [ ! -f ${configPath} ] || { sha256sum < ${configPath}; cat ${configPath}; echo; }
echo ${separator}; ${writtenFiles.sh}
echo ${separator}; ${configParts.sh}`,
    parse(answer) {
      const [routes = '', unit = '', config = '', written = '', parts = ''] = answer.stdout.split(
        `${separator}\n`,
      );
      const [, sha256, text] = /^([0-9a-f]{64})[^\n]*\n(.*)/s.exec(config) ?? [];
      return {
        routes: parseNodeRoutes(routes),
        isInstalled: unit.startsWith('installed'),
        config: { sha256, text },
        parts: configParts.parse({ ...answer, stdout: parts }),
        written: writtenFiles.parse({ ...answer, stdout: written }),
      };
    },
  };
}
