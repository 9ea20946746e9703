import type { SearchPaths } from '../../ansible/config/search-paths.ts';
import type { InventoryFiles } from '../../ansible/inventory/inventory-files.ts';
import type { InventoryEdits } from '../../ansible/inventory/loaded-fleet.ts';
import type { InventoryObjects } from '../../ansible/inventory/object-source.ts';
import type { AskPassword } from '../../ansible/inventory/vault-passwords.ts';
import type { StepLibrary } from '../../ansible/playbook/step-library.ts';
import type { ErrorCode } from '../../core/declare-error.ts';
import { type FleetError, type Place, usageError } from '../../core/errors.ts';
import type { Redactor, Secret } from '../../core/secrets/secret.ts';
import { visible } from '../../core/terminal-text.ts';
import type { Fleet, Host, Variables } from '../../engine/fleet.ts';
import type { ConnectionDefaults } from '../../engine/hosts/access.ts';
import { viewOf } from '../../engine/step.ts';
import type { WaveSource } from '../../engine/waves.ts';
import type { AskSecret } from '../../ssh/private-keys.ts';
import type { Checkout } from '../checkout/checkout.ts';
import type { Cluster } from '../inventory/cluster.ts';
import { firstNodeOf } from '../inventory/cluster.ts';
import { k3sNode } from '../node-view/node.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import type { OperationContext } from './context.ts';
import { limitMeaningless, type WholeClusterOperation } from './error-codes.ts';

/** Which inventory is loaded, and how its hosts are reached. */
export interface InventoryOptions {
  /** Files, directories, programs or host lists. */
  readonly sources: readonly string[];
  /** The cluster, if the inventory has several. */
  readonly cluster?: string;
  /** A host pattern. */
  readonly limit?: string;
  /** In the forms of Ansible's `-e`. */
  readonly extraVars?: readonly string[];
  readonly playbookDir?: string;
  readonly vaultIds?: readonly string[];
  readonly vaultPasswordFiles?: readonly string[];
  readonly askVaultPassword?: boolean;
  readonly promptVaultPassword?: AskPassword;
  /** The inventory may neither run programs nor read outside of its project. */
  readonly noPrograms?: boolean;
  readonly files?: InventoryFiles;
  /** The inventory is an object of a library user, so no commit describes it. */
  readonly isObject?: boolean;
  readonly objects?: InventoryObjects;
  readonly connection?: ConnectionOptions;
  readonly playDefaults?: PlayDefaults;
  /** Learns the secrets of the inventory. Each cluster has its own. */
  readonly redactor: Redactor;
}

/** What ansible.cfg and its environment variables set for playbooks. */
export interface PlayDefaults {
  readonly configFile: string | undefined;
  readonly searchPaths: SearchPaths;
  /** This and the following are only for the user's own tasks: fleet's playbooks need root. */
  readonly become: boolean;
  readonly becomeUser: string | undefined;
  readonly forceHandlers: boolean;
  readonly anyErrorsFatal: boolean;
}

/** What ansible.cfg and its environment variables set for the login. */
export type ConfiguredLogin = ConnectionDefaults & { readonly becomeMethod?: string };

/** Defaults for all hosts. As in Ansible, the variables of a host take precedence. */
export interface ConnectionOptions {
  readonly user?: string;
  readonly privateKey?: string;
  /** `ansible_connection` */
  readonly type?: string;
  /** The other options override these. */
  readonly configured?: ConfiguredLogin;
  readonly hostKeyChecking?: 'strict' | 'accept-new' | 'off';
  readonly timeoutMs?: number;
  /** For the TCP connection alone, so that hosts that are down are detected quickly. */
  readonly dialTimeoutMs?: number;
  /** Called whenever an operation connects. */
  readonly passwords?: () => Promise<
    Pick<ConnectionDefaults, 'ansible_password' | 'ansible_become_password'>
  >;
  /** For the passphrase of a private key. */
  readonly promptPassphrase?: AskSecret;
}

/** The options of the planner. */
export interface RolloutOptions {
  readonly tolerateDown: boolean;
  readonly forceBootstrap: boolean;
  readonly atAnyTime: boolean;
  readonly joinsTogether?: boolean;
  readonly laterVersions?: readonly string[];
  readonly workloads?: { readonly command: string; readonly acceptsLosses: boolean };
}

/** A validated inventory, narrowed to one cluster and a limit. Operations do not modify it. */
export interface LoadedCluster {
  readonly options: InventoryOptions;
  readonly fleet: Fleet;
  /** Variables that belong to no host. */
  readonly scope: Variables;
  readonly extraVars: Readonly<Record<string, unknown>>;
  /** Decrypts vault text outside of the inventory: in playbooks, variable files and copied files. */
  readonly decrypt: Decrypt;
  /** The directory of the user's playbook, if fleet found it and read variables there. */
  readonly playbookFolder: string | undefined;
  /** Errors that were accepted as warnings. They still forbid building or upgrading the cluster. */
  readonly toleratedErrors: readonly FleetError[];
  /** @throws FleetError if the inventory has no cluster, or several and none was chosen */
  cluster(): Cluster;
  /** Its name in prompts and closing lines, which depends on the kubeconfig of the control node. */
  shownName(): Promise<string>;
  /** Absent outside of git. @param playbook of the user, which counts among the files of the cluster */
  readonly checkout?: (playbook?: string) => Checkout;
  /** The hosts of a pattern (default: all) within the limit. @throws FleetError NO_HOSTS */
  hostsOf(pattern?: string): readonly Host[];
  /** The hosts that the plays of a user may select: as `hostsOf()`, but the limit may name the implicit localhost. */
  hostsForPlays(): readonly Host[];
  /** The inventory with the variables beside a playbook in this directory. @throws FleetErrors */
  beside(folder: string): Promise<Fleet>;
  /** The inventory with more extra variables, validated again. @throws FleetErrors */
  withVariables(vars: Readonly<Record<string, unknown>>, context: OperationContext): Promise<LoadedCluster>;
  /** The inventory as it will be once the user has made these edits. It is not validated again. */
  edited(edits: InventoryEdits): LoadedCluster;
  /** The built-in steps, and the custom steps of a directory. They depend on every feature, so no feature can import them. */
  steps(folder: string): Promise<StepLibrary>;
  /** The planner for plays with `strategy: rolling`. */
  waves(cluster: Cluster, options: RolloutOptions): Promise<WaveSource>;
}

export type Decrypt = (ciphertext: string, where?: Place) => Secret;

/** Error codes that do not keep an existing cluster from being stopped or removed. */
export const toleratedByExisting: readonly ErrorCode[] = ['K3S_NETWORK'];

/** The nodes of the cluster within the limit, servers first. */
export function selectedNodes(loaded: LoadedCluster): readonly Host[] {
  const selected = new Set(loaded.hostsOf());
  return loaded.cluster().nodes.filter((host) => selected.has(host));
}

export function nodeViewOf({ fleet }: Pick<LoadedCluster, 'fleet'>, host: Host): K3sNodeView {
  return k3sNode(viewOf(host, fleet));
}

/** @throws FleetError LIMIT_MEANINGLESS */
export function refuseLimit({ options }: LoadedCluster, whole: WholeClusterOperation): void {
  if (options.limit !== undefined) throw usageError(limitMeaningless(whole));
}

export function varsNearbyText(folder: string): string {
  return `The variables beside your playbook in ${visible(folder)} are used as well.`;
}

/** The files that the flags name, and ansible.cfg. */
export function filesOfOptions({
  extraVars = [],
  limit,
  vaultPasswordFiles = [],
  vaultIds = [],
  playDefaults,
}: InventoryOptions): readonly string[] {
  return [
    ...[...extraVars, ...(limit?.split(/[,:]/) ?? [])].flatMap((one) =>
      one.startsWith('@') ? one.slice(1) : [],
    ),
    ...(playDefaults?.configFile === undefined ? [] : [playDefaults.configFile]),
    ...vaultPasswordFiles,
    ...vaultIds.map((one) => one.slice(one.indexOf('@') + 1)),
  ];
}

export function withConnection(options: InventoryOptions, more: ConnectionOptions): InventoryOptions {
  return { ...options, connection: { ...options.connection, ...more } };
}

export function viewNamed(loaded: LoadedCluster, host: string): K3sNodeView {
  return nodeViewOf(loaded, loaded.fleet.hosts.get(host) ?? firstNodeOf(loaded.cluster()));
}
