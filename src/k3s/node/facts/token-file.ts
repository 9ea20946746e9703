import { Secret } from '../../../core/secret.ts';
import { sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';
import type { K3sNodeView } from '../node.ts';
import { k3sSetting } from '../written-settings.ts';

const nowhere = '/nonexistent/fleet-token-file';

/** The token in the file of the setting `token-file`; `undefined` if there is no such file. */
export function tokenFile(node: K3sNodeView): Fact<Secret | undefined> {
  const path = k3sSetting(node, 'token-file') ?? nowhere;
  return {
    key: `k3s:token-file:${path}`,
    sh: sh`cat ${path} 2> /dev/null; true`,
    parse: ({ stdout }) => (stdout.trim() === '' ? undefined : new Secret(stdout.trim())),
  };
}
