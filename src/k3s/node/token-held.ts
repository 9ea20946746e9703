import { type Content, contentOf } from '../../ansible/facts/file.ts';
import { argumentsOf, flag, secretText, text } from '../../ansible/steps/arguments.ts';
import { reveal, Secret } from '../../core/secrets/secret.ts';
import { ask, askOn } from '../../engine/fact.ts';
import { change, type HostView, type Plan, refuse, unchanged } from '../../engine/step.ts';
import { type FileAccess, fileAccess, keepingAccess } from '../facts/file-access.ts';
import { type InUse, withPlannedInputs } from '../facts/in-use.ts';
import type { Installation } from '../facts/installation.ts';
import { type ServerData, serverData } from '../facts/server-data.ts';
import { k3sStep } from '../node-view/k3s-step.ts';
import { k3sNode } from '../node-view/node.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { askInstallation, askService } from '../node-view/queries.ts';
import { k3sSetting } from '../node-view/written-settings.ts';
import { ownTokenIn } from '../rules/bootstrap-token.ts';
import { configPath, unitName } from '../rules/paths.ts';
import { askNewTokenFacts, isEquivalent, type NewTokenFacts, tokenForAgent } from './agent-token.ts';
import { tokenFile } from './facts/token-file.ts';
import { setVariable } from './install-environment.ts';
import { rootFile } from './root-files.ts';
import { type WrittenToken, writtenTokens } from './written-token.ts';

const args = argumentsOf(['from'], {
  from: text('The server whose cluster this node joins, with the current token.'),
  token: secretText('The token itself, if no server has it yet, as during a snapshot restore.'),
  renew: flag('Whether an agent that has a bootstrap token gets a new one. Default: false.'),
});

interface Observed extends NewTokenFacts {
  readonly there: Installation;
  readonly inUse: InUse;
  readonly source: ServerData;
  readonly file: Secret | undefined;
  readonly fileAccess?: FileAccess;
  readonly config: Content;
}

/** Where k3s reads its token when it starts. @see https://docs.k3s.io/cli/token#token-types */
type Place =
  | { readonly kind: 'env' }
  | { readonly kind: 'file'; readonly path: string }
  /** Written by the user, so that fleet does not change it. */
  | ({ readonly kind: 'written' } & WrittenToken);

/** Does not change the token of the cluster, but gives the node the current one. */
export const k3sTokenHeldStep = k3sStep<typeof args, Observed>({
  name: 'k3s_token_held',
  nodeEffect: 'live',
  summary:
    'The node will start with the current token of the cluster, from its environment file or from the file in `token-file`. An agent may have its own bootstrap token or the cluster’s agent-token instead.',
  does: 'update the token',
  args,
  examples: ['- k3s_token_held: {from: server-1}\n'],
  look(args, host) {
    const node = k3sNode(host);
    const path = k3sSetting(node, 'token-file');
    return {
      there: askInstallation(node),
      inUse: askService(node),
      source: askOn(args.from, serverData(node.peer(args.from).settings)),
      file: ask(tokenFile(node)),
      ...(path !== undefined && { fileAccess: ask(fileAccess(path)) }),
      config: ask(contentOf(configPath)),
      ...askNewTokenFacts,
    };
  },
  plan(observed, args, host): Plan<Observed> {
    const node = k3sNode(host);
    if (observed.there.args === undefined) return unchanged('k3s is not installed');
    const server = args.token === undefined ? observed.source.token : new Secret(reveal(args.token));
    if (server === undefined) {
      return refuse(`${args.from} has no token`, 'Start that server first: fleet start.');
    }
    const place = placeOf(node, observed.config.text);
    const has = held(place, observed);
    const kept = args.renew === true && ownTokenIn(has) ? undefined : has;
    const desired =
      node.role === 'agent'
        ? tokenForAgent(node, kept, { token: server, agentToken: observed.source.agentToken }, observed)
        : server;
    if (has !== undefined && isEquivalent(has, desired)) return unchanged('it has the current token');
    if (place.kind === 'written') {
      return refuse(
        `its token is in ${place.where}, which fleet does not change`,
        `Move the token from ${place.where} to the variable \`token\`, run fleet up once, and try again.`,
      );
    }
    // Without a setting, a server uses the token in its data directory, which is up to date here.
    if (has === undefined && node.role === 'server' && host.name === args.from && args.token === undefined) {
      return unchanged('the token in its data directory is up to date');
    }
    return planWrite(observed, node, host, place, desired);
  },
});

function planWrite(
  observed: Observed,
  node: K3sNodeView,
  host: HostView,
  place: Exclude<Place, { kind: 'written' }>,
  desired: Secret,
): Plan<Observed> {
  const { there } = observed;
  if (place.kind === 'file') {
    // Whatever it was, the file of a new token is private. A link that cannot be written through is replaced.
    const access = observed.fileAccess?.isReadOnly ? undefined : observed.fileAccess;
    const kept = keepingAccess(rootFile(place.path, new Secret(`${desired.reveal()}\n`)), access);
    const write = { ...kept, mode: `${kept.mode.slice(0, 2)}00` };
    return change(`${place.path} contains another token`, [write], {
      touches: ['file:*', 'content:*'],
      after: { file: desired, inUse: withPlannedInputs(observed.inUse, { [place.path]: ['token'] }) },
    });
  }
  const because = `${unitName(node.role)} on ${host.name} would start with ${there.env.has('K3S_TOKEN') ? 'another' : 'no'} token`;
  return setVariable(observed, 'K3S_TOKEN', desired, because);
}

/** k3s prefers the file of `token-file` to every other token. */
function placeOf(node: K3sNodeView, configOnDisk?: string): Place {
  const file = k3sSetting(node, 'token-file');
  if (file !== undefined) return { kind: 'file', path: file };
  const [written] = writtenTokens(node, configOnDisk);
  return written === undefined ? { kind: 'env' } : { kind: 'written', ...written };
}

function held(place: Place, observed: Observed): Secret | undefined {
  switch (place.kind) {
    case 'env':
      return observed.there.env.get('K3S_TOKEN');
    case 'file':
      return observed.file;
    case 'written':
      return place.token;
  }
}
