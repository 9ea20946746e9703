import { Secret } from '../../../core/secrets/secret.ts';
import { sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';
import { kubeconfigPath } from '../../rules/paths.ts';

/** The kubeconfig that k3s writes on a server, with the key of the administrator; `undefined` if there is none yet. */
export const serverKubeconfig: Fact<Secret | undefined> = {
  key: 'k3s:kubeconfig',
  sh: sh`cat ${kubeconfigPath} 2> /dev/null; true`,
  parse: ({ stdout }) => (stdout.trim() === '' ? undefined : new Secret(stdout)),
};
