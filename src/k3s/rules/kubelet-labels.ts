import { nearest } from '../../core/nearest.ts';
import { parseLabel, parseTaint } from './node-marks.ts';
import type { InvalidValue } from './setting-problem.ts';

const effects = ['NoSchedule', 'PreferNoSchedule', 'NoExecute'];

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
    return {
      because: `is not a label: ${JSON.stringify(text)} must be key=value, each at most 63 letters, digits, "-", "_" and "."`,
      fix: /^[^=]+:/.test(text)
        ? `Write ${text.replace(/:\s*/, '=')}.`
        : 'Write key=value, for example disk=ssd.',
      isFatal: true,
    };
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
  const effect = /:([^:]*)$/.exec(text)?.[1];
  const near = effect === undefined ? undefined : nearest(effect, effects);
  return {
    because: `is not a taint: ${JSON.stringify(text)} must be key=value:Effect, with one of ${effects.join(', ')}`,
    fix:
      effect === undefined || near === undefined
        ? `Write for example ${/^[\w./-]+(?:=[\w.-]*)?$/.test(text) ? text : 'dedicated=db'}:NoSchedule.`
        : `Did you mean ${text.replace(/[^:]*$/, near)}?`,
    isFatal: true,
  };
}
