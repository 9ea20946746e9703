import { raw, type ShellScript, sh } from '../../core/shell.ts';
import { changedMeanwhile } from '../../engine/action.ts';
import type { Fact } from '../../engine/fact.ts';

/** Whether the host has the password with which it joined. Without it, the cluster refuses a node with the same name. */
export const hasNodePassword: Fact<boolean> = {
  key: 'k3s:node-password',
  sh: raw('[ -s /etc/rancher/node/password ] && echo yes; true'),
  parse: ({ stdout }) => stdout.trim() === 'yes',
};

/** Exits the script if the host has got a node password since its facts were gathered. */
export const requireNoNodePassword: ShellScript = sh`[ ! -s /etc/rancher/node/password ] || exit ${changedMeanwhile}`;
