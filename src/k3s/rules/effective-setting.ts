import { longName, readFlags, switches } from './read-flags.ts';

/** The places from which k3s reads its settings. */
export interface SettingSources {
  /** The arguments after `k3s server` or `k3s agent`. */
  readonly args: readonly string[];
  readonly env: ReadonlyMap<string, string>;
  /** config.yaml, then the files of config.yaml.d; later files override earlier ones. */
  readonly configs: readonly Readonly<Record<string, unknown>>[];
}

/** Whether a setting can have several values. For other settings, k3s uses the last value. */
export function isList(key: string): boolean {
  return lists.has(key);
}

/** The settings that can also be environment variables. k3s reads no variables for others. @see https://docs.k3s.io/cli/server */
const variables: Readonly<Record<string, string>> = {
  'agent-token': 'K3S_AGENT_TOKEN',
  'agent-token-file': 'K3S_AGENT_TOKEN_FILE',
  'apiserver-bind-address': 'K3S_APISERVER_BIND_ADDRESS',
  'apiserver-port': 'K3S_APISERVER_PORT',
  'cluster-init': 'K3S_CLUSTER_INIT',
  'cluster-reset': 'K3S_CLUSTER_RESET',
  'data-dir': 'K3S_DATA_DIR',
  'datastore-cafile': 'K3S_DATASTORE_CAFILE',
  'datastore-certfile': 'K3S_DATASTORE_CERTFILE',
  'datastore-endpoint': 'K3S_DATASTORE_ENDPOINT',
  'datastore-keyfile': 'K3S_DATASTORE_KEYFILE',
  debug: 'K3S_DEBUG',
  'etcd-s3-access-key': 'AWS_ACCESS_KEY_ID',
  'etcd-s3-secret-key': 'AWS_SECRET_ACCESS_KEY',
  'etcd-s3-session-token': 'AWS_SESSION_TOKEN',
  'lb-server-port': 'K3S_LB_SERVER_PORT',
  'node-name': 'K3S_NODE_NAME',
  'resolv-conf': 'K3S_RESOLV_CONF',
  selinux: 'K3S_SELINUX',
  server: 'K3S_URL',
  'supervisor-port': 'K3S_SUPERVISOR_PORT',
  'system-default-registry': 'K3S_SYSTEM_DEFAULT_REGISTRY',
  token: 'K3S_TOKEN',
  'token-file': 'K3S_TOKEN_FILE',
  'vpn-auth': 'K3S_VPN_AUTH',
  'vpn-auth-file': 'K3S_VPN_AUTH_FILE',
  'write-kubeconfig': 'K3S_KUBECONFIG_OUTPUT',
  'write-kubeconfig-group': 'K3S_KUBECONFIG_GROUP',
  'write-kubeconfig-mode': 'K3S_KUBECONFIG_MODE',
  'write-kubeconfig-name': 'K3S_KUBECONFIG_NAME',
};

/** The settings that these environment variables stand for. */
export function settingsIn(env: SettingSources['env']): readonly { name: string; value: string }[] {
  return Object.entries(variables).flatMap(([name, variable]) => {
    const value = env.get(variable);
    return value ? [{ name, value }] : [];
  });
}

/** Settings with several values: flags add to those of the config files. */
const lists: ReadonlySet<string> = new Set(
  `airgap-extra-registry cluster-cidr cluster-dns disable etcd-arg helm-controller-arg kube-apiserver-arg
kube-cloud-controller-arg kube-cloud-controller-manager-arg kube-controller-arg kube-controller-manager-arg
kube-proxy-arg kube-scheduler-arg kubelet-arg node-external-dns node-external-ip node-internal-dns node-ip node-label
node-taint service-cidr tls-san etcd-snapshot-restrictions`.split(/\s+/),
);

/**
 * The value that k3s uses for a setting: k3s puts the config files before its arguments, so flags override them, and both override
 * the environment. Values of lists are joined with commas. `undefined` if the setting is not set, or empty.
 * @see https://docs.k3s.io/installation/configuration#multiple-config-files
 */
export function effectiveSetting(key: string, sources: SettingSources): string | undefined {
  const values = settingValues(key, sources);
  if (lists.has(key)) return values.join(',') || undefined;
  const value = values.at(-1) ?? sources.env.get(variables[key] ?? '');
  return (switches.has(key) ? switchValue(value) : value) || undefined;
}

/** All values in config files and flags, in the order in which k3s reads them. */
export function settingValues(key: string, { args, configs }: SettingSources): readonly string[] {
  const flags = readFlags(args).flags.flatMap(({ name, value }) => (name === key ? [value] : []));
  return [...(writtenIn(configs, key) ?? []), ...flags];
}

/** Whether flags or config files set something, whatever the value. */
export function isSet(key: string, { args, configs }: Pick<SettingSources, 'args' | 'configs'>): boolean {
  return readFlags(args).flags.some(({ name }) => name === key) || writtenIn(configs, key) !== undefined;
}

/** A later file replaces the value of an earlier one, unless its key ends with `+`. */
function writtenIn(configs: SettingSources['configs'], key: string): readonly string[] | undefined {
  let values: readonly string[] | undefined;
  for (const config of configs)
    for (const written of Object.keys(config)) {
      const appends = written.endsWith('+');
      if (longName(appends ? written.slice(0, -1) : written) !== key || config[written] === undefined)
        continue;
      const items = [config[written]].flat().map((item) => (item === null ? '' : String(item)));
      values = appends ? [...(values ?? []), ...items] : items;
    }
  return values;
}

/** k3s also accepts `1`, `t`, `T`, `True` and `TRUE`. */
export function switchValue(value: string | undefined): string | undefined {
  if (value === undefined || value === '') return undefined;
  return String(/^(1|t|true)$/i.test(value));
}
