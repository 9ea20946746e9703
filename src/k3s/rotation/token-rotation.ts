import { sh } from '../../core/shell.ts';
import type { Run } from '../../engine/action.ts';
import { hostless } from '../../engine/phrase.ts';
import { change, type Plan, refuse, unchanged } from '../../engine/step.ts';
import type { InUse } from '../facts/in-use.ts';
import { keepToken, newestOldToken } from '../facts/old-tokens.ts';
import { sameContentFunction } from '../facts/same-content.ts';
import type { ServerData } from '../facts/server-data.ts';
import { ownServerOf } from '../node/own-server.ts';
import { askIdentities } from '../node/record-writes.ts';
import { nodeStep } from '../node-view/node-step.ts';
import { askServerData, askService } from '../node-view/queries.ts';
import type { ObservedIdentities } from '../planner/cluster-identity.ts';
import { ownServerCommand } from '../rules/own-server.ts';
import { closeRotation, openRotation, phaseOn } from './rotation-record.ts';

interface Observed {
  readonly data: ServerData;
  readonly service: InUse;
  readonly identities: ObservedIdentities;
}

/**
 * k3s creates the new token, because with `--new-token` every user of the host could read it in the command line. The
 * cluster record shows that a rotation is in progress, so that a run after an interruption distributes the existing token
 * instead of creating another one.
 * @see https://docs.k3s.io/cli/token#k3s-token-rotate
 */
export const k3sTokenRotationStep = nodeStep<Observed>({
  name: 'k3s_token_rotation',
  nodeEffect: 'live',
  summary:
    'The cluster has a new token from k3s. This server has it, and every server keeps the old one for older snapshots. Until `k3s_token_rotation_end` the step creates no other token.',
  does: hostless('create a new cluster token'),
  look: (node) => ({
    data: askServerData(node),
    service: askService(node),
    identities: askIdentities(node),
  }),
  plan(observed, node, host): Plan<Observed> {
    const folder = node.settings.k3sServerLocation;
    const phase = phaseOn(observed.identities, 'token', host.name);
    if (phase === 'loaded') return unchanged('the token was rotated, and nodes are getting the new one');
    if (observed.data.token === undefined || observed.service.state !== 'active') {
      return refuse(`k3s does not run on ${host.name}`, 'Start the servers first: fleet start.');
    }
    const record = openRotation(observed.identities, 'token', host.name);
    if ('verdict' in record) return record;
    const others = node.servers.filter(
      (name) => name !== host.name && observed.identities.get(name) !== undefined,
    );
    const keepOnOthers = (phase === 'begun' ? [] : others).map(
      (name): Run => ({
        kind: 'run',
        what: `keep the old token on ${name} for older snapshots`,
        host: name,
        danger: 'none',
        script: keepToken(node.peer(name).settings.k3sServerLocation),
      }),
    );
    const rotate: Run = {
      kind: 'run',
      what: 'let k3s create a new token, and keep the old one for older snapshots',
      danger: 'none',
      survives: true,
      deadlineMs: 120_000,
      // After an interruption the record may not show that k3s has finished, but then the token differs from the kept one.
      script: sh`${phase === 'begun' ? sh`:` : keepToken(folder)}
${record.begun}
${newestOldToken(folder)}
${sameContentFunction}
is_old() { [ ! -f "$kept" ] || same_content "$kept" ${folder}/server/token; }
if is_old; then ${ownServerCommand(ownServerOf(node), 'token', 'rotate')} > /dev/null; fi
if [ -f "$kept" ] && is_old; then
  echo 'k3s left the old token in place' >&2
  ${record.refused}
  exit 1
fi
${record.loaded}`,
    };
    const [first = rotate, ...rest] = [...keepOnOthers, rotate, ...record.others];
    return change('a new token was requested', [first, ...rest], {
      touches: ['k3s:server-data:*', 'k3s:old-tokens:*'],
      after: { identities: record.identities },
    });
  },
});

interface ObservedRotation {
  readonly identities: ObservedIdentities;
}

export const k3sTokenRotationEndStep = nodeStep<ObservedRotation>({
  name: 'k3s_token_rotation_end',
  nodeEffect: 'live',
  summary: 'All nodes have the new token. The next `k3s_token_rotation` creates another one.',
  does: hostless('finish the token rotation'),
  look: (node) => ({ identities: askIdentities(node) }),
  plan(observed, node): Plan<ObservedRotation> {
    const {
      actions: [first, ...rest],
      identities,
    } = closeRotation(observed.identities, 'token', node.host);
    if (first === undefined) return unchanged('there is no rotation to finish');
    return change('all nodes have the new token', [first, ...rest], { after: { identities } });
  },
});
