import { dirname, resolve } from 'node:path';
import { CONNECTION_KEYWORDS } from '../../ansible/inventory/implied-connection.ts';
import { isBundledFolder } from '../../ansible/playbook/bundled.ts';
import { compilePlaybook } from '../../ansible/playbook/compile.ts';
import type { CompiledPlay, FactsByHost } from '../../ansible/playbook/compile-play.ts';
import { listingOf } from '../../ansible/playbook/listing.ts';
import { readArguments } from '../../ansible/steps/read-arguments.ts';
import { usageError } from '../../core/errors.ts';
import type { TaskBecome } from '../../engine/play.ts';
import { connectionsTo } from './connect.ts';
import { type OperationContext, warn } from './context.ts';
import { tagsUnknown } from './error-codes.ts';
import type { InventoryOptions, LoadedCluster } from './loaded-cluster.ts';
import type { ApprovalOptions, PreparedRun } from './run.ts';

export interface PlaybookOptions extends ApprovalOptions {
  readonly tags?: readonly string[];
  readonly skipTags?: readonly string[];
  /** The name of the first task to run. */
  readonly startAt?: string;
  readonly forks?: number;
  /** For tasks that name no user. */
  readonly become?: TaskBecome;
  /** For plays without `force_handlers`. */
  readonly forceHandlers?: boolean;
  /** Continue without unreachable nodes, as long as the servers keep their quorum. */
  readonly tolerateDown?: boolean;
  /** Start a new cluster although servers that may hold one are unreachable. */
  readonly forceBootstrap?: boolean;
  /** Ignore maintenance windows. */
  readonly now?: boolean;
  /** Give up on the workloads that an earlier run has left unavailable. */
  readonly acceptUnavailable?: boolean;
  /** Apply the inventory although its git branch is behind the commit that was last applied. */
  readonly allowOlderCommit?: boolean;
  /** Refuse an older commit also on a detached HEAD. Overrides `allowOlderCommit`. */
  readonly refuseOlderCommit?: boolean;
  /** Start new servers at the same time. */
  readonly joinsTogether?: boolean;
  /** The upgrades that follow this run, which its plan names. */
  readonly laterVersions?: readonly string[];
  /** The value of `ansible_diff_mode`. */
  readonly diff?: boolean;
  /** Sets `ansible_verbosity`. */
  readonly verbose?: boolean;
}

export interface PlaybookRun extends PreparedRun {
  readonly plays: readonly CompiledPlay[];
}

/** A restore or rollback replaces the workloads, a recovery cannot wait for them, and the other two commands only count changes. */
const ignoreWorkloads: readonly string[] = [
  'snapshot',
  'backup restore',
  'rollback',
  'recover',
  'status',
  'drift',
];

/** Compiles a playbook, and reports all its errors before any change. */
export async function preparePlaybook(
  loaded: LoadedCluster,
  {
    command,
    path,
    isForCluster = false,
    mayConnect = false,
  }: {
    readonly command: string;
    readonly path: string;
    readonly isForCluster?: boolean;
    /** To gather facts, if they decide whether a host selects a file with an error. */
    readonly mayConnect?: boolean;
  },
  options: PlaybookOptions,
  context: OperationContext,
): Promise<PlaybookRun> {
  const { tags = [], skipTags = [], startAt, tolerateDown = false, forceBootstrap = false } = options;
  const hostNames = (): readonly string[] =>
    (isForCluster ? loaded.hostsOf() : loaded.hostsForPlays()).map(({ name }) => name);
  const isLimited = loaded.options.limit !== undefined;
  const isBundled = isBundledFolder(dirname(path));
  const defaults = isBundled ? undefined : loaded.options.playDefaults;
  const plays = await compilePlaybook(path, {
    fleet: loaded.fleet,
    scope: loaded.scope,
    steps: await loaded.steps(dirname(resolve(path))),
    searchPaths: loaded.options.playDefaults?.searchPaths,
    fleetBeside: loaded.beside,
    // Paths in the user's variables are relative to the user's playbook.
    ...(isBundled ? { playbookFolder: String(loaded.scope.get('playbook_dir')) } : {}),
    extraVars: loaded.extraVars,
    tags,
    skipTags,
    commandLine: magicVariables(loaded.options, options),
    onWarning: (warning) => {
      // The bundled playbooks name both groups, and a cluster may have no agent.
      if (!isForCluster || warning.code !== 'HOSTS_UNKNOWN') warn(context, warning);
    },
    startAt,
    become: options.become ?? (defaults?.become ? { enabled: true } : undefined),
    forceHandlers: options.forceHandlers || defaults?.forceHandlers || undefined,
    anyErrorsFatal: defaults?.anyErrorsFatal,
    // Without a limit a play may name a localhost that is not in the inventory.
    limit: isForCluster || isLimited ? new Set(hostNames()) : undefined,
    decrypt: loaded.decrypt,
    prompt: context.promptVariable,
    gatherFacts: mayConnect ? (compiled) => factsOfPlays(loaded, compiled, context) : undefined,
  });
  requireTagged(plays, tags);
  const waves = plays.some(({ strategy }) => strategy === 'rolling')
    ? await loaded.waves(loaded.cluster(), {
        tolerateDown,
        forceBootstrap,
        atAnyTime: options.now === true,
        joinsTogether: options.joinsTogether,
        laterVersions: options.laterVersions,
        workloads: ignoreWorkloads.includes(command)
          ? undefined
          : { command, acceptsLosses: options.acceptUnavailable === true },
      })
    : undefined;
  return {
    command,
    fleet: loaded.fleet,
    plays,
    waves,
    mayBeDown: tolerateDown ? loaded.cluster().nodes.map(({ name }) => name) : undefined,
    open: await connectionsTo(loaded, context, {
      remoteUsers: remoteUsersOf(plays),
      becomeUser: defaults?.becomeUser,
    }),
    checkArgs: readArguments,
    extraVars: { ...(forceBootstrap ? { force_bootstrap: true } : {}), ...loaded.extraVars },
    decrypt: loaded.decrypt,
    redactor: loaded.options.redactor,
    confirmPause: context.confirmPause,
    confirmTask: context.confirmTask,
    promptInput: context.promptInput,
    forks: options.forks,
  };
}

/** The run reports the hosts that are unreachable. */
async function factsOfPlays(
  loaded: LoadedCluster,
  plays: readonly CompiledPlay[],
  context: OperationContext,
): Promise<FactsByHost> {
  const { gatherFacts } = await import('./gather-facts.ts');
  const hosts = new Map(plays.flatMap(({ hosts }) => hosts.map((host) => [host.name, host] as const)));
  return (await gatherFacts(loaded, context, [...hosts.values()], remoteUsersOf(plays))).facts;
}

/** @throws FleetError if --tags selects no step: a typo would look like a cluster without changes */
function requireTagged(plays: readonly CompiledPlay[], tags: readonly string[]): void {
  if (tags.length === 0) return;
  const steps = listingOf(plays).flatMap((play) => [...play.steps]);
  // Steps with the tag `always` count only if that tag was asked for. The steps of an include are known only during the run.
  const isChosen = (step: (typeof steps)[number]): boolean =>
    step.step === 'include' ||
    !step.tags.includes('always') ||
    tags.some((tag) => tag === 'all' || tag === 'tagged' || step.tags.includes(tag));
  if (steps.some(isChosen)) return;
  throw usageError(tagsUnknown({ tags }));
}

/** Ansible's variables about the run. `ansible_limit` and `ansible_forks` are defined only if the option is set. */
export function magicVariables(
  { sources, limit, connection = {}, playDefaults }: InventoryOptions,
  { diff = false, verbose, forks }: PlaybookOptions,
): Readonly<Record<string, unknown>> {
  return {
    [CONNECTION_KEYWORDS]: {
      ansible_connection: connection.type,
      ansible_user: connection.user ?? connection.configured?.ansible_user,
      ansible_port: connection.configured?.ansible_port,
      ansible_private_key_file: connection.privateKey ?? connection.configured?.ansible_ssh_private_key_file,
    },
    ansible_diff_mode: diff,
    ansible_verbosity: verbose ? 1 : 0,
    ansible_inventory_sources: sources.map((source) => (source.includes(',') ? source : resolve(source))),
    ansible_config_file: playDefaults?.configFile ?? null,
    ...(limit === undefined ? {} : { ansible_limit: limit }),
    ...(forks === undefined ? {} : { ansible_forks: forks }),
  };
}

/** The login user of each host for the whole run: the first play of a host with a `remote_user` decides. */
function remoteUsersOf(plays: readonly CompiledPlay[]): ReadonlyMap<string, string> {
  return new Map(plays.toReversed().flatMap(({ remoteUsers }) => [...remoteUsers]));
}
