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
