import { localSecretText } from '../../ansible/facts/local-text.ts';
import { argumentsOf, text } from '../../ansible/steps/arguments.ts';
import { Secret } from '../../core/secret.ts';
import { sh } from '../../core/shell.ts';
import { ask, askControl } from '../../engine/fact.ts';
import { impactCheck } from '../../engine/impact.ts';
import { hostless } from '../../engine/phrase.ts';
import { change, type Plan, refuse, unchanged } from '../../engine/step.ts';
import type { InUse } from '../facts/in-use.ts';
import { sameContentFunction } from '../facts/same-content.ts';
import { type ServerData, serverData } from '../facts/server-data.ts';
import { rotationMarker, type TokenRotation, tokenRotation } from '../facts/token-rotation.ts';
import { k3sStep } from '../node/k3s-step.ts';
import { k3sNode } from '../node/node.ts';
import { nodeStep } from '../node/node-step.ts';
import { ownServerOf } from '../node/own-server.ts';
import { askServerData, askService } from '../node/queries.ts';
import { passwordOf } from '../rules/membership.ts';
import { ownServerCommand } from '../rules/own-server.ts';
import { oldTokensFolder } from '../snapshots/facts/old-tokens.ts';

interface Observed {
  readonly data: ServerData;
  readonly service: InUse;
  readonly rotation: TokenRotation;
}

/**
 * k3s creates the new token, because with `--new-token` every user of the host could read it in the command line. A
 * marker shows that a rotation is in progress, so that a run after an interruption distributes the existing token
 * instead of creating another one.
 * @see https://docs.k3s.io/cli/token#k3s-token-rotate
 */
export const k3sTokenRotationStep = nodeStep<Observed>({
  name: 'k3s_token_rotation',
  nodeEffect: 'live',
  summary:
    'The cluster has a new token from k3s. This server has it, and keeps the old one for older snapshots. Until `k3s_token_rotation_end` the step creates no other token.',
  does: hostless('create a new cluster token'),
  look: (node) => ({
    data: askServerData(node),
    service: askService(node),
    rotation: ask(tokenRotation(node.settings.k3sServerLocation)),
  }),
  plan(observed, node, host): Plan<Observed> {
    const folder = node.settings.k3sServerLocation;
    if (observed.rotation === 'rotated')
      return unchanged('the token was rotated, and nodes are getting the new one');
    if (observed.data.token === undefined || observed.service.state !== 'active') {
      return refuse(`k3s does not run on ${host.name}`, 'Start the servers first: fleet start.');
    }
    const marker = rotationMarker(folder);
    const old = oldTokensFolder(folder);
    return change(
      'a new token was requested',
      [
        {
          kind: 'run',
          what: 'let k3s create a new token, and keep the old one for older snapshots',
          danger: 'none',
          survives: true,
          deadlineMs: 120_000,
          // After an interruption the marker may not show that k3s has finished, but then the token differs from the
          // kept one.
          script: sh`${sameContentFunction}
umask 077; set -e
mkdir -p ${old}
if [ -e ${marker} ]; then kept=$(head -n 1 ${marker}); else
  kept=${old}/$(date +%s); cp ${folder}/server/token "$kept"; echo "$kept" > ${marker}
fi
if same_content "$kept" ${folder}/server/token; then
  ${ownServerCommand(ownServerOf(node), 'token', 'rotate')} > /dev/null || { rm -f "$kept" ${marker}; exit 1; }
fi
if same_content "$kept" ${folder}/server/token; then echo 'k3s left the old token in place' >&2; exit 1; fi
echo rotated >> ${marker}`,
        },
      ],
      {
        touches: ['k3s:server-data:*', 'k3s:old-tokens:*'],
        after: { rotation: 'rotated' },
      },
    );
  },
});

interface ObservedRotation {
  readonly rotation: TokenRotation;
}

export const k3sTokenRotationEndStep = nodeStep<ObservedRotation>({
  name: 'k3s_token_rotation_end',
  nodeEffect: 'live',
  summary: 'All nodes have the new token. The next `k3s_token_rotation` creates another one.',
  does: hostless('finish the token rotation'),
  look: (node) => ({ rotation: ask(tokenRotation(node.settings.k3sServerLocation)) }),
  plan(observed, node): Plan<ObservedRotation> {
    if (observed.rotation === 'none') return unchanged('there is no rotation to finish');
    return change(
      'all nodes have the new token',
      [{ kind: 'remove', path: rotationMarker(node.settings.k3sServerLocation), danger: 'none' }],
      { changesNothing: true, after: { rotation: 'none' } },
    );
  },
});

const notedArgs = argumentsOf(['path'], {
  path: text('The file on the control node, which only its owner can read. Empty: no file is written.'),
});

export const k3sTokenNotedStep = k3sStep({
  name: 'k3s_token_noted',
  nodeEffect: 'live',
  writesLocally: true,
  summary: 'A file on the control node contains the token of the cluster, in the short form for inventories.',
  does: ({ path }) => hostless(path ? `save the token to ${path}` : 'save the token'),
  args: notedArgs,
  examples: ['- k3s_token_noted: {path: .fleet/lab.token}\n'],
  mayImpact: ({ path }) => (path === '' ? [] : [impactCheck({}, () => ({ localFiles: [path] }))]),
  look: (args, host) => ({
    data: ask(serverData(k3sNode(host).settings.k3sServerLocation)),
    noted: askControl(localSecretText(args.path)),
  }),
  plan(observed, args) {
    if (args.path === '') return unchanged('the inventory contains no token');
    if (observed.data.token === undefined) return refuse('the server has no token', 'See fleet status.');
    const desired = `${passwordOf(observed.data.token)}\n`;
    if (observed.noted?.reveal() === desired) return unchanged(`${args.path} contains the token`);
    return change(
      `${args.path} does not contain the token`,
      [{ kind: 'save', path: args.path, content: new Secret(desired), mode: '0600' }],
      { after: { noted: new Secret(desired) } },
    );
  },
});
