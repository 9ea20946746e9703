import { isDict } from '../../core/dict.ts';
import type { KnownDanger } from '../../engine/danger.ts';
import type { Variables } from '../../engine/fleet.ts';
import { asData } from '../../engine/tasks/as-data.ts';
import type { RecoveryDecision } from '../restore/rules/recovery-decision.ts';
import {
  type RestorePlan,
  type RestoreRequest,
  recoveryRequest,
  restorePlan,
  type Source,
  type VersionChange,
} from '../restore/rules/restore-plan.ts';
import { clusterVariables } from './cluster-variables.ts';
import {
  type InputValues,
  inputReader,
  listOf,
  listOfMappings,
  optional,
  optionalList,
  optionalMapping,
  optionalSecret,
  yesOrNo,
} from './input-kinds.ts';

/**
 * The single inputs that `restore_plan` has replaced. No operation sets them. Users' copies of earlier playbooks read them, and with
 * `fleet play` they are the way to give a plan to the steps and to today's playbooks.
 */
export const earlierInputs = {
  restore_target: optional(),
  restore_stamp: optional(),
  restore_snapshot: optional(),
  restore_stored: yesOrNo(),
  restore_file: optional(),
  restore_file_key: optionalSecret(),
  restore_sqlite: yesOrNo(),
  restore_token: optionalSecret(),
  restore_note: optional(),
  restore_gone: listOf(),
  restore_lost: yesOrNo(),
  restore_installs: yesOrNo(),
  restore_saver: optional(),
  restore_goes_on: yesOrNo(),
  restore_has_data: yesOrNo(),
  restore_replaced: listOf(),
  /** Follows from `recovery_plan`. */
  restore_loss: optionalMapping<KnownDanger>(),
  replaces_data: yesOrNo(),
  recovery_plan: optionalMapping<RecoveryDecision>(),
  rollback_work: optional(),
  rollback_begun: optionalMapping<VersionChange['begun']>(),
  rollback_started: optionalMapping<VersionChange['begun']>(),
  rollback_losses: listOfMappings<KnownDanger>(),
  rollback_saver: optional(),
  rollback_label: optional(),
  rollback_stops: listOf(),
  rollback_nodes: listOf(),
  rollback_departed: listOf(),
  rollback_accepts: yesOrNo('fleet rollback --accept-unavailable'),
};

type Inputs = InputValues<typeof earlierInputs>;
type Read = <Name extends keyof Inputs>(name: Name) => Inputs[Name];

const earlierInputOf = inputReader(earlierInputs);

export function planFromEarlierInputs(vars: Variables): RestorePlan | undefined {
  const input: Read = (name) => earlierInputOf({ vars }, name);
  const signs = [
    'restore_stamp',
    'restore_installs',
    'replaces_data',
    'recovery_plan',
    'rollback_begun',
  ] as const;
  if (!signs.some(input)) return undefined;
  const decision = input('recovery_plan');
  const request =
    decision === undefined ? requestOf(input) : recoveryRequest(decision, input('restore_token'));
  const plan = restorePlan(request, {
    servers: hostsOf(vars, 'server_group'),
    agents: hostsOf(vars, 'agent_group'),
  });
  return asData({ ...plan, replaced: [...new Set([...plan.replaced, ...input('restore_replaced')])] });
}

function hostsOf(vars: Variables, variable: 'server_group' | 'agent_group'): readonly string[] {
  const groups = vars.get('groups');
  const group = String(vars.get(variable) ?? clusterVariables[variable].default);
  return (isDict(groups) && optionalList().read(groups[group])) || [];
}

function requestOf(input: Read): RestoreRequest {
  const source = sourceOf(input);
  const version = versionOf(input);
  const saver =
    version !== undefined
      ? input('rollback_saver')
      : source.data === 'snapshot' && !input('restore_goes_on')
        ? (input('restore_saver') ?? source.server)
        : undefined;
  const name = input('rollback_label') ?? 'before-restore';
  return {
    stamp: input('restore_stamp') ?? '',
    source,
    version,
    isOnEmpty: input('restore_lost'),
    gone: input('restore_gone'),
    departed: input('rollback_departed'),
    undo: saver === undefined ? undefined : { server: saver, name, isRequired: version !== undefined },
    tokenFile: input('restore_note'),
  };
}

function sourceOf(input: Read): Source {
  const [server = '', name, work] = [
    input('restore_target'),
    input('restore_snapshot'),
    input('rollback_work'),
  ];
  if (work === 'abandon') return { server, data: 'earlier' };
  if (work === 'finish' || work === 'nothing') return { server, data: 'running' };
  if (work === 'start' || input('restore_has_data'))
    return { server, data: 'restored', isExternal: name === undefined };
  if (work === 'restore' && name === undefined) return { server, data: 'awaited' };
  return {
    server,
    data: 'snapshot',
    name: name ?? '',
    isStored: input('restore_stored'),
    isSqlite: input('restore_sqlite'),
    file: input('restore_file'),
    fileKey: input('restore_file_key'),
    token: input('restore_token'),
    needsK3s: input('restore_installs'),
  };
}

function versionOf(input: Read): VersionChange | undefined {
  const begun = input('rollback_begun');
  return (
    begun && {
      begun,
      started: input('rollback_work') === 'nothing' ? undefined : input('rollback_started'),
      losses: input('rollback_losses'),
      stopping: input('rollback_stops'),
      nodesWithoutPods: input('rollback_nodes'),
      acceptsUnavailable: input('rollback_accepts'),
    }
  );
}
