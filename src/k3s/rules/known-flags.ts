import { nearest } from '../../core/nearest.ts';
import { kept } from '../../core/once-per.ts';
import { disabledComponents } from './addons.ts';
import { normalAddresses, normalCidrs } from './cidr.ts';
import { clusterDnsOf } from './cluster-dns.ts';
import { effectiveSetting } from './effective-setting.ts';
import {
  agentOnly,
  agentSettings,
  serverOnly,
  type VersionedSetting,
  versionedSettings,
} from './flag-names.ts';
import type { Role } from './paths.ts';
import { readFlags } from './read-flags.ts';
import { uncheckedValue } from './setting-problem.ts';
import { isNewerThanKnown, maxTypoEdits } from './supported-releases.ts';
import { isBeforeMinor, isSince, type K3sVersion } from './version.ts';

/** A setting that k3s would not accept. */
export interface UnknownSetting {
  readonly name: string;
  /** With dashes if it is a flag. */
  readonly setting: string;
  /** Whether the setting is a flag, and not a config key. */
  readonly isFlag: boolean;
  /** The index of the flag among the arguments. */
  readonly word?: number | undefined;
  readonly because: string;
  readonly fix: string;
  /** False if k3s only warns, as servers do about unknown keys in config.yaml, or if a newer release may have the setting. */
  readonly isFatal: boolean;
  /** False if no release that a channel can resolve to has the setting: it is removed, misspelt, or for the other role. */
  readonly dependsOnRelease: boolean;
}

/**
 * The settings of a node that its k3s release does not have. With an unknown flag k3s does not start; with an unknown key in the
 * config file an agent does not start, and a server ignores the key.
 * @param versionName for messages, if `version` only stands for a minor version
 */
export function unknownSettings(
  role: Role,
  version: K3sVersion,
  config: Readonly<Record<string, unknown>>,
  args: readonly string[],
  versionName = version.text,
): readonly UnknownSetting[] {
  const names = namesOf(role, version);
  const keys = Object.keys(config).map((key) => ({
    name: key.replace(/\+$/, ''),
    isFlag: false,
    word: undefined,
  }));
  const flags = readFlags(args).flags.map(({ name, at }) => ({ name, isFlag: true, word: at }));
  return [...keys, ...flags].flatMap(({ name, isFlag, word }): UnknownSetting[] => {
    if (names.has(name)) return [];
    const setting = isFlag ? `--${name}` : name;
    const written = { name, setting, isFlag, word };
    const stopsK3s = role === 'agent' || isFlag;
    const isNewer = isNewerThanKnown(version);
    const unchecked = { ...written, ...uncheckedValue(`a setting of a k3s ${role}`), dependsOnRelease: true };
    const entry = versionedSettings.find((one) => one.setting === name && appliesTo(one.where, role));
    if (entry !== undefined) {
      const isRemoved = entry.until !== undefined;
      if (isNewer && !isRemoved)
        return [{ ...unchecked, ...uncheckedValue(`a setting of k3s v1.${version.minor}`) }];
      return [{ ...written, ...whyNot(entry, version, versionName), isFatal: isRemoved || stopsK3s }];
    }
    if (role === 'agent' && namesOf('server', version).has(name)) {
      return [
        {
          ...written,
          because: 'is a setting of servers, and agents do not start with it',
          fix: `Move ${setting} to the servers (server_config_yaml, extra_server_args).`,
          isFatal: true,
          dependsOnRelease: false,
        },
      ];
    }
    const near = suggestedSetting(name, names, isNewer ? maxTypoEdits : 3);
    if (isNewer && near === undefined) return [unchecked];
    return [
      {
        ...written,
        because: `is not a setting of a k3s ${role} ${versionName}`,
        fix:
          near === undefined
            ? `Remove ${setting}; see https://docs.k3s.io/cli/${role}.`
            : `Did you mean \`${near}\`?`,
        isFatal: stopsK3s || near !== undefined,
        dependsOnRelease: near === undefined,
      },
    ];
  });
}

/** Whether a release has a setting, for nodes of a role. */
export function isKnownSetting(role: Role, version: K3sVersion, name: string): boolean {
  return namesOf(role, version).has(name);
}

function appliesTo(where: VersionedSetting['where'], role: Role): boolean {
  return where === 'both' || where === role;
}

/** Cached by role and version, because thousands of nodes share them. */
const namesByVersion = new Map<string, ReadonlySet<string>>();

function namesOf(role: Role, version: K3sVersion): ReadonlySet<string> {
  return kept(namesByVersion, `${role} ${version.text}`, () => {
    const versioned = versionedSettings.filter(
      (entry) => appliesTo(entry.where, role) && existsIn(entry, version),
    );
    return new Set([
      ...agentSettings,
      ...(role === 'server' ? serverOnly : agentOnly),
      ...versioned.map(({ setting }) => setting),
    ]);
  });
}

function existsIn({ since, until }: VersionedSetting, version: K3sVersion): boolean {
  if (until !== undefined && !isBeforeMinor(version, until)) return false;
  return since === undefined || isSince(version, since);
}

function whyNot(
  entry: VersionedSetting,
  version: K3sVersion,
  versionName: string,
): Pick<UnknownSetting, 'because' | 'fix' | 'dependsOnRelease'> {
  if (entry.until !== undefined && !isBeforeMinor(version, entry.until)) {
    return {
      because: `was removed in ${entry.until}`,
      fix: entry.correction === undefined ? 'Remove it.' : `Use ${entry.correction} instead.`,
      dependsOnRelease: false,
    };
  }
  return {
    because: `is not in ${versionName} yet; the first releases with it are ${entry.since?.join(', ')}`,
    fix: 'Remove it, or upgrade first.',
    dependsOnRelease: true,
  };
}

/** The known setting that a similar name probably means. */
function suggestedSetting(name: string, names: ReadonlySet<string>, editLimit: number): string | undefined {
  const dashed = name.replaceAll('_', '-').toLowerCase();
  if (names.has(dashed)) return dashed;
  // Stricter than other guesses, because a setting with a likely typo is an error and stops the run.
  const maxEdits = Math.max(1, Math.min(editLimit, Math.floor(name.length / 4)));
  return nearest(
    dashed,
    [...names].filter((known) => known.length > 2),
    maxEdits,
  );
}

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
