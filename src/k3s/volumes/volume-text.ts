import { quote } from '../../core/shell.ts';

/** A PersistentVolume that only deleted Nodes can mount. */
export interface StrandedVolume {
  readonly name: string;
  /** `namespace/name`; empty if the volume is not bound. */
  readonly claim: string;
  readonly nodes: readonly string[];
}

export function volumeText({ name, claim, nodes }: StrandedVolume): string {
  return `the PersistentVolume ${name}${claim === '' ? '' : ` (claim ${claim})`}, which is tied to ${nodes.join(', ')}`;
}

export function emptyVolumeAdvice(claim = ''): string {
  const [namespace = '', name = ''] = claim.split('/');
  return `Only to begin with an empty volume, delete the claim on a server, and its pod in a second terminal: sudo k3s kubectl delete pvc -n ${quote(namespace)} ${quote(name)}`;
}
