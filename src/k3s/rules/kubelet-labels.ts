import { labelProblem, taintProblem } from './mark-problems.ts';
import { parseLabel, parseTaint } from './node-marks.ts';
import type { InvalidValue } from './setting-problem.ts';

/** Labels of Kubernetes that a kubelet may give to its own Node. Source: `KubeletLabels` in k8s.io/kubelet/pkg/apis. */
const kubeletLabels: ReadonlySet<string> = new Set([
  ...['hostname', 'os', 'arch'].map((name) => `kubernetes.io/${name}`),
  ...['zone', 'region'].flatMap((name) => [
    `topology.kubernetes.io/${name}`,
    `failure-domain.beta.kubernetes.io/${name}`,
  ]),
  ...['os', 'arch', 'instance-type'].map((name) => `beta.kubernetes.io/${name}`),
]);

/**
 * Why the kubelet does not start with a label in `node-label`; `undefined` if it does. Without `=` the label has an empty value.
 * @see https://kubernetes.io/docs/reference/access-authn-authz/admission-controllers/#noderestriction
 */
export function invalidKubeletLabel(text: string): InvalidValue | undefined {
  const label = parseLabel(text.includes('=') ? text.replace(/\s*=\s*/, '=') : `${text}=`);
  if (label === undefined) {
    const { reason, fix } = labelProblem(text.includes('=') || /[:\s]/.test(text) ? text : `${text}=`);
    return { because: `is not a label: ${reason}`, fix, isFatal: true };
  }
  const [key] = label;
  const domain = key.includes('/') ? (key.split('/')[0] ?? '') : '';
  const isReserved = /(?:^|\.)(?:kubernetes|k8s)\.io$/.test(domain);
  if (!isReserved || kubeletLabels.has(key) || /(?:^|\.)(?:node|kubelet)\.kubernetes\.io$/.test(domain))
    return undefined;
  return {
    because: `is refused by the kubelet: a node may not give itself the label ${key}`,
    fix: `Set it with fleet's variable: node_labels: [${text}].`,
    isFatal: true,
  };
}

/** Why the kubelet does not start with a taint in `node-taint`; `undefined` if it does. */
export function invalidTaint(text: string): InvalidValue | undefined {
  if (parseTaint(text) !== undefined) return undefined;
  const { reason, fix } = taintProblem(text);
  return { because: `is not a taint: ${reason}`, fix, isFatal: true };
}
