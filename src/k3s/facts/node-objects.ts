import type { ApiFact } from '../../engine/fact.ts';
import { type ApiObject, apiPath } from '../../kubernetes/api-object.ts';
import type { NodeObject } from './nodes.ts';

/** What waits read of a Node and of its password before they write. */

type OrUnavailable<Value> = Value | { readonly unavailable: string };

/** The whole object, for a patch that must repeat one of its lists. @param kubeconfig default: that of the admin */
export function wholeNode(
  name: string,
  kubeconfig?: string,
): ApiFact<OrUnavailable<{ readonly node: NodeObject | undefined }>> {
  const path = apiPath('v1', 'nodes', { fieldSelector: `metadata.name=${name}` });
  return {
    key: `k3s:whole-node:${name}`,
    kubeconfig,
    read: async (api) => ({ node: (await api.list({ path, pick: whole }))[0] }),
    unavailable: ({ message }) => ({ unavailable: message }),
    volatile: true,
  };
}

const whole = (node: NodeObject): NodeObject => node;

/** The Secret with which k3s keeps other machines from the name of a node. */
export interface NodePassword {
  readonly path: string;
  readonly uid: string;
}

const namespace = 'kube-system';
const passwordSuffix = '.node-password.k3s';

/** @param node default: all, also those without a Node */
export function nodePasswords(
  node?: string,
): ApiFact<OrUnavailable<{ readonly passwords: readonly NodePassword[] }>> {
  const path = apiPath('v1', 'secrets', {
    namespace,
    fieldSelector: node && `metadata.name=${node}${passwordSuffix}`,
  });
  return {
    key: `k3s:password-secrets:${node ?? ''}`,
    read: async (api) => ({ passwords: await api.list({ path, pick: passwordOf, onlyMetadata: true }) }),
    unavailable: ({ message }) => ({ unavailable: message }),
    volatile: true,
  };
}

function passwordOf({ metadata: { name, uid } }: ApiObject): NodePassword | undefined {
  return name.endsWith(passwordSuffix)
    ? { path: apiPath('v1', 'secrets', { namespace, name }), uid }
    : undefined;
}
