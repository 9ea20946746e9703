import { type Host, OPERATION_INPUTS } from '../../engine/fleet.ts';
import { asData } from '../../engine/tasks/as-data.ts';
import type { RestorePlan } from '../restore/rules/restore-plan.ts';
import type { PlannedMove } from '../volumes/rules/move.ts';
import type { Refill } from '../volumes/rules/refill.ts';
import {
  type InputValues,
  inputReader,
  listOf,
  optional,
  optionalList,
  Sealed,
  sealed,
  yesOrNo,
} from './input-kinds.ts';

/**
 * The decisions that operations hand to their playbooks, which read them with `lookup('input', NAME)`. An inventory cannot set them.
 */

export const operationInputs = {
  prune_nodes: yesOrNo('fleet up --prune'),
  allow_removed_apis: yesOrNo('fleet up --allow-removed-apis'),
  /** The run is applied without a plan that somebody has approved. */
  is_unattended: yesOrNo(),
  /** The plan is only counted, by `fleet status` or `fleet drift`. */
  reports_drift: yesOrNo(),

  /** The versions that an upgrade installs one after the other, and the last of them. */
  upgrade_versions: listOf(),
  upgrade_target: optional(),
  /** The agents that `--limit` includes. */
  upgrade_agents: optionalList(),

  keep_volumes: yesOrNo('fleet reset --keep-volumes'),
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
  /** The PersistentVolumes whose directories are deleted with the hosts. */
  deleted_volumes: listOf(),
  /** The volumes that move first, the name of the first volume of each move, and the server that directs the moves. */
  volume_moves: sealed<readonly PlannedMove[]>(),
  moved_volumes: listOf(),
  mover: listOf(),

  /** The volumes that get the content of a backup, and the name of the first in each group. */
  refills: sealed<readonly Refill[]>(),
  refilled_volumes: listOf(),
  /** Workloads are not waited for, because their volumes are restored afterwards. */
  only_joins: yesOrNo(),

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

  /** What a restore, a recovery or a rollback has decided. */
  restore_plan: sealed<RestorePlan>(),
  /** The server through which other servers join, because `api_endpoint` may lead to a lost one. */
  join_through: optional(),
  /** Nodes may still have addresses that their hosts have lost. */
  has_new_addresses: yesOrNo(),
  /** The names and addresses of lost and moved servers, which kubeconfigs may still have. */
  former_addresses: listOf(),
};

export type OperationInputs = Partial<InputValues<typeof operationInputs>>;

/** The extra variables that hand inputs to a playbook. */
export function inputVariables({
  restore_plan: plan,
  volume_moves: moves,
  refills,
  ...inputs
}: OperationInputs): Record<string, unknown> {
  return {
    [OPERATION_INPUTS]: {
      ...asData(inputs),
      restore_plan: plan && new Sealed(plan),
      volume_moves: moves && new Sealed(moves),
      refills: refills && new Sealed(refills),
    },
  };
}

export type InputName = keyof typeof operationInputs;

export function isInputName(name: string): name is InputName {
  return Object.hasOwn(operationInputs, name);
}

/** What `lookup('input', name)` gives, for steps. */
export const inputOf = inputReader(operationInputs);

/** Whether the run replaces the data of the cluster, so that the version, the token and the add-ons of the present data bind nothing. */
export function replacesData(host: Pick<Host, 'vars'>): boolean {
  return inputOf(host, 'restore_plan') !== undefined;
}
