import { raw, type ShellScript, sh } from '../../core/shell.ts';
import type { Role } from '../rules/paths.ts';

/**
 * Whether a kubelet listens at its usual port. In /proc/net/tcp ports are hexadecimal (10250), and 0A is LISTEN. The socket is
 * usually in tcp6.
 */
export const kubeletListens = raw(`grep -Eqs ':280A [0-9A-F]+:0000 0A ' /proc/net/tcp6 /proc/net/tcp`);

/**
 * Prints `ActiveState=active` for an agent that works but has not notified systemd yet. With `agentAwaitsHeartbeat`, it
 * first waits for a heartbeat that is newer than its own start, and the kubelet of an unchanged node sends one every five minutes
 * (k3s: pkg/agent/netpol/netpol.go). A listening kubelet shows that the servers have accepted the agent; node readiness is
 * checked through the API. Expects the output of `systemctl show` in `$shown`.
 */
export function lateAgent(role: Role): ShellScript {
  if (role === 'server') return sh``;
  return sh`case $shown in *ActiveState=activating*)
  if ${kubeletListens}; then echo ActiveState=active; fi ;;
esac`;
}
