import { sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';
import { kubeletListens, lateAgent } from '../../facts/late-agent.ts';
import { orFormerUnit, type Role, unitName } from '../../rules/paths.ts';

/** Cheap probes for use while k3s starts and needs all the CPU: the startup log has thousands of lines. */

/** Whether k3s has finished starting, or has exited. */
export function hasFinishedStarting(role: Role): Fact<boolean> {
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

/** Whether a node may be ready: its kubelet listens. Also true if k3s has exited, so that the full check reports it. */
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
