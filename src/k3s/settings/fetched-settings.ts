import { commaParts } from '../../core/words.ts';
import { type Danger, dangerSubject, type KnownDanger } from '../../engine/danger.ts';
import { effectiveSetting, type SettingSources, settingValues } from '../rules/effective-setting.ts';
import { clusterWideDefaults } from './shared-settings.ts';

/**
 * The server settings that an agent fetches once, when it starts, with their effective values. The networks, the DNS address and the
 * domain are left out, because fleet refuses to change them. A setting whose value is unknown is absent.
 * Source: the fields of `controlConfig` in pkg/agent/config/config.go of k3s 1.36.
 */
export type FetchedSettings = Readonly<Record<string, string>>;

const clusterWide: readonly string[] = [
  'disable-cloud-controller',
  'disable-kube-proxy',
  'disable-network-policy',
  'egress-selector-mode',
  'embedded-registry',
  'flannel-external-ip',
  'flannel-ipv6-masq',
  'supervisor-metrics',
];

/** Source: pkg/cli/server/server.go of k3s. */
const defaultCipherSuites: string = ['AES_256_GCM_SHA384', 'AES_128_GCM_SHA256', 'CHACHA20_POLY1305']
  .flatMap((cipher) => [`TLS_ECDHE_ECDSA_WITH_${cipher}`, `TLS_ECDHE_RSA_WITH_${cipher}`])
  .join(',');

export function fetchedSettingsOf(server: SettingSources): FetchedSettings {
  const value = (key: string): string | undefined => effectiveSetting(key, server);
  const port = value('https-listen-port') ?? '6443';
  return {
    ...Object.fromEntries(clusterWide.map((key) => [key, value(key) ?? clusterWideDefaults[key] ?? ''])),
    // Before k3s 1.26 the backend could have options: `wireguard-native=Mode=ipv4`.
    'flannel-backend': value('flannel-backend')?.split('=')[0] ?? 'vxlan',
    'https-listen-port': port,
    'supervisor-port': String(Number(value('supervisor-port')) || port),
    'service-node-port-range': value('service-node-port-range') ?? '30000-32767',
    'system-default-registry': value('system-default-registry') ?? '',
    'tls-min-version': apiServerArgument('tls-min-version', server) || 'VersionTLS12',
    // Go ignores the order of cipher suites.
    'tls-cipher-suites': commaParts(apiServerArgument('tls-cipher-suites', server) || defaultCipherSuites)
      .toSorted()
      .join(','),
  };
}

/** Source: `ArgValue` in pkg/util/args.go of k3s. */
function apiServerArgument(name: string, server: SettingSources): string | undefined {
  return settingValues('kube-apiserver-arg', server)
    .map((argument) => argument.replace(/^-+/, ''))
    .find((argument) => argument.startsWith(`${name}=`))
    ?.slice(name.length + 1);
}

/** The settings on which all servers agree. An agent fetches the others from whichever server answers. */
export function agreedSettings([first = {}, ...others]: readonly FetchedSettings[]): FetchedSettings {
  return Object.fromEntries(
    Object.entries(first).filter(([key, value]) => others.every((other) => other[key] === value)),
  );
}

export interface SettingChange {
  readonly setting: string;
  readonly from: string;
  readonly to: string;
}

export function settingChanges(before: FetchedSettings, after: FetchedSettings): readonly SettingChange[] {
  return Object.entries(after).flatMap(([setting, to]) => {
    const from = before[setting];
    return from === undefined || from === to ? [] : { setting, from, to };
  });
}

/** Flannel ignores peers with another backend, and reaches each peer at the address that the peer has registered. */
const cutPodTraffic: readonly string[] = ['flannel-backend', 'flannel-external-ip'];

const cutSubject = 'pod-traffic-cut';

export function podTrafficCuts(changes: readonly SettingChange[]): readonly KnownDanger[] {
  return changes
    .filter(({ setting }) => cutPodTraffic.includes(setting))
    .map(({ setting, to }) => ({
      kind: 'interrupts',
      subject: dangerSubject(cutSubject, setting, to),
      what: `change ${setting} to ${to}: pod traffic between nodes is cut until ${
        to === 'none' ? 'another network plugin runs, and the pods are recreated' : 'every node has restarted'
      }`,
      cluster: true,
    }));
}

export function isPodTrafficCut({ subject }: Danger): boolean {
  return subject?.type === cutSubject;
}

/** Whether the node has no network plugin after the change. */
export function isFlannelRemoval(danger: Danger): boolean {
  return isPodTrafficCut(danger) && danger.subject?.values[1] === 'none';
}
