import { dirname } from 'node:path';
import { isBundledFolder } from '../../ansible/playbook/bundled.ts';
import { FleetError, type Place } from '../../core/errors.ts';
import { escapeRegExp } from '../../core/glob.ts';
import { ifReadable } from '../../core/or-else.ts';
import type { Host } from '../../engine/fleet.ts';
import { SettingValues } from '../../engine/setting-values.ts';
import { positionInValue } from '../inventory/position-in-value.ts';
import { correctTheCause, restoredIn } from '../node/start-fault.ts';
import { binaryPath, configPath, type Role, registriesPath } from '../rules/paths.ts';

/** A variable that caused an error, and the position in its value if the error names a setting. */
interface Cause {
  readonly variable: string;
  readonly where?: Place;
}

/** A variable whose text k3s reads. */
interface Source {
  readonly variable: string;
  readonly text: string;
  /** Whether fleet writes the variable to this file. */
  readonly isIn: (path: string) => boolean;
}

const startCodes: ReadonlySet<string> = new Set(['WAIT_HOPELESS', 'WAIT_TIMED_OUT', 'ROLLED_BACK']);
/** How systemd reports a program that the host cannot execute. */
const brokenBinary = /Exec format error|status=\d+\/(?:ILL|SEGV)/;
const settingCodes = /^(?:K3S_SETTING|SETTING_FIXED|DATASTORE_\w+)$/;
const releaseSteps = /^k3s_(?:release|upgrade_path|upgradable|airgap|stage|images|binary)$/;
const variableByCode: Readonly<Record<string, string>> = {
  TOKEN_DIFFERS: 'token',
  CONTEXT_TAKEN: 'cluster_context',
  CHANNEL_OFFLINE: 'k3s_version',
};

/**
 * The error of a built-in step, with the line of the inventory that caused it, if there is one. fleet's own playbooks are never the place:
 * users cannot correct them.
 * @param command the fleet command of the run
 */
export function withInventoryPlace(
  error: FleetError,
  { host, role, command }: { readonly host: Host; readonly role: Role; readonly command: string },
): FleetError {
  const isStart =
    startCodes.has(error.code) && /^k3s_(?:service|ready|running|rollback)$/.test(error.step ?? '');
  const isRollback = error.code === 'ROLLED_BACK';
  const cause = isStart || isRollback ? causeOfStart(error, host, role) : causeOfRefusal(error, host, role);
  const place = cause && (cause.where ?? host.vars.where(cause.variable));
  // A flag such as --to has no line.
  const where = place?.line === undefined ? undefined : place;
  let { fix } = error;
  if (cause !== undefined && where !== undefined)
    fix = fix?.replace(new RegExp(`^(?:${correctTheCause}|Correct \\w+),`), `Correct ${cause.variable},`);
  // Other commands need their arguments.
  if ((isStart || isRollback) && (command === 'up' || command === 'upgrade'))
    fix = fix?.replace('the same command', `fleet ${command}`);
  const known =
    error.where === undefined || isBundledFolder(dirname(error.where.file)) ? undefined : error.where;
  return new FleetError({ ...error.toFault(), fix, where: where ?? known, cause: error.cause });
}

function causeOfStart({ message }: FleetError, host: Host, role: Role): Cause | undefined {
  const restored = restoredIn(message);
  const hasNewBinary = restored.includes(binaryPath);
  const all = sourcesOf(host, role);
  const changed = all.filter(({ isIn }) => restored.some(isIn));
  // A new version may reject a setting that has not changed.
  const suspects = restored.length === 0 || hasNewBinary ? all : changed;
  const reason = /^k3s (?:exited|keeps logging): (.*)$/m.exec(message)?.[1] ?? '';
  const likely = /^likely: (.*)$/m.exec(message)?.[1] ?? '';
  const named = namedSetting(reason, suspects, host) ?? namedSetting(likely, suspects, host);
  if (named !== undefined) return named;
  // The user's own settings override the variable.
  if (/^the token\b/.test(likely))
    return namedSetting('K3S_TOKEN --token', all, host) ?? { variable: 'token' };
  const registries = suspects.find(({ isIn }) => isIn(registriesPath));
  if (registries !== undefined && /registr(?:y|ies)/i.test(reason)) return registries;
  if (hasNewBinary || brokenBinary.test(reason)) return { variable: 'k3s_version' };
  return changed.length === 1 ? changed[0] : undefined;
}

function causeOfRefusal(
  { code, step, message, where }: FleetError,
  host: Host,
  role: Role,
): Cause | undefined {
  if (where !== undefined) return undefined;
  const variable = variableByCode[code];
  if (variable !== undefined) return { variable };
  if (settingCodes.test(code)) return namedSetting(message, sourcesOf(host, role), host);
  // A download can also fail because of the network.
  const isAboutVersion =
    code === 'DOWNLOAD_FAILED'
      ? /\b404\b/.test(message)
      : /^(?:REFUSED|SUM_MISSING|ETCD_PATH|AGENT_NEWER|NOT_UPGRADABLE)$/.test(code);
  const version = ifReadable(() => new SettingValues(host).text('k3s_version'))?.split('+')[0];
  return isAboutVersion && releaseSteps.test(step ?? '') && version !== undefined && message.includes(version)
    ? { variable: 'k3s_version' }
    : undefined;
}

function sourcesOf(host: Host, role: Role): readonly Source[] {
  const values = new SettingValues(host);
  const source = (
    variable: string,
    read: (name: string) => string | undefined,
    isIn: Source['isIn'],
  ): Source => ({
    variable,
    text: ifReadable(() => read(variable)) ?? '',
    isIn,
  });
  const yaml = (name: string): string | undefined => values.yaml(name);
  return [
    source(`${role}_config_yaml`, yaml, (path) => path === configPath),
    source(
      `extra_${role}_args`,
      (name) => values.args(name),
      (path) => /\.service$|^\/etc\/init\.d\//.test(path),
    ),
    source('registries_config_yaml', yaml, (path) => path === registriesPath),
    source(
      'extra_service_envs',
      (name) => [host.vars.raw(name) ?? []].flat().join(' '),
      (path) => path.endsWith('.env'),
    ),
  ].filter(({ text }) => text.trim() !== '');
}

/** The longest key or value of the user's settings that a message repeats. */
function namedSetting(message: string, sources: readonly Source[], host: Host): Cause | undefined {
  const [best] = sources
    .flatMap((source) =>
      Array.from(source.text.matchAll(/(?<=^|\s)#.*|[\w/][\w./@-]*/g), ({ 0: word, index }) => ({
        source,
        word,
        index,
      })),
    )
    .filter(({ word }) => isNamedIn(message, word))
    .toSorted((one, other) => other.word.length - one.word.length);
  if (best === undefined) return undefined;
  const { variable, text } = best.source;
  return { variable, where: positionInValue(host, variable, text, best.index) };
}

/** Ordinary words and numbers count only if the message quotes them. Addresses are in every message about a connection. */
function isNamedIn(message: string, word: string): boolean {
  if (word.startsWith('#') || word.length < 2) return false;
  if (/^[\d.]+$/.test(word) && /dial tcp|https?:\/\//.test(message)) return false;
  const before = /^(?:[A-Za-z]+|\d+)$/.test(word) ? `(?:["'=]|--)` : '(?:^|[^\\w./-]|--)';
  return new RegExp(`${before}${escapeRegExp(word)}(?![\\w/-]|\\.\\w)`).test(message);
}
