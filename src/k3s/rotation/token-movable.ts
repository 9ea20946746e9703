import { contentOf } from '../../ansible/facts/file.ts';
import { argumentsOf, flag, text } from '../../ansible/steps/arguments.ts';
import { ask, askOn } from '../../engine/fact.ts';
import { refuse, unchanged } from '../../engine/step.ts';
import { serverData } from '../facts/server-data.ts';
import { askIdentities } from '../node/record-writes.ts';
import { overridingTokens, writtenTokens } from '../node/written-token.ts';
import { k3sStep } from '../node-view/k3s-step.ts';
import { k3sNode } from '../node-view/node.ts';
import { askInstallation } from '../node-view/queries.ts';
import { caHashOf, passwordOf } from '../rules/membership.ts';
import { configPath } from '../rules/paths.ts';
import { phaseOn } from './rotation-record.ts';

const args = argumentsOf(['from'], {
  from: text('The server that creates the new token, or has created it.'),
  full: flag(
    'Whether only tokens with a CA hash are refused, because new CAs change only that part. Default: false.',
  ),
});

/** Checked before a new token is created, because the node could not start again with the old one. */
export const k3sTokenMovableStep = k3sStep({
  name: 'k3s_token_movable',
  summary:
    'The token of the node is in a place that fleet can write to, or is already the new one. Changes nothing.',
  readsOnly: true,
  args,
  examples: ['- k3s_token_movable: {from: server-1}\n'],
  look({ from }, host) {
    const node = k3sNode(host);
    return {
      there: askInstallation(node),
      config: ask(contentOf(configPath)),
      source: askOn(from, serverData(node.peer(from).settings)),
      identities: askIdentities(node),
    };
  },
  plan(observed, { from, full }, host) {
    const { token } = observed.source;
    const isMade = phaseOn(observed.identities, 'token', from) === 'loaded' && token !== undefined;
    const node = k3sNode(host);
    const held = [
      ...writtenTokens(node, observed.config.text),
      ...overridingTokens(node, observed.there),
    ].filter(
      (one) =>
        (!isMade || passwordOf(one.token) !== passwordOf(token)) &&
        (full !== true || caHashOf(one.token) !== undefined),
    );
    const places = held.map(({ where }) => where).join(' and ');
    if (places === '') return unchanged('its token is in a place that fleet can write to');
    return refuse(
      `its token is in ${places}, which fleet does not change`,
      `Move the token from ${places} to the variable \`token\`, run fleet up once, and try again.`,
    );
  },
});
