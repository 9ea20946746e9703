import { dirname, resolve } from 'node:path';
import { CONNECTION_KEYWORDS } from '../../ansible/inventory/implied-connection.ts';
import { isBundledFolder } from '../../ansible/playbook/bundled.ts';
import { compilePlaybook } from '../../ansible/playbook/compile.ts';
import type { CompiledPlay } from '../../ansible/playbook/compile-play.ts';
import { listingOf } from '../../ansible/playbook/listing.ts';
import type { PromptQuestion } from '../../ansible/playbook/vars-prompt.ts';
import { readArguments } from '../../ansible/steps/read-arguments.ts';
import type { Invocation } from '../../cli/command.ts';
import type { Console } from '../../cli/console.ts';
import { ask, askSecret, canAsk, confirm } from '../../cli/prompt.ts';
import type { Settings } from '../../cli/settings.ts';
import { usageError } from '../../core/errors.ts';
import { Secret } from '../../core/secret.ts';
import { oneLine } from '../../core/wording.ts';
import { stepsHere } from '../all-steps/steps-here.ts';
import { defaultInventory, type OpenedFleet, openFleet } from '../load/load-cluster.ts';
import { clusterWaves } from '../rollout/cluster-waves.ts';
import { accessTo, becomeFrom } from './connect.ts';
import { Interrupted } from './context.ts';
import { earlierTaskNames } from './earlier-task-names.ts';
import type { Wanted } from './run.ts';

/** A run of a playbook, ready to be driven. */
export interface PlaybookRun extends Wanted {
  readonly plays: readonly CompiledPlay[];
}

/** Reads the inventory and the playbook, and reports all errors of both before any connection. */
export async function playbookRun(
  invocation: Invocation,
  what: {
    readonly command: string;
    readonly path: string;
    readonly isShipped?: true;
    readonly leaders?: readonly string[];
    /** As with `--tolerate-down`. */
    readonly toleratesDown?: true;
    /** New nodes start at the same time. */
    readonly joinsTogether?: boolean;
    readonly laterVersions?: readonly string[] | undefined;
  },
  opened?: OpenedFleet,
): Promise<PlaybookRun> {
  const { settings, flags, console } = invocation;
  const fleet = opened ?? (await openFleet(invocation, { playbook: what.path, needsCluster: false }));
  const named = flags.text('startAt');
  const startAt = (what.isShipped && named && earlierTaskNames.get(named)) ?? named;
  const steps = await stepsHere(dirname(resolve(what.path)));
  // The commands for a cluster open the fleet themselves, and leave out the hosts of other clusters.
  const isLimited = opened !== undefined || settings.limit !== undefined;
  const plays = await compilePlaybook(what.path, {
    fleet: fleet.fleet,
    scope: fleet.scope,
    steps,
    fleetBeside: fleet.beside,
    // Paths in the user's variables are relative to the user's playbook.
    ...(isBundledFolder(dirname(what.path))
      ? { playbookFolder: String(fleet.scope.get('playbook_dir')) }
      : {}),
    extraVars: fleet.extraVars,
    tags: settings.tags,
    skipTags: settings.skipTags,
    commandLine: commandLineVariables(settings),
    onWarning: (warning) => {
      // The bundled playbooks name both groups, and a cluster may have no agent.
      if (what.isShipped !== true || warning.code !== 'HOSTS_UNKNOWN') console.warn(warning);
    },
    startAt,
    become: becomeFrom(flags),
    // Without a limit a play may name a localhost that is not in the inventory.
    limit: isLimited ? new Set(fleet.hostsOf(undefined).map((host) => host.name)) : undefined,
    decrypt: fleet.decrypt,
    prompt: canAsk() ? askFor : undefined,
  });
  requireTagged(plays, settings.tags);
  const tolerateDown = what.toleratesDown ?? flags.has('tolerateDown');
  const forceBootstrap = flags.has('forceBootstrap');
  const isRolling = plays.some(({ strategy }) => strategy === 'rolling');
  const limit = settings.limit === undefined ? undefined : fleet.hostsOf(undefined).map(({ name }) => name);
  return {
    command: what.command,
    fleet: fleet.fleet,
    plays,
    waves: isRolling
      ? clusterWaves(fleet.fleet, fleet.cluster(), {
          tolerateDown,
          forceBootstrap,
          limit,
          atAnyTime: flags.has('now'),
          joinsTogether: what.joinsTogether,
          laterVersions: what.laterVersions,
          clock: () => new Date(),
        })
      : undefined,
    mayBeDown: tolerateDown ? fleet.cluster().nodes.map(({ name }) => name) : undefined,
    open: await accessTo(fleet, invocation, remoteUsersOf(plays)),
    checkArgs: readArguments,
    extraVars: { ...(forceBootstrap ? { force_bootstrap: true } : {}), ...fleet.extraVars },
    decrypt: fleet.decrypt,
    confirmPause:
      canAsk() && settings.output === 'text'
        ? (question) => console.aside(() => goesOn(question))
        : undefined,
    confirmTask: flags.has('step') ? stepByStep(console) : undefined,
    forks: settings.forks,
    leaders: what.leaders,
  };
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
  throw usageError({
    code: 'TAGS_UNKNOWN',
    message: `no step has the tag ${tags.map((tag) => JSON.stringify(tag)).join(' or ')}`,
    fix: 'See --list-tags for those that there are.',
  });
}

/** Ansible's variables about the command line. `ansible_limit` and `ansible_forks` are defined only if the flag is given. */
function commandLineVariables(settings: Settings): Readonly<Record<string, unknown>> {
  const sources = settings.inventory.length > 0 ? settings.inventory : [defaultInventory];
  return {
    [CONNECTION_KEYWORDS]: {
      ansible_connection: settings.connection,
      ansible_user: settings.user,
      ansible_private_key_file: settings.privateKey,
    },
    ansible_diff_mode: settings.diff,
    ansible_verbosity: settings.verbose ? 1 : 0,
    ansible_inventory_sources: sources.map((source) => (source.includes(',') ? source : resolve(source))),
    // fleet has no config file.
    ansible_config_file: null,
    ...(settings.limit === undefined ? {} : { ansible_limit: settings.limit }),
    ...(settings.forks === undefined ? {} : { ansible_forks: settings.forks }),
  };
}

/** The login user of each host for the whole run: the first play of a host with a `remote_user` decides. */
function remoteUsersOf(plays: readonly CompiledPlay[]): ReadonlyMap<string, string> {
  const users = new Map<string, string>();
  for (const { hosts, remoteUser } of plays) {
    if (remoteUser === undefined) continue;
    for (const { name } of hosts) if (!users.has(name)) users.set(name, remoteUser);
  }
  return users;
}

/** Asks whether a paused rollout continues. Ctrl-C counts as no, because no action is running. */
function goesOn(question: string): Promise<boolean> {
  return confirm(oneLine(question)).catch((thrown: unknown) => {
    if (thrown instanceof Interrupted) return false;
    throw thrown;
  });
}

/** `--step`: asks before each step; answers are no, yes, and yes to all that follow. Hosts ask one after the other. */
function stepByStep(console: Console): (name: string) => Promise<boolean> {
  if (!canAsk()) {
    throw usageError({
      code: 'NOBODY_TO_ASK',
      message: '--step asks before each step, and there is no terminal to ask on',
      fix: 'Run it on a terminal, or leave out --step.',
    });
  }
  let goesOn = false;
  let last: Promise<unknown> = Promise.resolve();
  return (name) => {
    const answered = last.then(async () => {
      if (goesOn) return true;
      const answer = await console.aside(() =>
        ask(`Run ${oneLine(name)}? (N)o, (y)es, (c)ontinue to the end`),
      );
      goesOn = /^c/i.test(answer);
      return goesOn || /^y/i.test(answer);
    });
    last = answered.catch(() => {});
    return answered;
  };
}

/** `vars_prompt`. Private answers are Secrets. */
async function askFor(question: PromptQuestion): Promise<string | Secret> {
  if (!question.isPrivate) return ask(question.text, question.byDefault);
  for (;;) {
    const answer = await askSecret(question.text);
    if (!question.confirm || answer === (await askSecret(`${question.text} (again)`)))
      return new Secret(answer);
    process.stderr.write('The two differ.\n');
  }
}
