import { Secret } from '../../../core/secrets/secret.ts';
import { sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';
import type { K3sNodeView } from '../../node-view/node-view.ts';
import { k3sSetting } from '../../node-view/written-settings.ts';

const nowhere = '/nonexistent/fleet-token-file';

/** The token in the file that the setting names; `undefined` if there is no such file. */
export function tokenFile(
  node: K3sNodeView,
  setting: 'token-file' | 'agent-token-file' = 'token-file',
): Fact<Secret | undefined> {
  const path = k3sSetting(node, setting) ?? nowhere;
  return {
    key: `k3s:token-file:${path}`,
    sh: sh`cat ${path} 2> /dev/null; true`,
    parse: ({ stdout }) => (stdout.trim() === '' ? undefined : new Secret(stdout.trim())),
  };
}
