import { randomBytes } from 'node:crypto';
import { Secret } from '../../core/secrets/secret.ts';
import { sh } from '../../core/shell.ts';
import type { Run } from '../../engine/action.ts';
import { ask, askControl, type ControlFact } from '../../engine/fact.ts';
import { hostless } from '../../engine/phrase.ts';
import { change, type Plan, refuse, unchanged } from '../../engine/step.ts';
import type { InUse } from '../facts/in-use.ts';
import { keepToken, type NextToken, newestOldToken, nextToken, nextTokenPath } from '../facts/old-tokens.ts';
import { sameContentFunction } from '../facts/same-content.ts';
import type { ServerData } from '../facts/server-data.ts';
import { replaceFileFunction } from '../facts/start-guard.ts';
import { ownServerOf } from '../node/own-server.ts';
import { askIdentities } from '../node/record-writes.ts';
import { nodeStep } from '../node-view/node-step.ts';
import { askServerData, askService } from '../node-view/queries.ts';
import type { ObservedIdentities } from '../planner/cluster-identity.ts';
import { rotateTokenTo } from '../rules/own-server.ts';
import { closeRotation, openRotation, phaseOn } from './rotation-record.ts';

interface Observed {
  readonly data: ServerData;
  readonly service: InUse;
  readonly identities: ObservedIdentities;
  readonly next: NextToken | undefined;
  readonly drawn: Secret;
}

/** As long as those of k3s. */
const drawnToken: ControlFact<Secret> = {
  key: 'k3s:drawn-token',
  read: async () => new Secret(randomBytes(16).toString('hex')),
  lasts: 'run',
};

/**
 * Every server knows of the rotation, and has the new token in a file, before the datastore needs it. So any server may be lost at any
 * moment, and a run after an interruption goes on with the same token.
 * @see https://docs.k3s.io/cli/token#k3s-token-rotate
 */
export const k3sTokenRotationStep = nodeStep<Observed>({
  name: 'k3s_token_rotation',
  nodeEffect: 'live',
  summary:
    'The cluster has a new token. This server uses it, and every server has a copy, and keeps the old one for older snapshots. Until `k3s_token_rotation_end` the step creates no other token.',
  does: hostless('create a new cluster token'),
  look: (node) => ({
    data: askServerData(node),
    service: askService(node),
    identities: askIdentities(node),
    next: ask(nextToken(node.settings.k3sServerLocation)),
    drawn: askControl(drawnToken),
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
    const servers = node.servers.filter((name) => observed.identities.get(name) !== undefined);
    const token = (phase === 'begun' ? observed.next?.token : undefined) ?? observed.drawn;
    const prepare = [host.name, ...servers.filter((name) => name !== host.name)].map((name): Run => {
      const own = node.peer(name).settings.k3sServerLocation;
      return {
        kind: 'run',
        what: `give ${name} the next token, and keep the old one for older snapshots`,
        host: name,
        danger: 'none',
        script: sh`${replaceFileFunction}
${phase === 'begun' ? sh`:` : keepToken(own)}
echo ${token.reveal()} | replace_file ${nextTokenPath(own)} 0600`,
      };
    });
    const rotate: Run = {
      kind: 'run',
      what: 'let k3s use the next token',
      danger: 'none',
      survives: true,
      deadlineMs: 120_000,
      // After an interruption the record may not show that k3s has finished, but then the token differs from the kept one.
      script: sh`${newestOldToken(folder)}
${sameContentFunction}
is_old() { [ ! -f "$kept" ] || same_content "$kept" ${folder}/server/token; }
if is_old; then ${rotateTokenTo(ownServerOf(node), nextTokenPath(folder))} > /dev/null; fi
if [ -f "$kept" ] && is_old; then
  echo 'k3s left the old token in place' >&2
  ${record.refused}
  exit 1
fi
${record.loaded}`,
    };
    const [first = rotate, ...rest] = [...prepare, ...record.begunOnAll, rotate, ...record.others];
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
    const { actions, identities } = closeRotation(observed.identities, 'token', node.host);
    const removals = node.servers
      .filter((name) => actions.length > 0 && observed.identities.get(name) !== undefined)
      .map(
        (host): Run => ({
          kind: 'run',
          what: `delete the copy of the new token on ${host}`,
          host,
          danger: 'none',
          script: sh`rm -f ${nextTokenPath(node.peer(host).settings.k3sServerLocation)}`,
        }),
      );
    const [first, ...rest] = [...removals, ...actions];
    if (first === undefined) return unchanged('there is no rotation to finish');
    return change('all nodes have the new token', [first, ...rest], { after: { identities } });
  },
});
