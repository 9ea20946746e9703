import { sh } from '../../core/shell.ts';
import { ask } from '../../engine/fact.ts';
import { change, type Plan, refuse, unchanged } from '../../engine/step.ts';
import type { InUse } from '../facts/in-use.ts';
import type { ServerData } from '../facts/server-data.ts';
import { nodeStep } from '../node/node-step.ts';
import { ownServerOf } from '../node/own-server.ts';
import { askServerData, askService } from '../node/questions.ts';
import { ownServerCommand } from '../rules/own-server.ts';
import { oldTokensFolder } from '../snapshots/facts/old-tokens.ts';
import { rotationMarker, type TokenRotation, tokenRotation } from './facts/token-rotation.ts';

interface Seen {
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
export const k3sTokenRotationStep = nodeStep<Seen>({
  name: 'k3s_token_rotation',
  summary:
    'The cluster has a new token from k3s. This server has it, and keeps the old one for older snapshots. Until `k3s_token_rotation_end` the step creates no other token.',
  look: (node) => ({
    data: askServerData(node),
    service: askService(node),
    rotation: ask(tokenRotation(node.settings.k3sServerLocation)),
  }),
  plan(seen, node, host): Plan<Seen> {
    const folder = node.settings.k3sServerLocation;
    if (seen.rotation === 'rotated')
      return unchanged('the token was rotated, and nodes are getting the new one');
    if (seen.data.token === undefined || seen.service.state !== 'active') {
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
          script: sh`umask 077; set -e
mkdir -p ${old}
if [ -e ${marker} ]; then kept=$(head -n 1 ${marker}); else
  kept=${old}/$(date +%s); cp ${folder}/server/token "$kept"; echo "$kept" > ${marker}
fi
if cmp -s "$kept" ${folder}/server/token; then
  ${ownServerCommand(ownServerOf(node), 'token', 'rotate')} > /dev/null || { rm -f "$kept" ${marker}; exit 1; }
fi
if cmp -s "$kept" ${folder}/server/token; then echo 'k3s left the old token in place' >&2; exit 1; fi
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
