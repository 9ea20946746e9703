import { sh } from '../../core/shell.ts';
import { change, type Plan, unchanged } from '../../engine/step.ts';
import { asideFolder } from '../facts/aside-folders.ts';
import type { InUse } from '../facts/in-use.ts';
import { emptied, type ServerData } from '../facts/server-data.ts';
import { askIdentities } from '../node/record-writes.ts';
import { emptyServer, serverDataFunctions } from '../node/set-aside.ts';
import { k3sNode } from '../node-view/node.ts';
import { askServerData, askService } from '../node-view/queries.ts';
import { identifyCluster, type ObservedIdentities } from '../planner/cluster-identity.ts';
import { restoreStep } from './restore-step.ts';
import { hasRestoredData, refuseUnlessStopped } from './restore-stopped.ts';
import type { RestorePlan } from './rules/restore-plan.ts';

interface Observed {
  readonly service: InUse;
  readonly data: ServerData;
  readonly identities: ObservedIdentities;
}

/**
 * The other servers can join the restored database only without their old ones. These are moved before the restore,
 * because servers that boot later would otherwise form the old cluster again. Nothing is deleted, and the snapshots
 * stay.
 * @see https://docs.k3s.io/cli/etcd-snapshot#restoring-snapshots
 */
export const k3sRestoreAsideStep = restoreStep<RestorePlan, Observed>({
  name: 'k3s_restore_aside',
  nodeEffect: 'restart',
  summary:
    'The old database of a server that will join the restored one is moved to server/db-before-restore-STAMP, with its CAs, credentials and tokens. Its snapshots stay.',
  does: 'move the old database aside',
  part: (plan) => plan,
  look(_plan, host) {
    const node = k3sNode(host);
    return {
      service: askService(node),
      data: askServerData(node),
      identities: askIdentities(node),
    };
  },
  plan(observed, plan, host): Plan<Observed> {
    const folder = k3sNode(host).settings.k3sServerLocation;
    const { data, identities } = observed;
    if (hasRestoredData(identifyCluster(identities), plan, host.name))
      return unchanged('it joins the restored database');
    if (!data.hasClusterFiles && !data.isHalfMoved)
      return unchanged(
        data.movedAside.includes(plan.stamp) ? 'its database was moved aside' : 'it has no database',
      );
    const running = observed.service.state === 'absent' ? undefined : refuseUnlessStopped(observed.service);
    if (running !== undefined) return running;
    const aside = asideFolder(folder, plan.stamp);
    return change(
      `its database is not the restored one; it is kept as ${aside}`,
      [
        {
          kind: 'run',
          what: `move the database in ${folder}/server/db to ${aside}`,
          danger: 'none',
          deadlineMs: 900_000,
          survives: true,
          script: sh`${serverDataFunctions}
set -e; umask 077; aside=${aside}
${emptyServer(folder)}
sync`,
        },
      ],
      {
        touches: ['k3s:snapshots:*', 'k3s:ca-rotation:*', 'k3s:old-tokens:*'],
        after: { data: { ...emptied(data), movedAside: [...data.movedAside, plan.stamp] } },
      },
    );
  },
});
