import { isDeepStrictEqual } from 'node:util';
import type { Variable } from '../../ansible/inventory/variable-kinds.ts';
import { usageError } from '../../core/errors.ts';
import { ifReadable } from '../../core/or-else.ts';
import { derivedFrom } from '../../core/shared-results.ts';
import { type Host, oncePerScope } from '../../engine/fleet.ts';
import { SettingValues } from '../../engine/hosts/setting-values.ts';
import { parseApiEndpoint } from '../network/rules/api-endpoint.ts';
import type { Role } from '../rules/paths.ts';
import { entryErrors } from './entry-check.ts';
import { apiEndpointMalformed, apiPortsDiffer, versionMissingOnHost } from './error-codes.ts';
import { nodeMarksOf } from './node-marks.ts';
import { chartsOf } from './techno-tim/merged-charts.ts';
import { hasTokenForNew } from './techno-tim/values.ts';
import { variableProblem } from './variable-problem.ts';
import {
  defaultOf,
  type K3sVariables,
  k3sVariables,
  type SettingValue,
  settingOf,
  variableNamed,
} from './variables.ts';

/** The settings of one k3s node in the inventory, with defaults. Strings may contain secrets from a vault. */
export type NodeSettings = ReturnType<typeof readSettings>;

/** The settings that come from one entry each: `drain_timeout` gives `drainTimeoutS`. */
type EntrySettings = { readonly [Name in keyof K3sVariables as FieldOf<Name>]: SettingValue<Name> };

type FieldOf<Name extends keyof K3sVariables> = K3sVariables[Name]['setting'] extends undefined
  ? `${CamelCase<Name>}${K3sVariables[Name]['unit']}`
  : Extract<K3sVariables[Name]['setting'], string>;

type CamelCase<Name extends string> = Name extends `${infer First}_${infer Rest}`
  ? `${First}${Capitalize<CamelCase<Rest>>}`
  : Name;

/** `EntrySettings` at run time. */
const fields = Object.entries<Variable>(k3sVariables).flatMap(([name, variable]) => {
  const camelCase = name.replace(/_(.)/g, (_all, letter: string) => letter.toUpperCase());
  const field = variable.setting ?? `${camelCase}${variable.unit}`;
  return field === false ? [] : [{ ...variable, name, field: field as keyof EntrySettings }];
});

/**
 * The typed, frozen settings of a host.
 * @throws FleetError when a variable has the wrong type or cannot be templated; it names the variable, the host and the place.
 */
export function settingsOf(host: Pick<Host, 'name' | 'vars'>): NodeSettings {
  return derivedFrom(host as Host, settingsOfHost);
}

const settingsOfHost = oncePerScope(readSettings);

/** Only the settings that are lazy or come from several variables are named here. */
function readSettings(host: Host) {
  const values = new SettingValues(host);
  const version = settingOf(host, 'k3s_version');
  const endpoint = apiEndpointOf(host);
  // An invalid entry must not be ignored: a rollout would lose its window or its pause.
  const [error] = ['workload_exempt', 'backup_exclude', 'maintenance_window', 'pause_after'].flatMap((name) =>
    entryErrors(host, name),
  );
  if (error !== undefined) throw error;
  const settings = {
    /** Reading it throws `K3S_VERSION_MISSING` if it is not set, because removing k3s needs no version. */
    get k3sVersion() {
      if (version === undefined) throw usageError({ ...versionMissingOnHost(), host: host.name });
      return version;
    },
    /** Whether the token is only for a new cluster: a running cluster keeps its token. */
    isTokenForNew: hasTokenForNew(host.vars),
    /** The name or IP address in `api_endpoint`, without scheme, brackets and port. */
    apiEndpoint: endpoint.host,
    /** The port of `apiEndpoint`, from `api_endpoint` or `api_port`; for the ports on which servers listen, see `listenPortOf`. */
    apiPort: endpoint.port ?? defaultOf('api_port'),
    hasApiPort: endpoint.port !== undefined,
    /** Reading it throws `CHART_SETTING` for an invalid entry; it is lazy so that such an entry cannot block removing nodes. */
    get charts() {
      return chartsOf(host);
    },
    maxUnavailable: settingOf(host, 'max_unavailable') ?? settingOf(host, 'agent_batch'),
    /** Combined from all levels of the inventory. */
    nodeMarks: nodeMarksOf(host),
  };
  // In place, because a spread beside getters is several times slower.
  for (const { name, field, valueIn } of fields)
    (settings as Record<string, unknown>)[field] = valueIn(values, name);
  return Object.freeze(settings as typeof settings & EntrySettings);
}

/** In the order of the table, switches last. The order must not change: k3s restarts if its file differs. */
const k3sFields = fields
  .filter(({ k3sKey }) => k3sKey !== undefined)
  .toSorted((a, b) => Number(typeof a.default === 'boolean') - Number(typeof b.default === 'boolean'));

/** The keys of k3s' configuration that variables set on the nodes of one role only, or with `node` on all nodes. */
export function k3sConfigOf(settings: NodeSettings, nodes: Role | 'node'): Readonly<Record<string, unknown>> {
  return Object.fromEntries(
    k3sFields.flatMap(({ k3sKey, k3sRole, scope, default: fallback, field }) =>
      (k3sRole ?? scope) === nodes && !isDeepStrictEqual(settings[field], fallback)
        ? [[k3sKey, settings[field]]]
        : [],
    ),
  );
}

/** Checks a value that has its own syntax. @throws FleetError if fleet cannot read it */
export function checkNotation(host: Host, name: string): void {
  const values = new SettingValues(host);
  variableNamed(name)?.read?.(values, name);
  // A wrong api_port is reported under its own name.
  if (name === 'api_endpoint' && ifReadable(() => settingOf(host, 'api_port')) !== undefined)
    apiEndpointOf(host);
}

/** The host and port that `api_endpoint` and `api_port` set. @throws FleetError VARIABLE_TYPE */
export function apiEndpointOf(node: Host): {
  readonly host: string | undefined;
  readonly port: number | undefined;
} {
  const text = settingOf(node, 'api_endpoint') ?? '';
  // Without its default, which a port in `api_endpoint` replaces.
  const apiPort = new SettingValues(node).number('api_port');
  if (text === '') return { host: undefined, port: apiPort };
  const endpoint = parseApiEndpoint(text);
  // A login may include a password.
  const value = text.replace(/[^/]*@/, '…@');
  if ('because' in endpoint)
    throw variableProblem(node, 'api_endpoint', apiEndpointMalformed({ value, reason: endpoint.because }));
  const { host, port, isUrl } = endpoint;
  if (port !== undefined && apiPort !== undefined && port !== apiPort)
    throw variableProblem(node, 'api_endpoint', apiPortsDiffer({ value, port, apiPort }));
  return { host, port: port ?? apiPort ?? (isUrl ? 443 : undefined) };
}
