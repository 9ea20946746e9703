import { readArguments } from '../../ansible/steps/read-arguments.ts';
import type { Invocation } from '../../cli/command.ts';
import type { Host } from '../../engine/fleet.ts';
import type { TaskBecome } from '../../engine/play.ts';
import type { AnyStep } from '../../engine/step.ts';
import type { Cluster } from '../inventory/cluster.ts';
import { uniqueName } from '../inventory/own-names.ts';
import type { OpenedFleet } from '../load/load-cluster.ts';
import { accessTo } from './connect.ts';
import type { Wanted } from './run.ts';

/** A run of one step on some hosts, without a playbook around it. */
export async function singleStep(
  invocation: Invocation,
  opened: OpenedFleet,
  what: {
    readonly command: string;
    readonly step: AnyStep;
    readonly args: unknown;
    readonly hosts: readonly Host[];
    readonly name?: string;
    readonly runOnce?: boolean;
    readonly become?: TaskBecome | undefined;
    /** The cluster that the hosts belong to, if the command is one for clusters. */
    readonly cluster?: Cluster;
  },
): Promise<Wanted> {
  const { forks } = invocation.settings;
  const name = what.name ?? what.step.name;
  return {
    command: what.command,
    ...(what.cluster === undefined ? {} : { cluster: uniqueName(opened.fleet, what.cluster) }),
    fleet: opened.fleet,
    plays: [
      {
        name,
        hosts: what.hosts,
        tasks: [
          {
            kind: 'task',
            name,
            step: what.step,
            args: what.args,
            tags: [],
            when: [],
            vars: {},
            ignoreErrors: false,
            notify: [],
            listen: [],
            runOnce: what.runOnce ?? false,
            environment: {},
            noLog: false,
            searchPath: [process.cwd()],
            become: what.become,
          },
        ],
        handlers: [],
        vars: {},
        serial: [],
        anyErrorsFatal: false,
      },
    ],
    open: await accessTo(opened, invocation),
    checkArgs: readArguments,
    extraVars: opened.extraVars,
    decrypt: opened.decrypt,
    forks,
  };
}
