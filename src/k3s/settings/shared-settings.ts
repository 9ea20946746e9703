import { normalAddresses, normalCidrs } from '../network/rules/cidr.ts';
import { clusterDnsOf } from '../network/rules/cluster-dns.ts';
import { disabledComponents } from '../rules/addons.ts';
import { effectiveSetting } from '../rules/effective-setting.ts';

/**
 * Settings that must be the same on all servers, with their defaults: k3s compares them when a server joins.
 * Source: `CriticalControlArgs` in pkg/daemons/config/types.go of k3s
 * @see https://docs.k3s.io/cli/server#critical-configuration-values
 */
const critical: Readonly<Record<string, string>> = {
  'cluster-cidr': '10.42.0.0/16',
  'cluster-dns': '',
  'cluster-domain': 'cluster.local',
  'disable-cloud-controller': 'false',
  'disable-helm-controller': 'false',
  'disable-network-policy': 'false',
  'egress-selector-mode': 'agent',
  'embedded-registry': 'false',
  'flannel-backend': 'vxlan',
  'flannel-external-ip': 'false',
  'flannel-ipv6-masq': 'false',
  'secrets-encryption': 'false',
  'secrets-encryption-provider': 'aescbc',
  'service-cidr': '10.43.0.0/16',
  'supervisor-metrics': 'false',
};

/** Settings that k3s does not compare, although each server then treats agents differently. */
const shouldMatch: Readonly<Record<string, string>> = { 'agent-token': '', 'disable-kube-proxy': 'false' };

/** The defaults of the settings that apply to the whole cluster. */
export const clusterWideDefaults: Readonly<Record<string, string>> = { ...critical, ...shouldMatch };

/** The settings of one server in the inventory. */
export interface ServerSettings {
  readonly host: string;
  readonly config: Readonly<Record<string, unknown>>;
  readonly args: readonly string[];
}

/** A critical setting with the value of each server, by host. */
export interface Disagreement {
  readonly setting: string;
  readonly values: ReadonlyMap<string, string>;
  /** Whether k3s refuses to start a server because of the difference. */
  readonly isFatal: boolean;
}

/** k3s compares networks and addresses, in their order, not as strings. */
function asCompared(setting: string, text: string): string {
  if (setting === 'cluster-cidr' || setting === 'service-cidr') return normalCidrs(text);
  return setting === 'cluster-dns' ? normalAddresses(text) : text.replaceAll(/\s/g, '');
}

/**
 * The settings that differ between the servers of a cluster. k3s accepts a different `disable: servicelb`, but then its controller
 * is on or off depending on which server leads.
 */
export function disagreements(servers: readonly ServerSettings[]): readonly Disagreement[] {
  const valuesBy = (read: (server: ServerSettings) => string): ReadonlyMap<string, string> =>
    new Map(servers.map((server) => [server.host, read(server)]));
  const found = Object.entries(clusterWideDefaults).map(([setting, byDefault]) => ({
    setting,
    values: valuesBy(({ args, config }) => {
      const sources = { args, env: new Map(), configs: [config] };
      const fallback = setting === 'cluster-dns' ? clusterDnsOf(sources) : byDefault;
      return asCompared(setting, effectiveSetting(setting, sources) ?? fallback);
    }),
    isFatal: setting in critical,
  }));
  const balancer = valuesBy(({ args, config }) =>
    disabledComponents(config, args).has('servicelb') ? 'off' : 'on',
  );
  return [...found, { setting: 'disable: servicelb', values: balancer, isFatal: false }].filter(
    ({ values }) => new Set(values.values()).size > 1,
  );
}
