import { sha256Of } from '../../../ansible/facts/file.ts';
import { sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';
import { apiPath, secondsOf } from '../../../kubernetes/api-object.ts';
import { type ApiWrite, create, deletion } from '../../../kubernetes/api-write.ts';
import type { Collection } from '../../../kubernetes/collection.ts';

/** The pod with which a changed node shows that it can start one. */

const namespace = 'kube-system';
const namePrefix = 'fleet-node-check-';
export const testPodLabel = 'fleet.k3s/node-check';
/** Admission webhooks may take 10 s each. */
const deadlineMs = 15_000;

export function testPodName(node: string): string {
  return `${namePrefix}${sha256Of(node).slice(0, 10)}`;
}

/** The image of every pod's sandbox, which even an airgapped node has. `undefined` with another runtime than k3s' containerd. */
export function sandboxImage(dataFolder: string): Fact<string | undefined> {
  const path = `${dataFolder}/agent/etc/containerd/config.toml`;
  return {
    key: `k3s:sandbox-image:${dataFolder}`,
    sh: sh`[ ! -r ${path} ] || while read -r key _ value; do
  case $key in sandbox | sandbox_image) printf '%s\\n' "$value"; break ;; esac
done < ${path}`,
    parse: ({ stdout }) => /^["']([^"']+)/.exec(stdout)?.[1],
  };
}

/**
 * The pod bypasses the scheduler, tolerates all taints, and meets the restricted Pod Security Standard. It has a controller, so that one
 * from a killed run blocks no drain.
 * @param resources it requests the least amount of each, which a kubelet rejects if its other pods have taken all
 */
export function createTestPod(
  { name, uid }: { readonly name: string; readonly uid: string },
  image: string,
  resources: readonly string[],
): ApiWrite {
  const pod = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      name: testPodName(name),
      labels: { [testPodLabel]: 'true' },
      ownerReferences: [{ apiVersion: 'v1', kind: 'Node', name, uid, controller: true }],
    },
    spec: {
      nodeName: name,
      tolerations: [{ operator: 'Exists' }],
      restartPolicy: 'Never',
      terminationGracePeriodSeconds: 0,
      automountServiceAccountToken: false,
      enableServiceLinks: false,
      securityContext: { runAsNonRoot: true, runAsUser: 65535, seccompProfile: { type: 'RuntimeDefault' } },
      containers: [
        {
          name: 'pause',
          image,
          imagePullPolicy: 'IfNotPresent',
          securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } },
          resources: {
            requests: Object.fromEntries(resources.map((one) => [one, one === 'cpu' ? '1m' : '1'])),
          },
        },
      ],
    },
  };
  return { ...create(apiPath('v1', 'pods', { namespace }), pod), deadlineMs, tolerates: 'any' };
}

/** A failure is tolerated: the pod does no harm, and the next check deletes it. */
export function deleteTestPod(node: string): ApiWrite {
  return {
    ...deletion(apiPath('v1', 'pods', { namespace, name: testPodName(node) })),
    deadlineMs,
    tolerates: 'any',
  };
}

export interface TestPodEvent {
  /** The UID of the pod. */
  readonly pod: string;
  readonly atS: number;
  readonly reason: string;
  readonly message: string;
}

interface EventObject extends Partial<Pick<TestPodEvent, 'reason' | 'message'>> {
  readonly involvedObject: { readonly name?: string; readonly uid?: string };
  readonly lastTimestamp?: string | null;
}

/** Those of all test pods, so that the nodes of a wave share one watch. */
export const testPodEvents: Collection<TestPodEvent> = {
  path: apiPath('v1', 'events', { namespace, fieldSelector: 'involvedObject.kind=Pod' }),
  pick: ({
    involvedObject: { name = '', uid = '' },
    lastTimestamp,
    reason = '',
    message = '',
  }: EventObject) =>
    name.startsWith(namePrefix)
      ? { pod: uid, atS: secondsOf(lastTimestamp) ?? 0, reason, message: message.replace(/\s+/g, ' ').trim() }
      : undefined,
};

/** The reasons of the kubelet's events for a sandbox that it cannot make. Source: pkg/kubelet/events in Kubernetes. */
const sandboxFailures: readonly string[] = [
  'FailedCreatePodSandBox',
  'FailedCreatePodContainer',
  'NetworkNotReady',
];

/** The kubelet turns to the image only once it has made the sandbox. @param events of one pod */
export function sandboxErrorIn(events: readonly TestPodEvent[]): string | undefined {
  if (events.some(({ reason }) => reason === 'Pulling' || reason === 'Pulled')) return undefined;
  return events
    .filter(({ reason }) => sandboxFailures.includes(reason))
    .sort((a, b) => a.atS - b.atS)
    .at(-1)?.message;
}
