import { sh } from '../../core/shell.ts';
import { type Action, changedMeanwhile } from '../../engine/action.ts';
import { ask } from '../../engine/fact.ts';
import { change, type Plan, unchanged } from '../../engine/step.ts';
import { sharedBootstrapFiles } from '../facts/aside-folders.ts';
import { type EtcdUse, etcdUse } from '../facts/etcd-history.ts';
import type { InUse } from '../facts/in-use.ts';
import { emptied, type ServerData } from '../facts/server-data.ts';
import { nodeStep } from '../node-view/node-step.ts';
import { askServerData, askService } from '../node-view/queries.ts';
import { unitName } from '../rules/paths.ts';
import { serverDataFunctions, setAsideFromServer } from './set-aside.ts';
import { stopAction } from './stop-action.ts';

interface Observed {
  readonly use: EtcdUse;
  readonly service: InUse;
  readonly data: ServerData;
}

/**
 * If the very first start of a server fails, for example because of an unknown flag of the API server, k3s may leave an etcd
 * without the cluster's CAs. It then refuses every later start ("no bootstrap data found in datastore"), also with the right
 * settings.
 */
export const k3sEmptyEtcdStep = nodeStep<Observed>({
  name: 'k3s_empty_etcd',
  // It stops only a k3s that has never worked.
  nodeEffect: 'live',
  summary:
    'If a failed first start left an etcd database without bootstrap data, moves it to server/db/etcd-old-TIME so that k3s can bootstrap again.',
  does: 'clean up after a failed first start',
  look: (node) => ({
    use: ask(etcdUse(node.settings.k3sServerLocation)),
    service: askService(node),
    data: askServerData(node),
  }),
  plan(observed, node): Plan<Observed> {
    if (node.role === 'agent' || observed.use !== 'empty')
      return unchanged('no empty etcd database was found');
    const folder = `${node.settings.k3sServerLocation}/server`;
    const move: Action = {
      kind: 'run',
      what: `move ${folder}/db/etcd aside`,
      danger: 'none',
      checksFirst: true,
      // The database is moved last, so that an interrupted run is resumed.
      script: sh`[ "$(${etcdUse(node.settings.k3sServerLocation).sh})" = empty ] || exit ${changedMeanwhile}
${serverDataFunctions}
set -e; umask 077
aside=${folder}/db/etcd-old-$(date +%s); mkdir "$aside"
${setAsideFromServer(node.settings.k3sServerLocation, sharedBootstrapFiles)}
set_aside etcd ${folder}/db/etcd "$aside/etcd"; sync`,
    };
    return change(
      'the first start of k3s failed before the cluster was bootstrapped',
      observed.service.state === 'absent' ? [move] : [stopAction(unitName(node.role)), move],
      {
        touches: ['k3s:authorities:*', 'file:*', 'content:*'],
        after: {
          use: 'none',
          service:
            observed.service.state === 'absent'
              ? observed.service
              : { ...observed.service, state: 'inactive' },
          data: { ...emptied(observed.data), running: false },
        },
      },
    );
  },
});
