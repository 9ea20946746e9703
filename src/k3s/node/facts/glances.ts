import { sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';
import { kubeletListens, lateAgent } from '../../facts/late-agent.ts';
import { orFormerUnit, type Role, unitName } from '../../rules/paths.ts';

/**
 * Cheap questions during a start of k3s, which needs the whole processor itself: a call of kubectl takes a fifth of a second of it, and the
 * log of a start has thousands of lines.
 */

/** Whether k3s no longer is on its way up: it has started, or ended. */
export function isPastStart(role: Role): Fact<boolean> {
  return {
    key: `k3s:past-start:${role}`,
    sh: sh`[ -d /run/systemd/system ] || exit 0
unit=${unitName(role)}; ${orFormerUnit}
shown=$(systemctl show -p ActiveState "$unit.service"); echo "$shown"
${lateAgent(role)}`,
    parse: ({ stdout }) => !stdout.trimEnd().endsWith('ActiveState=activating'),
    volatile: true,
  };
}

/** Whether a node may be ready: its kubelet listens. Also true if k3s has ended, which is worth a look. */
export function mayBeReady(role: Role): Fact<boolean> {
  return {
    key: `k3s:may-be-ready:${role}`,
    sh: sh`[ -d /run/systemd/system ] || exit 0
unit=${unitName(role)}; ${orFormerUnit}
${kubeletListens} || systemctl show -p ActiveState "$unit.service"`,
    parse: ({ stdout }) => !/=(?:active|activating)$/.test(stdout.trim()),
    volatile: true,
  };
}
