import { touchesOfPath } from '../../ansible/facts/file.ts';
import { groupBy } from '../../core/grouping.ts';
import { Secret } from '../../core/secrets/secret.ts';
import type { Save } from '../../engine/action.ts';
import { ask, askControl, askEach } from '../../engine/fact.ts';
import { impactCheck } from '../../engine/impact.ts';
import { hostless } from '../../engine/phrase.ts';
import { change, unchanged } from '../../engine/step.ts';
import { k3sNode, loginName } from '../node-view/node.ts';
import { nodeStep } from '../node-view/node-step.ts';
import { adminContexts, readableKubeconfig } from './admin-contexts.ts';
import { existingContexts, identityOf } from './context-choice.ts';
import { serverKubeconfig } from './facts/kubeconfig.ts';
import { localOf } from './facts/local-kubeconfig.ts';
import { userKubeconfig, userKubectl } from './facts/user-kubectl.ts';
import { exposureWarning, writtenFiles } from './kubeconfig.ts';
import { freshestKubeconfig, k3sEntryName, withRenewedAdmin } from './rules/admin-credentials.ts';
import { configOf, configWrite } from './user-kubectl.ts';

/** Any start of a server may renew the admin certificate. These steps pass it on, and create no file or context. */

const isRenewed = 'k3s has renewed the admin certificate';

export const k3sRenewedKubeconfigStep = nodeStep({
  name: 'k3s_renewed_kubeconfig',
  nodeEffect: 'live',
  writesLocally: true,
  summary:
    "If the cluster's context on the control node has an older admin certificate than the servers, its certificate and key are replaced. Nothing else in the kubeconfig changes.",
  does: hostless('update the certificate in the kubeconfig'),
  mayImpact: (_args, host) => [
    impactCheck({ local: askControl(readableKubeconfig(host)) }, ({ local }) => {
      if (local === undefined) return {};
      const contexts = existingContexts(local, identityOf(k3sNode(host), host, []));
      return { localFiles: writtenFiles(contexts.map(({ name }) => localOf(name, local))) };
    }),
  ],
  look: (node, host) => ({
    remote: askEach(node.servers, serverKubeconfig),
    local: askControl(readableKubeconfig(host)),
  }),
  plan({ remote, local }, _node, host) {
    const ofServer = freshestKubeconfig(remote.values());
    if (ofServer === undefined) return unchanged('no server has a kubeconfig');
    if (local === undefined) return unchanged('the kubeconfig cannot be read');
    const outdated = adminContexts(host, local, ofServer).filter(
      ({ text, name }) => withRenewedAdmin(text, name, ofServer) !== undefined,
    );
    const [first, ...more] = groupBy(outdated, ({ path }) => path).map(
      (contexts): Save => ({
        kind: 'save',
        path: contexts[0].path,
        content: (now = new Secret('')) =>
          contexts.reduce((text, { name }) => withRenewedAdmin(text, name, ofServer) ?? text, now),
        mode: '0600',
        backup: true,
        isPrivate: true,
      }),
    );
    if (first === undefined) return unchanged(`${local.path} has no older admin certificate`);
    return change(isRenewed, [first, ...more], {
      does: [`update the certificate in ${first.path}`],
      shortDiff: [],
      localFiles: writtenFiles(outdated),
      warning: exposureWarning(outdated.map(({ name }) => localOf(name, local))),
    });
  },
});

export const k3sRenewedUserKubectlStep = nodeStep({
  name: 'k3s_renewed_user_kubectl',
  nodeEffect: 'live',
  summary:
    "If the login user's ~/.kube/config on a server has an older admin certificate than the server, its certificate and key are replaced. Nothing else in the file changes.",
  does: "update the certificate in the login user's kubeconfig",
  alters: ['user', 'copy'],
  look: (_node, host) => ({
    user: ask(userKubectl(loginName(host))),
    copy: ask(userKubeconfig(loginName(host))),
    ofServer: ask(serverKubeconfig),
  }),
  plan({ user, copy, ofServer }, { settings }, host) {
    const name = loginName(host);
    if (!settings.userKubectl || name === 'root') return unchanged(`fleet writes no kubeconfig for ${name}`);
    const content = copy && ofServer && withRenewedAdmin(copy, k3sEntryName(ofServer), ofServer);
    if (user === undefined || content === undefined)
      return unchanged(`${name} has no older admin certificate`);
    const write = configWrite(user, name, content);
    return change(isRenewed, [write], {
      touches: [...touchesOfPath(configOf(user)), ...touchesOfPath(write.path)],
    });
  },
});
