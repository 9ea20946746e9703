import { raw, type ShellScript, sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import type { Answer } from '../../ssh/connection.ts';
import { hasFeature } from '../rules/k3s-features.ts';
import type { NodeMarks, Taint } from '../rules/node-marks.ts';
import { binaryPath, defaultDataFolder, kubeconfigPath } from '../rules/paths.ts';
import { type K3sVersion, parseVersion } from '../rules/version.ts';
import { apiGet, apiGetAsKubelet, kubeletKubeconfig } from './api-get.ts';
import {
  identity,
  jsonAt,
  kubectlGet,
  ObjectTable,
  parseJson,
  type RowOf,
  secondsOf,
  stringAt,
} from './kubectl-get.ts';
import { lastError } from './last-error.ts';
import { certifiedNodeName } from './node-identity.ts';
import type { ProcessStart } from './process-start.ts';

/** The fields of a Node object that fleet uses. */
export interface K3sNode {
  readonly name: string;
  /** The uid and resourceVersion of the Node; `undefined` for a node that does not exist yet in a plan. */
  readonly object?: ObservedObject;
  readonly ready: boolean;
  /** The kubelet's reason if it is not ready. */
  readonly readyMessage: string;
  /** See `pressureIn`. Absent if there is none. */
  readonly pressure?: readonly string[];
  /** The last heartbeat of the Ready condition; `undefined` for a node that does not exist yet in a plan. */
  readonly reported?: ProcessStart;
  /**
   * Whether its etcd member votes; `undefined` without a member. A restarted member is Ready before it votes. Equals `ready` for
   * k3s versions that do not report voters.
   */
  readonly etcdVoter: boolean | undefined;
  /**
   * Set if `etcdVoter` is false only because the etcd leader's health check of the member timed out. While one member is dead,
   * k3s may report this for healthy members too, so the server itself must be queried: see `withConfirmedVote`.
   */
  readonly memberSilent?: true;
  /**
   * Set if `etcdVoter` is false only because the etcd leader has not reported the new member yet. It reports every 15 s
   * (`manageLearners` in pkg/etcd of k3s); querying the server itself is faster.
   */
  readonly memberUnreported?: true;
  /** The running version, `v1.33.4+k3s1`. */
  readonly version: string;
  /** The arguments of the running k3s, including those from config files. k3s masks the secrets that it knows. */
  readonly args?: readonly string[];
  /** Set if flannel has registered the node, and k3s has not given flannel an external address. */
  readonly hasInternalFlannelIp?: true;
  readonly unschedulable: boolean;
  /** Whether this run or an interrupted one has cordoned it, so that fleet must uncordon it. */
  readonly cordonedByFleet: boolean;
  /** The version that the node was drained for; `undefined` after the uncordon. */
  readonly drainedFor: string | undefined;
  readonly controlPlane: boolean;
  readonly addresses: readonly string[];
  /** `undefined` for a node that does not exist yet in a plan. */
  readonly marks?: LabelsAndTaints;
}

/** Identifies an API object as observed. A recreated object has a new `uid`; each update gives a new `version`. */
export interface ObservedObject {
  readonly uid: string;
  readonly version: string;
  /** In Unix time. */
  readonly createdAtS?: number | undefined;
}

/** The labels and taints of a node, and which of them fleet has set. */
export interface LabelsAndTaints extends NodeMarks {
  /** Keys of labels, and `key:Effect` of taints. */
  readonly byFleet: { readonly labels: readonly string[]; readonly taints: readonly string[] };
}

/** The nodes of the cluster from one server's API, or why it did not answer. */
export type K3sNodes = { readonly nodes: readonly K3sNode[] } | { readonly unavailable: string };

/** A placeholder for a node that the API has not reported. */
export function unreportedNode(name: string): K3sNode {
  return {
    name,
    ready: false,
    readyMessage: '',
    etcdVoter: undefined,
    version: '',
    unschedulable: false,
    cordonedByFleet: false,
    drainedFor: undefined,
    controlPlane: false,
    addresses: [],
  };
}

export function nodeNamed(result: K3sNodes | undefined, name: string): K3sNode | undefined {
  return result !== undefined && 'nodes' in result
    ? result.nodes.find((node) => node.name === name)
    : undefined;
}

/** Set on a node that fleet has cordoned. It names no run, so any later run can uncordon the node. */
export const cordonAnnotation = 'fleet.k3s/cordoned-by';
/** Records the version that a node was drained for. */
export const drainAnnotation = 'fleet.k3s/drained-for';
/** The value of `drainAnnotation` while the node may have released pods. */
export const unfinishedMove = 'unfinished-move';

/** The baseline of the workloads whose replicas an unfinished drain has moved, if that drain belongs to no wave. */
export const drainBaselineAnnotation = 'fleet.k3s/drain-baseline';

/** The labels and taints that fleet has set and may remove: `{"labels":["disk"],"taints":["dedicated:NoSchedule"]}`. */
export const marksAnnotation = 'fleet.k3s/marks';

/** k3s stores the name of the node's etcd member in this annotation. */
const memberAnnotation = 'etcd.k3s.cattle.io/node-name';

const etcdLabel = 'node-role.kubernetes.io/etcd';

type StringMap = Readonly<Record<string, string>>;

const nodeTable = new ObjectTable({
  name: identity.name,
  labels: jsonAt<StringMap>('.metadata.labels', {}),
  annotations: jsonAt<StringMap>('.metadata.annotations', {}),
  unschedulable: jsonAt<boolean>('.spec.unschedulable', false),
  taints: jsonAt<readonly Partial<Taint>[]>('.spec.taints', []),
  conditions: jsonAt<readonly StringMap[]>('.status.conditions', []),
  version: stringAt('.status.nodeInfo.kubeletVersion'),
  addresses: jsonAt<readonly StringMap[]>('.status.addresses', []),
  bootId: stringAt('.status.nodeInfo.bootID'),
  uid: stringAt('.metadata.uid'),
  resourceVersion: stringAt('.metadata.resourceVersion'),
  createdAt: stringAt('.metadata.creationTimestamp'),
});

/** Falls back to whole Nodes as JSON if kubectl rejects the JSONPath template. */
function nodesScript(options: ShellScript): ShellScript {
  const getNodes = sh`${kubectlGet('nodes')} ${options}`;
  return sh`[ -x ${binaryPath} ] || { echo 'k3s is not installed' >&2; exit 1; }
{ said=$(${getNodes} ${nodeTable.output} 2>&1 >&3 3>&-); code=$?; } 3>&1
case $code$said in
  0*) ;;
  *jsonpath*) ${getNodes} -o json ;;
  *) printf '%s\\n' "$said" >&2; exit "$code" ;;
esac`;
}

function nodesIn(answer: Answer): K3sNodes {
  const { stdout, code } = answer;
  if (code !== 0) return { unavailable: lastError(answer) };
  const rows = stdout.startsWith('{')
    ? (JSON.parse(stdout) as { readonly items: readonly unknown[] }).items.map((item) =>
        nodeTable.rowOfObject(item),
      )
    : nodeTable.rows(stdout);
  return { nodes: rows.map(nodeOf) };
}

/**
 * k3s writes its kubeconfig at its first start. Before that the first call of kubectl would unpack all of k3s, only to find no API.
 */
export const requireStarted = sh`[ -e ${kubeconfigPath} ] || [ -n "\${KUBECONFIG-}" ] || { echo 'k3s has not started yet' >&2; exit 1; }`;

/** Whole Nodes have up to 50 kB. With more of them it pays to start kubectl, which prints only the fields in use. */
const mostWholeNodes = 10;

/** Ends the script if curl gets all Nodes in one response. */
function wholeNodes(get: ShellScript): ShellScript {
  return sh`if list=$(${get}); then
  case $list in *'"continue":"'*) ;; '{'*'"NodeList"'*) printf '%s\\n' "$list"; exit 0 ;; esac
fi`;
}

/** Queries the API of a server. */
export const k3sNodes: Fact<K3sNodes> = {
  key: 'k3s:nodes',
  sh: sh`${requireStarted}
${wholeNodes(sh`[ -z "\${KUBECONFIG-}" ] && ${apiGet(`${defaultDataFolder}/server`, `/api/v1/nodes?limit=${mostWholeNodes}`)}`)}
${nodesScript(raw(''))}`,
  parse: nodesIn,
  volatile: 'cluster',
  overlaps: true,
};

/**
 * Queries an agent's Node from the agent itself, with the kubelet's credentials, so that no particular server is needed.
 * @param dataFolder of k3s
 */
export function agentNode(dataFolder: string): Fact<K3sNodes> {
  return {
    key: `k3s:node:${dataFolder}`,
    sh: sh`${requireJoined(dataFolder)}
selector=metadata.name=$(${certifiedNodeName(dataFolder)})
${wholeNodes(apiGetAsKubelet(dataFolder, sh`"/api/v1/nodes?fieldSelector=$selector"`))}
${nodesScript(sh`--kubeconfig ${kubeletKubeconfig(dataFolder)} --field-selector "$selector"`)}`,
    parse: nodesIn,
    volatile: 'cluster',
  };
}

function requireJoined(dataFolder: string): ShellScript {
  return sh`[ -e ${kubeletKubeconfig(dataFolder)} ] || { echo 'no server has accepted this agent yet' >&2; exit 1; }`;
}

/** The API server's version, queried from an agent; `undefined` if the API is unreachable. */
export function apiServerVersion(dataFolder: string): Fact<K3sVersion | undefined> {
  return {
    key: `k3s:api-version:${dataFolder}`,
    sh: sh`${requireJoined(dataFolder)}
${kubectlGet(['--raw', '/version'])} --kubeconfig ${kubeletKubeconfig(dataFolder)}`,
    parse: ({ stdout }) => parseVersion(parseJson<{ gitVersion?: string }>(stdout, {}).gitVersion ?? ''),
    volatile: 'cluster',
  };
}

function nodeOf(row: RowOf<typeof nodeTable>): K3sNode {
  const { name, labels, annotations, uid, resourceVersion, version } = row;
  const condition = (type: string): StringMap | undefined => row.conditions.find((one) => one.type === type);
  const ready = condition('Ready');
  const isReady = ready?.status === 'True';
  const pressure = pressureIn(row.conditions);
  const controlPlane = labels['node-role.kubernetes.io/control-plane'] === 'true';
  // A kubelet can write any condition to its Node, but not these labels. A false vote would let a needed server stop.
  const mayVote = controlPlane || labels[etcdLabel] === 'true';
  const vote = condition('EtcdIsVoter');
  const voter = mayVote || vote?.status !== 'True' ? vote : undefined;
  const args = parseJson<unknown>(annotations['k3s.io/node-args'], undefined);
  const omitsVoters = voter === undefined && cannotReportVoters(version, labels);
  // A server without a local API server proxies requests to the others, so its response proves nothing about its etcd
  // member.
  const isUnreported = voter === undefined && !omitsVoters && controlPlane && memberAnnotation in annotations;
  return {
    name,
    ...(uid === ''
      ? {}
      : { object: { uid, version: resourceVersion, createdAtS: secondsOf(row.createdAt) } }),
    ready: isReady,
    readyMessage: ready?.message ?? '',
    ...(pressure.length === 0 ? {} : { pressure }),
    reported: {
      // A Node without the condition has never been reported.
      at: secondsOf(ready?.lastHeartbeatTime) ?? 0,
      bootId: row.bootId,
    },
    etcdVoter: omitsVoters ? isReady : isUnreported ? false : voter && voter.status === 'True',
    version,
    ...(Array.isArray(args) ? { args: args.map(String) } : {}),
    ...(hasInternalFlannelIp(annotations) ? { hasInternalFlannelIp: true } : {}),
    unschedulable: row.unschedulable,
    cordonedByFleet: Boolean(annotations[cordonAnnotation]),
    drainedFor: annotations[drainAnnotation] || undefined,
    controlPlane,
    addresses: row.addresses.flatMap(({ address }) => address ?? []),
    ...(voter?.status === 'False' && voter.reason === 'Unhealthy' ? { memberSilent: true } : {}),
    ...(isUnreported ? { memberUnreported: true } : {}),
    marks: {
      labels,
      taints: row.taints.map(({ key = '', value = '', effect = '' }) => ({ key, value, effect })),
      byFleet: managedKeysIn(annotations[marksAnnotation]),
    },
  };
}

/** Source: `syncAnnotations` in pkg/agent/flannel of k3s, which runs before flannel registers. */
function hasInternalFlannelIp(annotations: StringMap): boolean {
  const has = (name: string): boolean => `flannel.alpha.coreos.com/${name}` in annotations;
  return has('backend-type') && !has('public-ip-overwrite') && !has('public-ipv6-overwrite');
}

/** The conditions of a Node under which its kubelet evicts and rejects pods: `MemoryPressure`. */
export function pressureIn(conditions: readonly StringMap[]): string[] {
  return ['MemoryPressure', 'DiskPressure', 'PIDPressure'].filter((name) =>
    conditions.some(({ type, status }) => type === name && status === 'True'),
  );
}

function cannotReportVoters(version: string, labels: StringMap): boolean {
  const release = parseVersion(version);
  const isMember = labels[etcdLabel] === 'true';
  return isMember && release !== undefined && !hasFeature(release, 'voterCondition');
}

function managedKeysIn(text: string | undefined): LabelsAndTaints['byFleet'] {
  const { labels, taints } = { labels: [], taints: [], ...parseJson<object>(text, {}) };
  return { labels: [labels].flat().map(String), taints: [taints].flat().map(String) };
}

/** `true` if the API of this server is ready, or else why not. */
export const apiReady: Fact<true | string> = {
  key: 'k3s:readyz',
  sh: sh`${requireStarted}
{ [ -z "\${KUBECONFIG-}" ] && ${apiGet(`${defaultDataFolder}/server`, '/readyz')}; } || ${kubectlGet(['--raw', '/readyz'])}`,
  parse: (answer) =>
    answer.code === 0 && answer.stdout.trim() === 'ok'
      ? true
      : (failedChecks(`${answer.stdout}${answer.stderr}`) ?? lastError(answer)),
  volatile: true,
};

/** /readyz lists all its checks, `[+]ping ok` and `[-]etcd failed: reason withheld`, and kubectl quotes the list as one line. */
function failedChecks(text: string): string | undefined {
  const failed = [...text.matchAll(/\[-\](\S+) failed/g)].map(([, check]) => check);
  return failed.length === 0
    ? undefined
    : `not ready yet: ${failed.slice(0, 3).join(', ')}${failed.length > 3 ? ' …' : ''}`;
}
