import { declareError } from '../../core/declare-error.ts';
import { fileUnreadable } from '../../core/error-codes.ts';
import { quote } from '../../core/shell.ts';
import { targetKeptChanging } from '../../engine/error-codes.ts';

const examplePath = '/home/ops/.kube/config';

export const noKubeconfigYet = declareError('NO_KUBECONFIG', {
  explanation: 'No server has a usable kubeconfig. k3s writes it when it starts.',
  message: 'no server has a kubeconfig yet',
  fix: 'Bring the servers up first: fleet up.',
});

export const kubeconfigWithoutCluster = noKubeconfigYet.variant({
  message: ({ host }: { host: string }) =>
    `the kubeconfig of ${host} contains no cluster with embedded certificates`,
  fix: 'Check /etc/rancher/k3s/k3s.yaml on that server.',
  example: { host: 'server1' },
});

export const kubeconfigInvalid = declareError('KUBECONFIG_FAULT', {
  explanation: 'The kubeconfig on the control node is invalid, so fleet does not add the cluster to it.',
  message: ({ path, reason }: { path: string; reason: string }) => `kubectl cannot use ${path}: ${reason}`,
  fix: 'Correct or move the file, or set kubeconfig to another path; then run fleet kubeconfig.',
  example: { path: examplePath, reason: 'it is not a YAML mapping' },
});

export const kubeconfigUnreadable = fileUnreadable.variant({
  message: ({ path, reason }: { path: string; reason: string }) => `cannot read ${path}: ${reason}`,
  fix: 'Check the file and its permissions, or set kubeconfig to another path.',
  example: { path: examplePath, reason: 'permission denied' },
});

export const kubeconfigNotText = fileUnreadable.variant({
  message: ({ path, cause }: { path: string; cause: { message: string; fix: string } }) =>
    `cannot read ${path}: it is ${cause.message}`,
  fix: ({ cause }) => cause.fix,
  example: {
    path: examplePath,
    cause: { message: 'an archive or an office document', fix: 'Save it as plain text.' },
  },
});

export const kubeconfigExposed = declareError('KUBECONFIG_EXPOSED', {
  explanation:
    "The kubeconfig with the cluster's admin key or its backup is open to its group or to everyone. fleet takes that access away, unless it cannot change the file. This is a warning.",
  message: ({ path, mode }: { path: string; mode: string }) =>
    `${path} has mode ${mode}: fleet takes the access of other users away, because of the cluster's admin key`,
  fix: 'Give other users a kubeconfig of their own.',
  example: { path: examplePath, mode: '0644' },
});

export const kubeconfigStaysExposed = kubeconfigExposed.variant({
  message: ({ path, mode }: { path: string; mode: string }) =>
    `${path} has mode ${mode}, so other users can read the cluster's admin key in it`,
  fix: ({ path }) =>
    `Run \`chmod 600 ${quote(path)}\` as its owner. If its file system has no modes, set the variable kubeconfig to another path.`,
  example: { path: examplePath, mode: '0777' },
});

interface Outage {
  readonly server: string;
  /** Over SSH. */
  readonly isReachable: boolean;
  /** The address of the API according to the inventory. */
  readonly url: string;
}

interface PartialOutage extends Outage {
  /** A server that runs. */
  readonly other: string;
  readonly otherUrl: string;
}

function outageText({ server, isReachable }: Outage): string {
  return isReachable ? `the API of ${server} is down` : `${server} is off or does not answer over SSH`;
}

const exampleOutage: PartialOutage = {
  server: 'server1',
  isReachable: false,
  url: 'https://192.0.2.11:6443',
  other: 'server2',
  otherUrl: 'https://192.0.2.12:6443',
};

export const serverDown = declareError('KUBECONFIG_SERVER_DOWN', {
  explanation: 'A server to which the kubeconfig would point is down. This is a warning.',
  message: (outage: PartialOutage) =>
    `${outageText(outage)}, so the kubeconfig points to ${outage.other} at ${outage.otherUrl}`,
  fix: ({ server }) =>
    `fleet status shows the state of ${server}. Once it is back, set api_vip for an address that survives the loss of a server.`,
  example: exampleOutage,
});

export const serverDownBehindUrl = serverDown.variant({
  message: (outage: PartialOutage) =>
    `${outageText(outage)}, and kubectl fails if ${outage.url} leads only to that server`,
  fix: ({ other, otherUrl }) =>
    `In that case use ${other}: fleet kubeconfig -e ${quote(`kubeconfig_server=${otherUrl}`)}`,
  library: { fix: ({ other, otherUrl }) => `In that case use ${other}, at ${otherUrl}.` },
  example: { ...exampleOutage, url: 'https://k3s.example.org:6443' },
});

export const noServerUp = serverDown.variant({
  message: (outage: Outage) =>
    `${outageText(outage)}, and no other server has a ready API: the kubeconfig points to ${outage.url}`,
  fix: 'For the cause, run fleet status.',
  example: exampleOutage,
});

/** A context that belongs to another cluster. */
interface OtherContext {
  readonly path: string;
  readonly context: string;
  readonly server: string | undefined;
}

export interface ContextConflict extends OtherContext {
  /** The API of this cluster. */
  readonly url: string;
}

function otherContextText({ path, context, server = 'an unknown address' }: OtherContext): string {
  return `the context ${context} in ${path} belongs to another cluster, at ${server}`;
}

const exampleContext: OtherContext = {
  path: examplePath,
  context: 'production',
  server: 'https://192.0.2.50:6443',
};

const conflictWording = {
  message: (conflict: ContextConflict) => `${otherContextText(conflict)}; this one is at ${conflict.url}`,
  fix: ({ context, path }: ContextConflict) =>
    `Set cluster_context to another name. If the other cluster is gone: kubectl config delete-context ${quote(context)} --kubeconfig ${quote(path)}`,
  example: { ...exampleContext, url: 'https://192.0.2.10:6443' },
};

export const contextTaken = declareError('CONTEXT_TAKEN', {
  explanation: 'The kubeconfig has a context of this name for another cluster.',
  ...conflictWording,
  fix: (conflict) =>
    `If these machines replace the lost servers of that cluster, run fleet backup restore DIR, and not fleet up. If this is another cluster: ${conflictWording.fix(conflict)}`,
});

export const contextTakenMeanwhile = targetKeptChanging.variant(conflictWording);

export const contextRenamed = declareError('CONTEXT_NAMED', {
  explanation: 'Another cluster has the default context name, so this cluster gets a different one.',
  message: (other: OtherContext & { name: string }) =>
    `${otherContextText(other)}, so this cluster's context is named ${other.name}`,
  fix: ({ path, name }) =>
    `kubectl --kubeconfig ${quote(path)} --context ${quote(name)} get nodes. To choose the name, set cluster_context.`,
  example: { ...exampleContext, context: 'k3s-ansible', name: 'staging' },
});

export const contextKept = declareError('CONTEXT_LEFT', {
  explanation: 'fleet deletes a context only if its CA shows that it belongs to the removed cluster.',
  message: ({ path, name }: { path: string; name: string }) =>
    `${path} still has a context ${name}. fleet kept it, because no server has a kubeconfig any more that shows whether it belongs to this cluster`,
  fix: ({ name, path }) =>
    `If it does: kubectl config delete-context ${quote(name)} --kubeconfig ${quote(path)}`,
  example: { path: examplePath, name: 'production' },
});
