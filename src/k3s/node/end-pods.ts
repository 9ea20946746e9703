import { lines, type ShellScript, sh } from '../../core/shell.ts';
import { scaled } from '../../core/timeout-factor.ts';
import type { Run } from '../../engine/action.ts';
import {
  awaitJobs,
  flushS,
  forcedVolumesIn,
  unmountFunction,
  type VolumeKind,
  volumeKinds,
  volumeQueries,
} from './pod-volumes.ts';
import { containerCalls, endContainerFunction, longestGraceS } from './stop-container.ts';

/** A grace period and a flush for the users of each kind of volume and for the other pods, and 10 minutes for the rest of the script. */
const deadlineMs = ((volumeKinds.length + 1) * (longestGraceS + flushS) + 600) * 1000;

/** For every action whose script has `endPods` or `releaseVolumes`. */
export const endingPods: Pick<Run, 'deadlineMs' | 'warningIn'> = { deadlineMs, warningIn: forcedVolumesIn };

/** Stops k3s, whose kubelet would start the containers again. */
function withFunctions(runtime: ShellScript, work: ShellScript): ShellScript {
  return sh`for unit in k3s k3s-agent k3s-node; do
  if [ -d /run/systemd/system ]; then systemctl stop "$unit.service"; else rc-service "$unit" stop; fi 2> /dev/null
done
# shellcheck disable=SC2317,SC2086 # eval calls the functions, and lists of process IDs are split
(
${awaitJobs}
${volumeQueries}
${unmountFunction}
${endContainerFunction}
${runtime}
end_containers() {
  pods=$1 ending=
  eval "$(describe_containers 2> /dev/null | ${containerCalls})"
  [ -z "$ending" ] || wait $ending
}
on_container() {
  [ "$pods" = all ] || printf '%s\\n' "$pods" | grep -qxF -e "$2" || return 0
  end_container "$@" < /dev/null > /dev/null 2>&1 &
  ending="$ending $!"
}
release() { users=$(volume_users "$1"); [ -z "$users" ] || end_containers "$users"; unmount_volumes "$1"; }
${work}
)`;
}

/** Stops k3s, ends the pods that use volumes of one kind, and unmounts these. @param runtime as for `endPods` */
export function releaseVolumes(runtime: ShellScript, kind: VolumeKind): ShellScript {
  return withFunctions(runtime, sh`release ${kind}; true`);
}

/**
 * Stops k3s and ends its containers gracefully, in parallel and without the API. Nothing shows which pods serve a volume or carry its
 * traffic, so all other pods run until the volumes are unmounted. Sandboxes and the pod network stay.
 * @param runtime defines `describe_containers`, which prints a line `ID JSON` for each running container, `exec_in ID COMMAND…` and
 * `stop_container ID SECONDS SIGNAL`
 */
export function endPods(runtime: ShellScript): ShellScript {
  return withFunctions(
    runtime,
    sh`${lines(...volumeKinds.map((kind) => sh`release ${kind}`))}
end_containers all
[ -z "$ending" ] || { sync > /dev/null 2>&1 & await_jobs ${scaled(30)} $!; }; true`,
  );
}
