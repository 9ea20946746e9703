import { type ShellScript, sh } from '../../core/shell.ts';
import { scaled } from '../../core/timeout-factor.ts';
import type { Run } from '../../engine/action.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { ask, type Fact } from '../../engine/fact.ts';
import { type ImpactCheck, impactCheck } from '../../engine/impact.ts';
import type { Installation } from '../facts/installation.ts';
import { type ConfigFiles, installedSettings } from '../node-view/host-settings.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { writtenSettings } from '../node-view/written-settings.ts';
import { effectiveSetting } from '../rules/effective-setting.ts';
import { binaryPath } from '../rules/paths.ts';
import { endingPods, endPods } from './end-pods.ts';
import { runtimeUnreachable } from './error-codes.ts';

/** A container runtime that k3s does not start. k3s' killall script finds only the containers of its own containerd. */
export interface ExternalRuntime {
  readonly name: string;
  /** Prints the IDs of the pods' running containers. */
  readonly list: ShellScript;
  /** The functions that `endPods` needs. */
  readonly functions: ShellScript;
  /** Takes IDs. */
  readonly kill: ShellScript;
  /** What follows `kill`, for pods that may start again and for those that will not. */
  readonly finish: Readonly<Record<PodEnding, ShellScript>>;
  /** For the user, also on a host without k3s. */
  readonly command: string;
}

type PodEnding = 'stop' | 'remove';

/** The host's files decide: the inventory may never have been applied. */
export function externalRuntimeOf(
  node: K3sNodeView,
  there: Installation,
  files: ConfigFiles,
): ExternalRuntime | undefined {
  const sources = there.args === undefined ? writtenSettings(node) : installedSettings(there, files);
  const endpoint = effectiveSetting('container-runtime-endpoint', sources)?.replace(/^\//, 'unix:///');
  // With `docker`, the endpoint is Docker's socket. Source: pkg/agent/cridockerd of k3s.
  if (effectiveSetting('docker', sources) === 'true')
    return docker(endpoint ?? 'unix:///var/run/docker.sock');
  return endpoint === undefined ? undefined : criRuntime(endpoint);
}

/** For one call of a runtime that may hang. */
const timeoutS = 20;

function docker(endpoint: string): ExternalRuntime {
  // Root's current context may be another machine.
  const untimed = sh`DOCKER_HOST=${endpoint} docker`;
  const client = sh`DOCKER_HOST=${endpoint} timeout ${scaled(timeoutS)} docker`;
  const ofPods = ['--filter', 'label=io.kubernetes.pod.uid'];
  return {
    name: 'Docker',
    list: sh`${client} ps -q ${ofPods}`,
    functions: sh`describe_containers() {
  for id in $(${client} ps -q ${ofPods} --filter label=io.kubernetes.docker.type=container); do
    printf '%s %s\\n' "$id" "$(${client} inspect -f '{{json .Config.Labels}}' "$id")"
  done
}
exec_in() { ${untimed} exec "$@"; }
stop_container() { ${untimed} stop -t "$2" "$1"; }`,
    kill: sh`${client} kill`,
    finish: {
      stop: sh`:`,
      remove: sh`for id in $(${client} ps -aq ${ofPods}); do ${client} rm -f "$id"; done`,
    },
    command: sh`docker -H ${endpoint} ps -aq ${ofPods} | xargs -r docker -H ${endpoint} rm -f`.text,
  };
}

function criRuntime(endpoint: string): ExternalRuntime {
  // Without a config file k3s' crictl can exit, as it does with another data directory.
  const untimed = sh`${binaryPath} crictl --config /dev/null --runtime-endpoint ${endpoint}`;
  const client = sh`timeout ${scaled(timeoutS)} ${untimed}`;
  // A sandbox that stayed would be reused without its network. The logs are the kubelet's files.
  const removePods = sh`for id in $(${client} pods -q); do ${client} rmp --force "$id"; done`;
  return {
    name: `the runtime at ${endpoint}`,
    list: sh`${client} ps -q`,
    functions: sh`describe_containers() {
  for id in $(${client} ps -q); do printf '%s %s\\n' "$id" "$(${client} inspect "$id" | tr -d '\\n')"; done
}
exec_in() { ${untimed} exec "$@"; }
stop_container() { ${untimed} stop --timeout "$2" "$1"; }`,
    kill: sh`${client} stop`,
    finish: { stop: removePods, remove: removePods },
    command: sh`crictl --runtime-endpoint ${endpoint} rmp --all --force`.text,
  };
}

/**
 * Stops k3s, ends the containers gracefully, and kills the sandboxes and whatever remains. A runtime that is down must not prevent a reset:
 * `runtimeCheck` reports it. `finish` may fail, because a network plugin can need the API to release a pod.
 */
export function endPodContainers(
  { name, list, functions, kill, finish, command }: ExternalRuntime,
  ending: PodEnding,
): Run {
  return {
    kind: 'run',
    what: `${ending} the pods' containers in ${name}`,
    subject: dangerSubject('pod-containers', ending),
    danger: 'interrupts',
    survives: true,
    ...endingPods,
    script: sh`${endPods(functions)}
ids=$(${list}) || exit 0
for id in $ids; do
  ${kill} "$id" || { running=$(${list}) && ! echo "$running" | grep -qx "$id"; } ||
    { echo "container $id still runs. End it, and try again:" ${command} >&2; exit 1; }
done
${finish[ending]}; true`,
  };
}

export function runtimeCheck({ name, list, command }: ExternalRuntime): ImpactCheck {
  const isReachable: Fact<boolean> = {
    key: `k3s:runtime:${name}`,
    sh: sh`if ${list} > /dev/null 2>&1; then echo yes; fi`,
    parse: ({ stdout }) => stdout === 'yes\n',
    volatile: true,
  };
  return impactCheck({ isReachable: ask(isReachable) }, (observed) => ({
    warnings: observed.isReachable ? [] : [runtimeUnreachable({ runtime: name, command })],
  }));
}
