import { selectHosts, withLocalhost } from '../../ansible/inventory/host-selection.ts';
import { withLimitFiles } from '../../ansible/inventory/limit-file.ts';
import type { LoadedFleet } from '../../ansible/inventory/loaded-fleet.ts';
import { isBundledFolder } from '../../ansible/playbook/bundled.ts';
import type { ErrorCode } from '../../core/declare-error.ts';
import { type FleetError, FleetErrors, usageError } from '../../core/errors.ts';
import { ignoreStateFolder } from '../../core/state-folder.ts';
import type { Fleet, Host } from '../../engine/fleet.ts';
import { viewOf } from '../../engine/step.ts';
import { Checkout } from '../checkout/checkout.ts';
import { type Head, headOf } from '../checkout/head.ts';
import {
  clusterName,
  clusterOf,
  defaultClusterName,
  firstNodeOf,
  wholeCluster,
} from '../inventory/cluster.ts';
import { validateFleet } from '../inventory/validate.ts';
import { type OperationContext, warn, warnAll } from '../operation/context.ts';
import { oldClusterName } from '../operation/error-codes.ts';
import {
  type Decrypt,
  filesOfOptions,
  type InventoryOptions,
  type LoadedCluster,
} from '../operation/loaded-cluster.ts';
import { noHostSelected } from './error-codes.ts';
import { learnSecrets } from './learn-secrets.ts';
import { readInventory, vaultDecrypter } from './read-inventory.ts';

export interface InventoryRequirements {
  /** Default: true. */
  readonly needsCluster?: boolean;
  /** The user's playbook, beside which variables are read too. */
  readonly playbook?: string;
  /** Error codes that count as warnings. */
  readonly tolerates?: readonly ErrorCode[];
  /** Variables that the operation replaces, so that their values in the inventory need not be valid. */
  readonly overrides?: Readonly<Record<string, unknown>>;
}

/**
 * Reads and validates an inventory, and emits its warnings. Connects only if settings use facts of the hosts.
 * @throws FleetErrors with all errors
 */
export async function loadCluster(
  options: InventoryOptions,
  context: OperationContext,
  requirements: InventoryRequirements = {},
): Promise<LoadedCluster> {
  // An earlier version may have left a token there, and this run may write nothing.
  ignoreStateFolder();
  // Now, so that a later `git pull` does not make this inventory look new. The git config of an untrusted directory can run programs.
  const head = options.noPrograms || options.isObject ? undefined : headOf(options.sources);
  const fleet = await readInventory(options, {
    playbook: requirements.playbook,
    onUnreadable: (warnings) => warnAll(context, warnings),
  });
  const decrypt = await vaultDecrypter(options);
  const limit = options.limit === undefined ? undefined : await withLimitFiles(options.limit);
  const { overrides } = requirements;
  const loaded = await validated(
    overrides === undefined ? fleet : fleet.withExtraVars(overrides),
    { options, requirements, decrypt, limit, head, reported: new Set() },
    context,
  );
  if (requirements.needsCluster !== false) warnOfOldName(loaded, context);
  return loaded;
}

function warnOfOldName({ options, fleet, cluster }: LoadedCluster, context: OperationContext): void {
  const given = options.cluster;
  if (given !== defaultClusterName || fleet.groups.has(given)) return;
  const name = clusterName(fleet, cluster());
  if (name !== given) warn(context, oldClusterName({ clusterName: name, given }));
}

interface Loading {
  readonly options: InventoryOptions;
  readonly requirements: InventoryRequirements;
  readonly decrypt: Decrypt;
  readonly limit: readonly string[] | undefined;
  readonly head: Head | undefined;
  /** Warnings that another validation of the same inventory need not repeat. */
  readonly reported: ReadonlySet<string>;
}

async function validated(
  read: LoadedFleet,
  loading: Loading,
  context: OperationContext,
): Promise<LoadedCluster> {
  const { options, requirements } = loading;
  const { needsCluster = true, playbook, tolerates = [] } = requirements;
  const validation = { needsCluster, cluster: options.cluster, asksHosts: true };
  const isTolerated = ({ code }: FleetError): boolean => tolerates.includes(code);
  const { errors, warnings, unasked } = validateFleet(read, validation);
  let toleratedErrors = errors.filter(isTolerated);
  const allWarnings = [...warnings, ...toleratedErrors];
  const keyOf = (warning: FleetError): string => JSON.stringify(warning.toFault());
  warnAll(
    context,
    allWarnings.filter((warning) => !loading.reported.has(keyOf(warning))),
  );
  FleetErrors.throwIfAny(errors.filter((error) => !isTolerated(error)));
  let fleet = read;
  if (unasked.length > 0 && (needsCluster || playbook !== undefined)) {
    const { withHostFacts } = await import('./host-facts.ts');
    const gathered = await withHostFacts(read, options, context);
    fleet = gathered.fleet;
    const again = validateFleet(fleet, validation);
    toleratedErrors = again.errors.filter(isTolerated);
    const remaining = [...again.errors, ...again.unasked].filter((error) => !isTolerated(error));
    if (remaining.length > 0)
      FleetErrors.throwIfAny(gathered.errors.length > 0 ? gathered.errors : remaining);
  }
  return clusterFrom(fleet, { ...loading, reported: new Set(allWarnings.map(keyOf)) }, toleratedErrors);
}

function clusterFrom(
  fleet: LoadedFleet,
  loading: Loading,
  toleratedErrors: readonly FleetError[],
): LoadedCluster {
  const { options, requirements, decrypt, limit, head } = loading;
  const { playbook } = requirements;
  return {
    options,
    fleet,
    scope: fleet.vars,
    // They have the highest precedence anyway; `vars_prompt` needs their names to skip its questions.
    extraVars: Object.fromEntries(fleet.vars.names().map((name) => [name, fleet.vars.typed(name)])),
    decrypt,
    playbookFolder: playbook === undefined && fleet.hasVarsBesidePlaybook ? fleet.playbookFolder : undefined,
    toleratedErrors,
    cluster: () => clusterOf(fleet, options.cluster),
    shownName: async () =>
      (await import('../kubeconfig/admin-contexts.ts')).shownClusterName(
        viewOf(firstNodeOf(clusterOf(fleet, options.cluster)), fleet),
      ),
    checkout:
      head &&
      ((path) => {
        const files = [...filesOfOptions(options), ...(path === undefined ? [] : [path])];
        return new Checkout(head, fleet, wholeCluster(fleet, clusterOf(fleet, options.cluster)), files);
      }),
    hostsOf: (pattern) => limitedHosts(fleet, pattern, limit),
    hostsForPlays: () => {
      const named = limit === undefined ? [] : selectHosts(withLocalhost(fleet), limit);
      // As in Ansible, a limit must leave a host of the inventory, if that has any.
      const isEnough = named.some(({ name }) => fleet.hosts.size === 0 || fleet.hosts.has(name));
      return isEnough ? named : limitedHosts(fleet, undefined, limit);
    },
    beside: async (folder) => {
      if (isBundledFolder(folder)) return fleet;
      const other = await fleet.beside(folder);
      learnSecrets(other, options.redactor);
      return other;
    },
    withVariables: (vars, later) => validated(fleet.withExtraVars(vars), loading, later),
    edited: (edits) => clusterFrom(fleet.edited(edits), loading, toleratedErrors),
    steps: async (folder) => (await import('../all-steps/project-steps.ts')).projectSteps(folder),
    waves: async (cluster, rollout) => {
      const { clusterWaves } = await import('../rollout/cluster-waves.ts');
      return clusterWaves(fleet, cluster, { ...rollout, clock: () => new Date() });
    },
  };
}

function limitedHosts(fleet: Fleet, pattern: string | undefined, limit: Loading['limit']): readonly Host[] {
  const chosen = pattern === undefined ? [...fleet.hosts.values()] : fleet.select(pattern);
  const allowed = new Set(limit === undefined ? chosen : selectHosts(fleet, limit));
  const limited = chosen.filter((host) => allowed.has(host));
  if (limited.length > 0) return limited;
  throw usageError(noHostSelected({ pattern, limit }));
}
