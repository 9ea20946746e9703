import type { Secret } from '../../core/secret.ts';
import type { KnownDanger } from '../../engine/danger.ts';
import type { Host } from '../../engine/fleet.ts';
import type { RecoveryPlan } from '../rules/recovery-plan.ts';

/**
 * The decisions that operations hand to their playbooks, which read them with `lookup('input', NAME)`. An inventory cannot set them.
 * Users pass these names to `fleet play` with `-e`, so none may be renamed.
 */

interface Input<Value> {
  readonly default: Value;
  readonly isList?: true;
  /** The flag of the command that sets it. */
  readonly flag?: string;
}

const yesOrNo = (flag?: string): Input<boolean> => ({ default: false, flag });
const listOf = <Item = string>(): Input<readonly Item[]> => ({ default: [], isList: true });
/** A playbook fails if it reads one that is not set, unless it applies `default`. */
const optional = <Value = string>(flag?: string): Input<Value | undefined> => ({ default: undefined, flag });
const optionalList = (): Input<readonly string[] | undefined> => ({ default: undefined, isList: true });

export const operationInputs = {
  prune_nodes: yesOrNo('fleet up --prune'),
  allow_removed_apis: yesOrNo('fleet up --allow-removed-apis'),
  /** The plan is only counted, by `fleet status` or `fleet drift`. */
  reports_drift: yesOrNo(),

  /** The versions that an upgrade installs one after the other, and the last of them. */
  upgrade_versions: listOf(),
  upgrade_target: optional(),
  /** The agents that `--limit` includes. */
  upgrade_agents: optionalList(),

  stop_pods: yesOrNo('fleet stop --pods'),
  /** Only hosts with a pending reboot are rebooted. */
  reboot_if_needed: yesOrNo('fleet reboot --if-needed'),

  /** The reachable hosts to remove. */
  leaving: optionalList(),
  /** The Nodes to remove whose hosts are unreachable. */
  gone: optionalList(),
  /** The remaining reachable servers, and the one of them that removes `gone`. */
  staying: optionalList(),
  speaker: optionalList(),
  /** All Nodes that are removed. */
  removed_nodes: listOf(),

  /** The server that makes the new token, CAs or key. */
  rotate_on: optional(),
  /** An interrupted rotation is resumed. */
  rotate_goes_on: yesOrNo(),
  /** Agents get new bootstrap tokens, because whoever had the server token could read them. */
  rotate_agent_tokens: yesOrNo(),
  /** A server does not encrypt Secrets yet. */
  rotate_begins: yesOrNo(),
  /** The local file for the new token; empty for none. */
  rotate_note: optional(),
  rotate_ca_path: optional('fleet rotate ca --path'),

  /** The server that restores the snapshot. */
  restore_target: optional(),
  /** Part of the names of moved databases. */
  restore_stamp: optional(),
  /** The name of the snapshot on the target or, with `restore_stored`, in the object store. */
  restore_snapshot: optional(),
  restore_stored: yesOrNo(),
  /** The local file that is uploaded under that name. */
  restore_file: optional(),
  /** The key that decrypts that file, if it is encrypted. */
  restore_file_key: optional<Secret>(),
  /** The cluster is a single server on SQLite, whose snapshots fleet restores itself. */
  restore_sqlite: yesOrNo(),
  /** The token of the snapshot, if the target has another one. */
  restore_token: optional<Secret>(),
  /** The local file for the restored token; empty for none. */
  restore_note: optional(),
  /** Hosts that are permanently lost. */
  restore_gone: listOf(),
  /** No server has data of the cluster. */
  restore_lost: yesOrNo(),
  /** The target has no k3s, or may still be configured for etcd although the snapshot is of SQLite. */
  restore_installs: yesOrNo(),
  /** The server that saves the present state. */
  restore_saver: optional(),
  /** No server can save it, as when an interrupted restore has stopped them. */
  restore_goes_on: yesOrNo(),
  /** The target has the data and the token of the snapshot already. Servers that have joined it may be stopped. */
  restore_has_data: yesOrNo(),
  /** Servers whose data is replaced, although it may be of the present generation. */
  restore_replaced: listOf(),
  /** What is lost if etcd is reset without a snapshot. */
  restore_loss: optional<KnownDanger>(),
  /** The data of the cluster is replaced after k3s is installed, so its version and token bind nothing, and k3s must not start on it. */
  replaces_data: yesOrNo(),

  /** The server through which other servers join, because `api_endpoint` may lead to a lost one. */
  join_through: optional(),
  /** Nodes may still have addresses that their hosts have lost. */
  has_new_addresses: yesOrNo(),
  /** The names and addresses of lost and moved servers, which kubeconfigs may still have. */
  former_addresses: listOf(),

  /** What `fleet recover` has decided. Only its own steps and playbooks read it. */
  recovery_plan: optional<RecoveryPlan>(),

  /** What is left of a rollback. */
  rollback_work: optional<'restore' | 'start' | 'finish' | 'nothing' | 'abandon'>(),
  /** Its record before the first node stops, and when all nodes run again. */
  rollback_begun: optional<{ readonly to?: string; readonly serial?: number }>(),
  rollback_started: optional<object>(),
  /** The dangers that its plan shows. */
  rollback_losses: listOf<KnownDanger>(),
  /** The server that saves the present state, and the prefix of that snapshot. */
  rollback_saver: optional(),
  rollback_label: optional(),
  /** The hosts to stop. Those that already run with the restored data are not among them. */
  rollback_stops: listOf(),
  /** The Nodes whose containers it ends. */
  rollback_nodes: listOf(),
  /** Nodes of the snapshot that have left the cluster since. */
  rollback_departed: listOf(),
  /** Workloads of the baseline may stay unavailable. */
  rollback_accepts: yesOrNo('fleet rollback --accept-unavailable'),
};

export type InputName = keyof typeof operationInputs;

type InputValue<Name extends InputName> = (typeof operationInputs)[Name]['default'];

export type OperationInputs = { readonly [Name in InputName]?: InputValue<Name> };

export function isInputName(name: string): name is InputName {
  return Object.hasOwn(operationInputs, name);
}

/** What `lookup('input', name)` gives, for steps. */
export function inputOf<Name extends InputName>({ vars }: Pick<Host, 'vars'>, name: Name): InputValue<Name> {
  const { default: byDefault, isList } = operationInputs[name];
  const value = vars.input?.(name) ?? byDefault;
  // `-e name=word` gives a string.
  return (isList && value !== undefined ? [value].flat() : value) as InputValue<Name>;
}
