import { sha256Of } from '../../../ansible/facts/file.ts';
import { type ShellScript, sh } from '../../../core/shell.ts';
import { scaled } from '../../../core/timeout-factor.ts';
import type { Fact } from '../../../engine/fact.ts';
import { kubectlGet, ObjectTable, stringAt } from '../../facts/kubectl-get.ts';
import { kubectl } from '../../rules/paths.ts';
import type { ObjectRow } from './columns.ts';

/** The pod with which a changed node shows that it can start one. */

const testPodNamespace = 'kube-system';
const label = 'fleet.k3s/node-check';
const podsPath = `/api/v1/namespaces/${testPodNamespace}/pods`;

export function testPodName(node: string): string {
  return `fleet-node-check-${sha256Of(node).slice(0, 10)}`;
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
  { name, uid }: ObjectRow,
  image: string,
  resources: readonly string[],
): ShellScript {
  const pod = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      name: testPodName(name),
      labels: { [label]: 'true' },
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
  return sh`printf %s ${JSON.stringify(pod)} | ${kubectl} create --raw ${podsPath} -f - --request-timeout=${scaled(15)}s > /dev/null`;
}

/** @param node default: all nodes */
export function deleteTestPod(node?: string): ShellScript {
  const target =
    node === undefined
      ? ['pods', '-n', testPodNamespace, '-l', label, '--wait=false']
      : ['--raw', `${podsPath}/${testPodName(node)}`];
  return sh`${kubectl} delete ${target} --request-timeout=${scaled(15)}s > /dev/null`;
}

const eventTable = new ObjectTable({ reason: stringAt('.reason'), message: stringAt('.message') }, 'event');

/** The reasons of the kubelet's events for a sandbox that it cannot make. Source: pkg/kubelet/events in Kubernetes. */
const sandboxFailures: readonly string[] = [
  'FailedCreatePodSandBox',
  'FailedCreatePodContainer',
  'NetworkNotReady',
];

/** For a server: a kubelet may not read events. */
export function listEvents({ uid }: ObjectRow): ShellScript {
  return sh`${kubectlGet('events')} -n ${testPodNamespace} --field-selector ${`involvedObject.uid=${uid}`} ${eventTable.output}`;
}

/** The kubelet turns to the image only once it has made the sandbox. @param stdout of `listEvents` */
export function sandboxErrorIn(stdout: string): string | undefined {
  const events = eventTable.rows(stdout);
  if (events.some(({ reason }) => reason === 'Pulling' || reason === 'Pulled')) return undefined;
  return events.findLast(({ reason }) => sandboxFailures.includes(reason))?.message;
}
