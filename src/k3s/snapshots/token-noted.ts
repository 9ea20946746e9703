import { localSecretText } from '../../ansible/facts/local-text.ts';
import { argumentsOf, text } from '../../ansible/steps/arguments.ts';
import { Secret } from '../../core/secrets/secret.ts';
import { ask, askControl } from '../../engine/fact.ts';
import { impactCheck } from '../../engine/impact.ts';
import { hostless } from '../../engine/phrase.ts';
import { change, refuse, unchanged } from '../../engine/step.ts';
import { serverData } from '../facts/server-data.ts';
import { k3sStep } from '../node-view/k3s-step.ts';
import { k3sNode } from '../node-view/node.ts';
import { passwordOf } from '../rules/membership.ts';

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
    data: ask(serverData(k3sNode(host).settings)),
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
