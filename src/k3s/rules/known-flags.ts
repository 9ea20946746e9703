import { nearest } from '../../core/nearest.ts';
import { kept } from '../../core/once-per.ts';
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
