import type { DeclaredProblem } from '../../core/declare-error.ts';
import { usageError } from '../../core/errors.ts';
import { oncePer } from '../../core/once-per.ts';
import { ifReadable } from '../../core/or-else.ts';
import type { Secret } from '../../core/secret.ts';
import type { Host } from '../../engine/fleet.ts';
import { SettingValues } from '../../engine/hosts/setting-values.ts';
import { parseApiEndpoint } from '../rules/api-endpoint.ts';
import type { NodeMarks } from '../rules/node-marks.ts';
import type { Chart } from './charts/chart.ts';
import { entryErrors } from './entry-check.ts';
import {
  apiEndpointMalformed,
  apiPortsDiffer,
  kubeconfigServerMalformed,
  uploadRateInvalid,
  versionMissingOnHost,
} from './error-codes.ts';
import { type MaintenanceWindow, parseMaintenanceWindow } from './maintenance-window.ts';
import { nodeMarksOf } from './node-marks.ts';
import { parsePause, type RolloutPauses } from './rollout-pauses.ts';
import { chartsOf } from './techno-tim/merged-charts.ts';
import { hasTokenForNew, podNetworks, serverArguments } from './techno-tim/values.ts';
import { variableProblem } from './variable-problem.ts';
import { variableInfo } from './variables.ts';

/** The settings of one k3s node in the inventory, with defaults. Strings may contain secrets from a vault. */
export interface NodeSettings {
  /** Reading it throws `K3S_VERSION_MISSING` if it is not set, because removing k3s needs no version. */
  readonly k3sVersion: string;
  readonly token: Secret | undefined;
  /** Whether the token is only for a new cluster: a running cluster keeps its token. */
  readonly isTokenForNew: boolean;
  /** The name or IP address in `api_endpoint`, without scheme, brackets and port. */
  readonly apiEndpoint: string | undefined;
  /** The port of `apiEndpoint`, from `api_endpoint` or `api_port`; for the ports on which servers listen, see `listenPortOf`. */
  readonly apiPort: number;
  readonly hasApiPort: boolean;
  readonly extraServerArgs: string;
  readonly extraAgentArgs: string;
  readonly serverConfigYaml: string | undefined;
  readonly agentConfigYaml: string | undefined;
  readonly registriesConfigYaml: string | undefined;
  readonly embeddedRegistry: boolean;
  readonly extraInstallEnvs: Readonly<Record<string, string>>;
  /** Each `NAME=value`. */
  readonly extraServiceEnvs: readonly string[];
  readonly extraManifests: readonly string[];
  readonly optTlsSan: readonly string[];
  /** Virtual IPs of the API server, at most one per IP family. */
  readonly apiVip: readonly string[];
  /** Reading it throws `CHART_SETTING` for an invalid entry; it is lazy so that such an entry cannot block removing nodes. */
  readonly charts: readonly Chart[];
  readonly clusterCidr: string | undefined;
  readonly serviceCidr: string | undefined;
  readonly clusterContext: string;
  readonly kubeconfig: string | undefined;
  /** `https://HOST:PORT` */
  readonly kubeconfigServer: string | undefined;
  readonly userKubectl: boolean;
  readonly k3sServerLocation: string;
  readonly systemdDir: string;
  /** As written; a relative path is searched for along the search path. */
  readonly caDir: string | undefined;
  readonly airgapDir: string | undefined;
  readonly airgapSpread: 'auto' | 'off';
  /** The maximum number of concurrent large uploads, across all hosts. */
  readonly uploads: number;
  /** Bytes per second for all uploads together; `undefined` for no limit. */
  readonly uploadRate: number | undefined;
  readonly useExternalDatabase: boolean;
  readonly manageFirewall: boolean | 'check';
  readonly artifactUrl: string;
  readonly channelsUrl: string;
  readonly binarySource: 'control' | 'node';
  readonly k3sInstallScript: string | undefined;
  readonly k3sInstallUrl: string;
  readonly k3sInstallSha256: string | undefined;
  readonly nodeReadyTimeoutS: number;
  readonly k3sStartTimeoutS: number;
  readonly downloadTimeoutS: number;
  readonly rebootTimeoutS: number;
  readonly drainTimeoutS: number;
  readonly workloadGate: boolean;
  readonly workloadTimeoutS: number;
  /** Patterns of `namespace/name`. */
  readonly workloadExempt: readonly string[];
  readonly forceBootstrap: boolean;
  /** `3` or `25%`, as is `maxUnavailable`. */
  readonly agentBatch: string;
  readonly maxUnavailable: string;
  readonly canary: readonly string[];
  /** Running nodes may be restarted or upgraded only in these windows; at any time if there are none. */
  readonly maintenanceWindows: readonly MaintenanceWindow[];
  readonly pauseAfter: RolloutPauses;
  readonly drain: 'never' | 'minor' | 'servers' | 'agents' | 'all';
  readonly drainDeleteEmptyDir: boolean;
  readonly drainForce: boolean;
  readonly swapLimited: boolean;
  readonly hostsEntries: boolean;
  readonly nodeIp: string | undefined;
  readonly flannelIface: string | undefined;
  /** Combined from all levels of the inventory. */
  readonly nodeMarks: NodeMarks;
}

/**
 * The typed, frozen settings of a host.
 * @throws FleetError when a variable has the wrong type or cannot be templated; it names the variable, the host and the place.
 */
export function settingsOf(host: Pick<Host, 'name' | 'vars'>): NodeSettings {
  return settingsOfVariables(host.vars, host as Host);
}

const settingsOfVariables = oncePer((_vars: Host['vars'], host: Host) =>
  readSettings(new SettingValues(host)),
);

function readSettings(values: SettingValues): NodeSettings {
  const version = values.text('k3s_version')?.trim();
  const endpoint = apiEndpointOf(values);
  const text = (name: string): string => values.text(name) ?? String(defaultOf(name));
  const number = (name: string): number => values.number(name) ?? Number(defaultOf(name));
  const flag = (name: string): boolean => values.flag(name) ?? defaultOf(name) === true;
  const list = (name: string): readonly string[] => Object.freeze(values.list(name) ?? []);
  const agentBatch = text('agent_batch').trim();
  return Object.freeze<NodeSettings>({
    get k3sVersion() {
      return version ?? missingVersion(values.host.name);
    },
    token: values.secret('token'),
    isTokenForNew: hasTokenForNew(values.host.vars),
    apiEndpoint: endpoint.host,
    apiPort: endpoint.port ?? Number(defaultOf('api_port')),
    hasApiPort: endpoint.port !== undefined,
    extraServerArgs: serverArguments(values),
    extraAgentArgs: values.args('extra_agent_args') ?? '',
    serverConfigYaml: values.yaml('server_config_yaml'),
    agentConfigYaml: values.yaml('agent_config_yaml'),
    registriesConfigYaml: values.yaml('registries_config_yaml'),
    embeddedRegistry: flag('embedded_registry'),
    extraInstallEnvs: Object.freeze(values.dict('extra_install_envs') ?? {}),
    extraServiceEnvs: list('extra_service_envs'),
    extraManifests: list('extra_manifests'),
    optTlsSan: list('opt_tls_san'),
    apiVip: list('api_vip'),
    get charts() {
      return chartsOf(values.host);
    },
    clusterCidr: podNetworks(values),
    serviceCidr: values.list('service_cidr')?.join(','),
    clusterContext: text('cluster_context'),
    kubeconfig: values.text('kubeconfig'),
    kubeconfigServer: kubeconfigServerOf(values),
    userKubectl: flag('user_kubectl'),
    k3sServerLocation: text('k3s_server_location'),
    systemdDir: text('systemd_dir'),
    caDir: values.text('ca_dir'),
    airgapDir: values.text('airgap_dir'),
    airgapSpread: wordOrFlag(values, 'airgap_spread', ['auto']) === false ? 'off' : 'auto',
    uploads: number('uploads'),
    uploadRate: rateOf(values),
    useExternalDatabase: flag('use_external_database'),
    manageFirewall: wordOrFlag(values, 'manage_firewall', ['check']) ?? false,
    artifactUrl: text('artifact_url'),
    channelsUrl: text('channels_url'),
    binarySource: values.choice('binary_source', ['control', 'node']) ?? 'control',
    k3sInstallScript: values.text('k3s_install_script'),
    k3sInstallUrl: text('k3s_install_url'),
    k3sInstallSha256: values.text('k3s_install_sha256')?.trim().toLowerCase(),
    nodeReadyTimeoutS: number('node_ready_timeout'),
    k3sStartTimeoutS: number('k3s_start_timeout'),
    downloadTimeoutS: number('download_timeout'),
    rebootTimeoutS: number('reboot_timeout'),
    drainTimeoutS: number('drain_timeout'),
    workloadGate: flag('workload_gate'),
    workloadTimeoutS: number('workload_timeout'),
    workloadExempt: exemptWorkloadsOf(values),
    forceBootstrap: flag('force_bootstrap'),
    agentBatch,
    maxUnavailable: values.text('max_unavailable')?.trim() ?? agentBatch,
    canary: list('canary'),
    maintenanceWindows: Object.freeze(maintenanceWindowsOf(values)),
    pauseAfter: Object.freeze(pausesOf(values)),
    drain: drainOf(values),
    drainDeleteEmptyDir: flag('drain_delete_emptydir'),
    drainForce: flag('drain_force'),
    swapLimited: values.text('swap')?.trim() === 'limited',
    hostsEntries: flag('hosts_entries'),
    nodeIp: values.list('node_ip')?.join(','),
    flannelIface: values.text('flannel_iface'),
    nodeMarks: nodeMarksOf(values.host),
  });
}

/** Validators for single values with a special syntax. They throw a FleetError. */
const syntaxChecks: Readonly<Record<string, (values: SettingValues) => unknown>> = {
  api_endpoint: (values) => {
    // A wrong api_port is reported under its own name.
    if (ifReadable(() => [values.number('api_port')]) !== undefined) apiEndpointOf(values);
  },
  kubeconfig_server: kubeconfigServerOf,
  upload_rate: rateOf,
};

/** @throws FleetError if fleet cannot read the value */
export function checkNotation(host: Host, name: string): void {
  if (Object.hasOwn(syntaxChecks, name)) syntaxChecks[name]?.(new SettingValues(host));
}

function defaultOf(name: string): unknown {
  return variableInfo(name)?.default;
}

/** One of `words`, or else the value as a boolean. */
function wordOrFlag<Word extends string>(
  values: SettingValues,
  name: string,
  words: readonly Word[],
): Word | boolean | undefined {
  const text = values.text(name)?.trim();
  return words.find((word) => word === text) ?? values.flag(name);
}

function drainOf(values: SettingValues): NodeSettings['drain'] {
  const drain = wordOrFlag(values, 'drain', ['minor', 'servers', 'agents', 'all']) ?? 'minor';
  return drain === true ? 'all' : drain === false ? 'never' : drain;
}

/** The host and port that `api_endpoint` and `api_port` set. @throws FleetError VARIABLE_TYPE */
export function apiEndpointOf(values: SettingValues): {
  readonly host: string | undefined;
  readonly port: number | undefined;
} {
  const text = values.text('api_endpoint')?.trim() ?? '';
  const apiPort = values.number('api_port');
  if (text === '') return { host: undefined, port: apiPort };
  const endpoint = parseApiEndpoint(text);
  // A login may include a password.
  const value = text.replace(/[^/]*@/, '…@');
  if ('because' in endpoint)
    return refuse(values.host, 'api_endpoint', apiEndpointMalformed({ value, reason: endpoint.because }));
  const { host, port, isUrl } = endpoint;
  if (port !== undefined && apiPort !== undefined && port !== apiPort)
    return refuse(values.host, 'api_endpoint', apiPortsDiffer({ value, port, apiPort }));
  return { host, port: port ?? apiPort ?? (isUrl ? 443 : undefined) };
}

/** @throws FleetError for the first invalid entry */
function requireValidEntries({ host }: SettingValues, name: string): void {
  const [error] = entryErrors(host, name);
  if (error !== undefined) throw error;
}

function maintenanceWindowsOf(values: SettingValues): readonly MaintenanceWindow[] {
  requireValidEntries(values, 'maintenance_window');
  return (values.list('maintenance_window') ?? []).flatMap((text) => parseMaintenanceWindow(text) ?? []);
}

function exemptWorkloadsOf(values: SettingValues): readonly string[] {
  requireValidEntries(values, 'workload_exempt');
  return values.list('workload_exempt') ?? [];
}

function pausesOf(values: SettingValues): RolloutPauses {
  requireValidEntries(values, 'pause_after');
  const pauses = Object.entries(values.dict('pause_after') ?? {});
  return Object.fromEntries(pauses.map(([point, text]) => [point, parsePause(text)]));
}

function kubeconfigServerOf(values: SettingValues): string | undefined {
  const text = values.text('kubeconfig_server')?.trim();
  if (text === undefined || text === '') return undefined;
  if (/^https:\/\/[^\s/?#@]+$/.test(text) && URL.canParse(text)) return text;
  return refuse(values.host, 'kubeconfig_server', kubeconfigServerMalformed({ value: text }));
}

/** `500k`, `10M`, `1.5G` or plain bytes per second. */
function rateOf(values: SettingValues): number | undefined {
  const text = values.text('upload_rate')?.trim();
  if (text === undefined || text === '') return undefined;
  const [, amount, unit = ''] = /^(\d+(?:\.\d+)?)\s*([kKmMgG]?)(?:B(?:\/s)?)?$/.exec(text) ?? [];
  const rate = Number(amount) * 1000 ** ['', 'k', 'm', 'g'].indexOf(unit.toLowerCase());
  if (rate >= 1) return rate;
  return refuse(values.host, 'upload_rate', uploadRateInvalid({ value: text }));
}

function refuse(host: Host, name: string, problem: DeclaredProblem): never {
  throw variableProblem(host, name, problem);
}

function missingVersion(host: string): never {
  throw usageError({ ...versionMissingOnHost(), host });
}
