import { sha256Of } from '../../ansible/facts/file.ts';
import { Secret } from '../../core/secrets/secret.ts';
import type { Write } from '../../engine/action.ts';
import type { HostView } from '../../engine/step.ts';
import { type Change, change, type Refuse, refuse, refuseWith } from '../../engine/step.ts';
import { type InUse, withNewer } from '../facts/in-use.ts';
import type { Installation } from '../facts/installation.ts';
import { isBlank, type ServerData } from '../facts/server-data.ts';
import { replacesData } from '../inventory/operation-inputs.ts';
import { type NetworkReports, networkAround, writtenNetwork } from '../network/addresses.ts';
import { agentNoProxy } from '../network/agent-no-proxy.ts';
import { agentJoinUrl, mayJoinUnreachable } from '../network/join-url.ts';
import { noProxyNames, proxyVariables } from '../network/rules/no-proxy.ts';
import { installedUnit } from '../node-view/effective-unit.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { ownTokenIn } from '../rules/bootstrap-token.ts';
import { effectiveSetting, isSet } from '../rules/effective-setting.ts';
import { inventoryTokenDiffers } from '../rules/error-codes.ts';
import { passwordOf } from '../rules/membership.ts';
import { isKeptByInstallScript, renderEnvFile, splitAssignment } from '../systemd/env-file.ts';
import { type NewTokenFacts, tokenForAgent } from './agent-token.ts';
import { noTokenYet } from './error-codes.ts';
import { lacksMemberData } from './member-data.ts';
import { rootFile } from './root-files.ts';

interface Observed extends NewTokenFacts {
  readonly there: Installation;
  readonly servers: ReadonlyMap<string, ServerData | undefined>;
  readonly reports: NetworkReports;
}

type DesiredEnv = { readonly variables: ReadonlyMap<string, string> } | Refuse;

/** The environment variables of k3s: the join URL, the token, and the user's variables. */
export function desiredEnv(node: K3sNodeView, host: HostView, observed: Observed): DesiredEnv {
  const token = desiredToken(node, host, observed);
  if (typeof token === 'object') return token;
  const variables = new Map<string, string>();
  if (token !== undefined) variables.set('K3S_TOKEN', token);
  if (node.role === 'agent') variables.set('K3S_URL', desiredUrl(node, host, observed));
  for (const [name, value] of Object.entries(node.settings.extraInstallEnvs)) {
    if (isKeptByInstallScript(name)) variables.set(name, value);
  }
  for (const assignment of node.settings.extraServiceEnvs) {
    const pair = splitAssignment(assignment);
    if (pair === undefined) {
      return refuse(
        // The text after the name may be a password.
        `extra_service_envs contains ${JSON.stringify(assignment.split('=')[0])}, which is not NAME=value`,
        'Write each entry as NAME=value.',
      );
    }
    variables.set(...pair);
  }
  return { variables };
}

function desiredUrl(node: K3sNodeView, host: HostView, { there, servers, reports }: Observed): string {
  const current = joinedBy(there);
  const running = [...servers].find(([, server]) => server?.running === true)?.[0];
  // For most agents the inventory suffices, which is decided once for all.
  if (agentJoinUrl(node, host, writtenNetwork(node.cluster, host.fleet), current, running) === current)
    return current;
  const network = networkAround(node, host.fleet, reports);
  if (current !== undefined && mayJoinUnreachable(network)) return current;
  return agentJoinUrl(node, host, network, current, running);
}

/** This variable lists the names that came from the inventory, so that a variable deleted there is also removed from the file. */
const managedNamesVariable = 'FLEET_VARIABLES';

/**
 * This variable has a checksum of the arguments that came from the inventory. A rollback restores it together with the unit,
 * and anyone else who runs the install script removes it.
 */
const argumentsVariable = 'FLEET_ARGUMENTS';

/** On a server without data, these would decide which cluster it joins or creates. */
const joinVariables: readonly string[] = ['K3S_URL', 'K3S_CLUSTER_INIT'];

/** Format 1. */
function checksumOf(args: readonly string[]): string {
  return `1-${sha256Of(JSON.stringify(args))}`;
}

/** Whether the service is installed with arguments that fleet has no record of writing. */
export function hasUnmanagedUnit({ args, env }: Installation): boolean {
  return args !== undefined && env.get(argumentsVariable)?.reveal() !== checksumOf(args);
}

/** Whether the service was installed by hand or by another tool, and not only edited after fleet had written it. */
export function hasForeignUnit({ args, env }: Installation): boolean {
  return args !== undefined && !env.has(argumentsVariable);
}

/** The variables that an unmanaged unit sets itself, or reads from an environment file that the standard unit does not name. */
function variablesOfUnit(there: Installation): ReadonlyMap<string, string> {
  if (!hasUnmanagedUnit(there)) return new Map();
  const unitFiles = there.unitFiles?.filter(({ path }) => path !== there.unitPath);
  const standard = installedUnit({ ...there, unitFiles }).env;
  return new Map(
    [...installedUnit(there).env].flatMap(([name, { value, hasSpecifier }]) =>
      value === undefined || hasSpecifier === true || value === standard.get(name)?.value
        ? []
        : [[name, value]],
    ),
  );
}

/** The variables of the unit and its environment file that did not come from the inventory. */
export function unmanagedVariables(there: Installation): ReadonlyMap<string, string> {
  return new Map([...mergedEnv(new Map(), there.env, true), ...variablesOfUnit(there)]);
}

/** The environment file for the unit as the install script writes it. It takes up the variables of the old unit. */
export function envOfManagedUnit(
  there: Installation,
  args: readonly string[],
  desired: ReadonlyMap<string, string>,
  complete: ReadonlyMap<string, string>,
  hasData: boolean,
): ReadonlyMap<string, string> {
  const moved = [...variablesOfUnit(there)].filter(
    ([name]) => !desired.has(name) && (hasData || !joinVariables.includes(name)),
  );
  return new Map([...complete, ...moved, [argumentsVariable, checksumOf(args)]]);
}

/**
 * The full environment file: the desired variables, plus those that the user or the install script added.
 * @param hasData whether the node has data of a cluster. Without it fleet alone decides which cluster the node joins.
 */
export function completeEnv(
  host: HostView,
  desired: ReadonlyMap<string, string>,
  there: Installation,
  hasData: boolean,
): ReadonlyMap<string, string> {
  const merged = mergedEnv(desired, there.env, hasData);
  if (keepsNoProxy(there, merged)) return merged;
  const noProxy = [...agentNoProxy(host, merged)];
  // A variable that fleet creates counts as desired, so that it is removed with the proxy.
  const created = noProxy.filter(([name]) => !merged.has(name));
  return new Map([...mergedEnv(new Map([...desired, ...created]), there.env, hasData), ...noProxy]);
}

/** fleet's entries in NO_PROXY are not worth a restart, and must not hide the value of a systemd drop-in. */
function keepsNoProxy(there: Installation, env: ReadonlyMap<string, string>): boolean {
  const isUnchanged = proxyVariables.every((name) => env.get(name) === there.env.get(name)?.reveal());
  if (there.args !== undefined && isUnchanged) return true;
  const ofUnit = installedUnit(there).env;
  return noProxyNames.some((name) => ofUnit.has(name) && !there.env.has(name));
}

function mergedEnv(
  desired: ReadonlyMap<string, string>,
  there: ReadonlyMap<string, Secret>,
  hasData: boolean,
): ReadonlyMap<string, string> {
  const obsolete = new Set([
    managedNamesVariable,
    ...(there.get(managedNamesVariable)?.reveal().split(' ') ?? []),
  ]);
  if (!hasData) for (const name of joinVariables) obsolete.add(name);
  const kept = [...there]
    .filter(([name]) => !obsolete.has(name) && !desired.has(name))
    .map(([name, value]) => [name, value.reveal()] as const);
  // Every node needs a token, and every agent an address, so these two are never removed.
  const own = [...desired.keys()].filter((name) => name !== 'K3S_TOKEN' && name !== 'K3S_URL');
  return new Map([
    ...kept,
    ...desired,
    ...(own.length === 0 ? [] : [[managedNamesVariable, own.sort().join(' ')] as const]),
  ]);
}

/** The names of the variables that differ. `FLEET_VARIABLES` is ignored, because it needs no restart. */
export function differingVariables(
  desired: ReadonlyMap<string, string>,
  there: ReadonlyMap<string, Secret>,
): readonly string[] {
  const names = new Set([...desired.keys(), ...there.keys()]);
  names.delete(managedNamesVariable);
  return [...names].filter((name) => desired.get(name) !== there.get(name)?.reveal()).sort();
}

/**
 * The token of a running cluster is never replaced. Agents and joining servers get it with its CA hash, so that they
 * cannot join another cluster that answers at the same address.
 */
function desiredToken(node: K3sNodeView, host: HostView, observed: Observed): string | undefined | Refuse {
  const has = observed.there.env.get('K3S_TOKEN');
  // `k3s_token_held` writes the token of the snapshot.
  if (replacesData(host)) return has?.reveal();
  const live = [...observed.servers.values()].find((server) => server?.token !== undefined)?.token;
  const { token, isTokenForNew } = node.settings;
  const given = isTokenForNew && live !== undefined ? undefined : token;
  if (live !== undefined && given !== undefined && passwordOf(live) !== passwordOf(given)) {
    return refuseWith(inventoryTokenDiffers());
  }
  const different = serversOfAnotherToken(observed.servers);
  if (different.length > 0) {
    return refuse(
      `${different.join(' and ')} have different tokens: a rotation was interrupted, or a disk was put back`,
      'fleet status shows which. If it names no cure, finish the rotation: fleet rotate token.',
    );
  }
  const own = observed.servers.get(host.name);
  if (node.role === 'server') {
    const hasFlag = (args: readonly string[] = []): boolean => isSet('token', { args, configs: [] });
    // The flag goes when the unit is rewritten.
    const moved = hasFlag(observed.there.args?.slice(1)) && !hasFlag(node.extraArgs) ? own?.token : undefined;
    // k3s joins only with a token in its settings, which the server that began the cluster may lack.
    const toJoin = own !== undefined && !own.running && lacksMemberData(node, own) ? live : undefined;
    if (own === undefined || !isBlank(own)) return keepForm(has, given ?? moved ?? has ?? toJoin);
    if (live !== undefined) return live.reveal();
    // A CA that does not exist yet has no hash: k3s accepts only the short form. @see
    // https://docs.k3s.io/cli/token#server
    return given === undefined ? has?.reveal() : passwordOf(given);
  }
  const forAgents = [...observed.servers.values()].find(
    (server) => server?.agentToken !== undefined,
  )?.agentToken;
  if (live !== undefined)
    return tokenForAgent(node, has, { token: live, agentToken: forAgents }, observed).reveal();
  if (node.servers.length === 0) return keepForm(has, given);
  return refuseWith(noTokenYet());
}

/** The servers with a database, if their tokens differ: then only some of them know about a rotation. */
function serversOfAnotherToken(servers: Observed['servers']): readonly string[] {
  const known = [...servers].flatMap(([name, data]) =>
    data?.token === undefined || isBlank(data) ? [] : [{ name, password: passwordOf(data.token) }],
  );
  return new Set(known.map(({ password }) => password)).size > 1 ? known.map(({ name }) => name) : [];
}

/** The current form of the token, if it has the same password: rewriting it would cost a restart. */
function keepForm(has: Secret | undefined, desired: Secret | undefined): string | undefined {
  if (has !== undefined && desired !== undefined && passwordOf(has) === passwordOf(desired))
    return has.reveal();
  return desired?.reveal();
}

/** The node's current join URL, regardless of how k3s was installed. */
export function joinedBy({ env, args = [] }: Installation): string | undefined {
  const variables = new Map([...env].map(([name, value]) => [name, value.reveal()]));
  return effectiveSetting('server', { args: args.slice(1), env: variables, configs: [] });
}

export function writeEnvFile({ envPath }: Installation, variables: ReadonlyMap<string, string>): Write {
  const write = rootFile(envPath, new Secret(renderEnvFile(variables)));
  // Each plan draws another token for a new agent.
  return ownTokenIn(new Secret(variables.get('K3S_TOKEN') ?? ''))
    ? { ...write, comparedAs: new Secret(renderEnvFile(new Map(variables).set('K3S_TOKEN', ''))) }
    : write;
}

interface InstalledService {
  readonly there: Installation;
  readonly inUse: InUse;
}

/** Sets one variable in the environment file of k3s, which reads it at its next start. */
export function setVariable(
  { there, inUse }: InstalledService,
  name: string,
  value: Secret,
  because: string,
): Change<InstalledService> {
  const env = new Map([...there.env, [name, value]]);
  const variables = new Map([...env].map(([key, secret]) => [key, secret.reveal()]));
  return change(because, [writeEnvFile(there, variables)], {
    touches: ['file:*', 'content:*'],
    after: {
      there: { ...there, env, envMode: '0600' },
      inUse: withNewer(inUse, there.envPath),
    },
  });
}
