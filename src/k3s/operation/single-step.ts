import { readArguments } from '../../ansible/steps/read-arguments.ts';
import type { Host } from '../../engine/fleet.ts';
import type { TaskBecome } from '../../engine/play.ts';
import type { AnyStep } from '../../engine/step.ts';
import { type Cluster, clusterName } from '../inventory/cluster.ts';
import { connectionsTo } from './connect.ts';
import type { OperationContext } from './context.ts';
import type { LoadedCluster } from './loaded-cluster.ts';
import type { PreparedRun } from './run.ts';

/** A run of one step on some hosts, without a playbook around it. */
export async function prepareStep(
  loaded: LoadedCluster,
  task: {
    readonly command: string;
    readonly step: AnyStep;
    readonly args: unknown;
    readonly hosts: readonly Host[];
    readonly name?: string;
    readonly runOnce?: boolean;
    readonly become?: TaskBecome | undefined;
    /** The user to become if neither `become` nor a variable names one. */
    readonly becomeUser?: string;
    /** The cluster that the hosts belong to, if the command is one for clusters. */
    readonly cluster?: Cluster;
  },
  { forks }: { readonly forks?: number },
  context: OperationContext,
): Promise<PreparedRun> {
  const name = task.name ?? task.step.name;
  return {
    command: task.command,
    ...(task.cluster === undefined ? {} : { cluster: clusterName(loaded.fleet, task.cluster) }),
    fleet: loaded.fleet,
    plays: [
      {
        name,
        hosts: task.hosts,
        tasks: [
          {
            kind: 'task',
            name,
            step: task.step,
            args: task.args,
            tags: [],
            when: [],
            vars: {},
            ignoreErrors: false,
            notify: [],
            listen: [],
            runOnce: task.runOnce ?? false,
            environment: {},
            noLog: false,
            searchPath: [process.cwd()],
            become: task.become,
          },
        ],
        handlers: [],
        vars: {},
        strategy: 'free',
        serial: [],
        anyErrorsFatal: false,
      },
    ],
    open: await connectionsTo(loaded, context, { becomeUser: task.becomeUser }),
    checkArgs: readArguments,
    extraVars: loaded.extraVars,
    decrypt: loaded.decrypt,
    redactor: loaded.options.redactor,
    forks,
  };
}
