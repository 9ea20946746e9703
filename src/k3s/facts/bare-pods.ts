import { sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import { binaryPath } from '../rules/paths.ts';
import { identity, kubectlGet, ObjectTable, stringAt } from './kubectl-get.ts';

/** A pod that no controller recreates after deletion. */
export interface BarePod {
  readonly node: string;
  /** `namespace/name` */
  readonly name: string;
}

const pods = new ObjectTable({
  ...identity,
  node: stringAt('.spec.nodeName'),
  owners: stringAt('.metadata.ownerReferences[*].kind'),
});

/** Running pods without a controller. Static pods belong to their Node. */
export const barePods: Fact<readonly BarePod[]> = {
  key: 'k3s:bare-pods',
  sh: sh`[ -x ${binaryPath} ] || exit 0
${kubectlGet('pods', 20)} -A --field-selector=status.phase=Running ${pods.output} 2> /dev/null | awk -F '\\t' '${pods.awk('owners')} == ""'`,
  parse: ({ stdout }) =>
    pods.rows(stdout).map(({ node, namespace, name }) => ({ node, name: `${namespace}/${name}` })),
  volatile: true,
};
