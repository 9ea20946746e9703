import { Type } from '@sinclair/typebox';
import {
  amount,
  dictOf,
  flag,
  flagOr,
  list,
  seconds,
  words,
} from '../../ansible/inventory/variable-kinds.ts';
import { type MaintenanceWindow, parseMaintenanceWindow } from './maintenance-window.ts';
import { parsePause, type RolloutPauses } from './rollout-pauses.ts';

const drainWords = ['minor', 'servers', 'agents', 'all'] as const;

/** Variables for rollouts to running nodes: order, batch size, timeouts and draining. */
export const rolloutVariables = {
  node_ready_timeout: seconds({
    scope: 'node',
    minimum: 1,
    default: 300,
    description: 'How many seconds to wait until a node is Ready, and at the end until cluster DNS runs.',
  }),
  k3s_start_timeout: seconds({
    scope: 'node',
    minimum: 1,
    // With `agentAwaitsHeartbeat`, an agent waits for a heartbeat that is newer than its own start, and the
    // kubelet of an unchanged node sends one every five minutes. (k3s: pkg/agent/netpol/netpol.go)
    default: 360,
    description:
      'How many seconds to wait until the k3s service has started. A healthy agent may need five minutes.',
  }),
  drain_timeout: seconds({
    scope: 'node',
    minimum: 1,
    default: 300,
    description: 'How many seconds draining a node may take.',
  }),
  workload_gate: flag({
    scope: 'node',
    default: true,
    description:
      'Whether a rollout waits after each wave until the workloads are as available as before, checks that each changed node runs pods, and keeps a ready pod of every workload that has several. The value of the first server holds for the cluster.',
  }),
  workload_surge: flag({
    scope: 'node',
    default: true,
    description:
      'Whether a drain evicts the last ready replica of a Deployment only after its replacement is ready on another node. The value of the first server holds for the cluster.',
  }),
  pod_network_test: flag({
    scope: 'node',
    default: true,
    description:
      'Whether `up`, `status`, `check` and rollouts test the pod network, cluster DNS and the way to the kubelets with packets. The value of the first server holds for the cluster.',
  }),
  workload_timeout: seconds({
    scope: 'node',
    minimum: 1,
    // As `progressDeadlineSeconds` of a Deployment.
    default: 600,
    description:
      'How many seconds to wait for the workloads after a wave, and for each replica that a drain moves. The value of the first server holds for the cluster.',
  }),
  workload_exempt: words({
    scope: 'node',
    default: [],
    description:
      'Workloads that a rollout neither waits for nor protects, and that do not fail `fleet status`, as `NAMESPACE/NAME`; `*` matches any characters. The value of the first server holds for the cluster.',
    example: ['shop/reports', 'staging/*'],
  }),
  backup_exclude: words({
    scope: 'node',
    default: [],
    description:
      'Claims whose volumes `fleet backup` leaves out, as `NAMESPACE/NAME`; `*` matches any characters. The value of the first server holds for the cluster.',
    example: ['media/cache', 'staging/*'],
  }),
  backup_max_age: seconds({
    scope: 'node',
    minimum: 1,
    description:
      '`fleet status` fails if the last complete backup is older than this, such as `26h`, or if there is none and the cluster is older. The value of the first server holds for the cluster.',
  }),
  force_bootstrap: flag({
    scope: 'server',
    default: false,
    description:
      'Whether a new cluster may be created although servers that might hold the existing one are unreachable. Use the flag --force-bootstrap for one run; never set it in an inventory.',
  }),
  agent_batch: amount({
    scope: 'node',
    default: '25%',
    description:
      'How many agents are upgraded, rebooted or restarted at the same time, also by a rotation or a restore: a number, or a percentage of all agents.',
    example: 1,
  }),
  max_unavailable: amount({
    scope: 'node',
    setting: false,
    description:
      'How many agents may be unavailable at the same time, including those being changed. If more are, the rollout stops. Default: the value of agent_batch.',
    example: 2,
  }),
  canary: words({
    scope: 'node',
    default: [],
    description:
      'Hosts that are restarted or upgraded before all others of their role. If one of them fails, no other host is changed.',
    example: ['agent1'],
  }),
  pause_after: dictOf(Type.Union([Type.String(), Type.Number(), Type.Null()]))({
    scope: 'node',
    read: (values, name): RolloutPauses =>
      Object.fromEntries(
        Object.entries(values.dict(name) ?? {}).map(([point, text]) => [point, parsePause(text)]),
      ),
    default: {},
    description:
      'Pauses in a rollout of restarts and upgrades: after the `canary` hosts, or after the `servers`. A time (`30s`, `10m`, `2h`) waits that long. `ask` asks on a terminal; without a terminal the run ends there, and the next run continues. `ask 10m` asks on a terminal, and waits that long without one.',
    example: { canary: '10m', servers: 'ask' },
  }),
  maintenance_window: list({
    scope: 'node',
    setting: 'maintenanceWindows',
    read: (values, name): readonly MaintenanceWindow[] | undefined =>
      values.list(name)?.flatMap((text) => parseMaintenanceWindow(text) ?? []),
    default: [],
    description:
      'When `up` and `upgrade` may restart or upgrade running nodes: days of the week and hours, with a time zone (default UTC), or a list of these. Outside the windows fleet makes only changes that need no restart, unless you use --now. Nodes that are being changed when a window closes are finished.',
    example: ['Sat 02:00-05:00 Europe/Berlin', 'Mon-Fri 22:00-04:00 Europe/Berlin'],
  }),
  drain: flagOr(drainWords)({
    scope: 'node',
    read(values, name) {
      const drain = values.wordOrFlag(name, drainWords);
      return drain === true ? 'all' : drain === false ? 'never' : drain;
    },
    default: 'minor',
    description:
      'Which upgrades drain the node first. `minor`: when the minor version changes, as Kubernetes recommends; during a patch upgrade the pods keep running. `servers`, `agents`, `all`: before every upgrade of these nodes. `false`: never. fleet also drains a node before a reboot, unless this is `false` or names the other role. Pods stay if no other node can take them.',
  }),
  drain_delete_emptydir: flag({
    scope: 'node',
    setting: 'drainDeleteEmptyDir',
    default: true,
    description:
      'Whether draining a node may evict pods with emptyDir volumes, which deletes the content of these volumes. With `false`, the metrics-server of k3s blocks every drain.',
  }),
  drain_force: flag({
    scope: 'node',
    default: false,
    description:
      'Whether draining a node may delete pods that no controller (Deployment, StatefulSet, Job …) recreates.',
  }),
};
