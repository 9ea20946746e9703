import { type ShellScript, sh } from '../../core/shell.ts';

const state = '/run/k3s/containerd';

/** Sets `$pid`. The cgroup shows that the process ID in the container's bundle was not reused. */
const isRunning = sh`bundles=${state}/io.containerd.runtime.v2.task/k8s.io
is_running() { pid=$(cat "$bundles/$1/init.pid" 2> /dev/null) && grep -qs "$1" "/proc/$pid/cgroup"; }`;

/** For after `endPods`: a sandbox takes the containers that share its process namespace with it. */
export const killSandboxes: ShellScript = sh`${isRunning}
for bundle in "$bundles"/*; do ! is_running "\${bundle##*/}" || kill -KILL "$pid"; done`;

/** bbolt stores each value in one piece, and a container's metadata never changes, so the copy in a free page is as good. */
const selectMetadata = String.raw`BEGIN { count = split(ENVIRON["ids"], ids, "\n"); for (at = 1; at <= count; at++) found[ids[at]] = "" }
/"StopSignal":"[^"]*"/ && match($0, /"Metadata":[{]"ID":"[^"]*/) { id = substr($0, RSTART + 18, RLENGTH - 18); if (id in found) found[id] = $0 }
END { for (id in found) print id, found[id] }`;

/**
 * The functions that `endPods` needs, for the containerd of k3s. That ends with k3s, so they read its files. Only its database has the stop
 * signal and the kubelet's annotations. Without containerd nothing reads the output of a container, which would block in a log line.
 */
export const ownContainerd: ShellScript = sh`${isRunning}
describe_containers() {
  ids=$(for bundle in "$bundles"/*; do
    if is_running "\${bundle##*/}" && ! grep -qs 'container-type":"sandbox' "$bundle/config.json"; then echo "\${bundle##*/}"; fi
  done)
  [ -n "$ids" ] || return 0
  work=$(readlink "$bundles/$(echo "$ids" | head -n 1)/work")
  LC_ALL=C tr -s '\\000-\\037' '\\n' < "\${work%/*/*/*}/io.containerd.metadata.v1.bolt/meta.db" | ids=$ids LC_ALL=C awk ${selectMetadata}
}
exec_in() {
  work=$(readlink "$bundles/$1/work"); runc=$(cat "$bundles/$1/runtime")
  PATH=\${work%/agent/*}/data/current/bin:$PATH "\${runc:-runc}" --root /run/containerd/runc/k8s.io exec "$@"
}
stop_container() {
  is_running "$1" || return 0
  kill "-$3" "$pid" || kill -TERM "$pid"
  last_second=$(($(date +%s) + $2))
  while is_running "$1"; do
    [ "$(date +%s)" -le "$last_second" ] || kill -KILL "$pid"
    sleep 1
  done
}
readers=
for fifo in ${state}/io.containerd.grpc.v1.cri/containers/*/io/*/*-std[oe]*; do
  if [ -p "$fifo" ]; then cat "$fifo" > /dev/null 2>&1 & readers="$readers $!"; fi
done
trap 'kill $readers 2> /dev/null' EXIT`;
