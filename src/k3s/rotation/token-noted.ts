import { localSecretText } from '../../ansible/facts/local-text.ts';
import { argumentsOf, text } from '../../ansible/steps/arguments.ts';
import { Secret } from '../../core/secret.ts';
import { ask, askControl } from '../../engine/fact.ts';
import { change, defineStep, refuse, unchanged } from '../../engine/step.ts';
import { serverData } from '../facts/server-data.ts';
import { k3sNode } from '../node/node.ts';
import { passwordOf } from '../rules/membership.ts';

const args = argumentsOf(['path'], {
  path: text('The file on the control node, which only its owner can read. Empty: no file is written.'),
});

export const k3sTokenNotedStep = defineStep({
  name: 'k3s_token_noted',
  writesLocally: true,
  summary: 'A file on the control node contains the token of the cluster, in the short form for inventories.',
  args,
  examples: ['- k3s_token_noted: {path: .fleet/lab.token}\n'],
  look: (args, host) => ({
    data: ask(serverData(k3sNode(host).settings.k3sServerLocation)),
    noted: askControl(localSecretText(args.path)),
  }),
  plan(seen, args) {
    if (args.path === '') return unchanged('the inventory contains no token');
    if (seen.data.token === undefined) return refuse('the server has no token', 'See fleet status.');
    const wanted = `${passwordOf(seen.data.token)}\n`;
    if (seen.noted?.reveal() === wanted) return unchanged(`${args.path} holds it`);
    return change(
      `${args.path} does not contain it`,
      [{ kind: 'save', path: args.path, content: new Secret(wanted), mode: '0600' }],
      { after: { noted: new Secret(wanted) } },
    );
  },
});
