/** The kubelet also writes the name to the label `kubernetes.io/hostname`, and a label value has at most 63 characters. */
const maxLength = 63;

export interface NodeNameProblem {
  /** The end of a sentence about the name: `contains "_", but …`. */
  readonly because: string;
  /** A similar name that Kubernetes accepts. It is also a valid host name. */
  readonly suggestion: string;
}

/**
 * Why Kubernetes would not register a node with this name, which must be a DNS subdomain name of RFC 1123. Upper case is accepted, because
 * k3s changes it to lower case.
 * @see https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#dns-subdomain-names
 */
export function nodeNameProblem(name: string): NodeNameProblem | undefined {
  const because = whyInvalid(name.toLowerCase());
  return because === undefined ? undefined : { because, suggestion: validNodeName(name) };
}

function whyInvalid(name: string): string | undefined {
  if (name === '') return 'is empty';
  const [character] = /[^a-z0-9.-]/u.exec(name) ?? [];
  if (character !== undefined) {
    const shown = character === ' ' ? 'a space' : JSON.stringify(character);
    return `contains ${shown}, but Kubernetes accepts only letters, digits, "-" and "." in a node name`;
  }
  if (name.split('.').some((label) => /^$|^-|-$/.test(label)))
    return 'must begin and end with a letter or digit, also before and after each "."';
  if (name.length > maxLength)
    return `has ${name.length} characters, but Kubernetes accepts at most ${maxLength} in the label kubernetes.io/hostname`;
  return undefined;
}

function validNodeName(name: string): string {
  const labels = name
    .normalize('NFKD')
    .replace(/\p{M}/gu, '')
    .toLowerCase()
    .split('.')
    .map((label) => label.replace(/[^a-z0-9]+/g, '-').replace(/^-|-$/g, ''))
    .filter((label) => label !== '');
  const whole = labels.join('.');
  const [first = 'node'] = labels;
  return whole !== '' && whole.length <= maxLength ? whole : first.slice(0, maxLength).replace(/-$/, '');
}
