import { dirname } from 'node:path';
import { isBundledFolder } from '../../ansible/playbook/bundled.ts';
import { type ErrorCode, subjectOf, wordedFor } from '../../core/declare-error.ts';
import { FleetError, type Place, type Problem } from '../../core/errors.ts';
import { escapeRegExp } from '../../core/glob.ts';
import { ifReadable } from '../../core/or-else.ts';
import type { Host } from '../../engine/fleet.ts';
import { SettingValues } from '../../engine/hosts/setting-values.ts';
import type { AnyStep } from '../../engine/step.ts';
import { noSpace } from '../disk/error-codes.ts';
import { positionInValue } from '../inventory/position-in-value.ts';
import { settingOf } from '../inventory/variables.ts';
import { rolledBack, startFailed } from '../node/error-codes.ts';
import { causeOf } from '../rules/log-causes.ts';
import { binaryPath, configPath, type Role, registriesPath, startupFilesFolder } from '../rules/paths.ts';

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

const startCodes: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'WAIT_HOPELESS',
  'WAIT_TIMED_OUT',
  'ROLLED_BACK',
]);
/** How systemd reports a program that the host cannot execute. */
const brokenBinary = /Exec format error|status=\d+\/(?:ILL|SEGV)/;
const variableByCode: Readonly<Partial<Record<ErrorCode, string>>> = {
  TOKEN_DIFFERS: 'token',
  CONTEXT_TAKEN: 'cluster_context',
  CHANNEL_OFFLINE: 'k3s_version',
};

/** The words of a setting: keys, flags without their dashes, and values. */
const settingWord = /[\w/][\w./@-]*/g;
const commentOrWord = new RegExp(`(?<=^|\\s)#.*|${settingWord.source}`, 'g');

/**
 * The error of a built-in step, with the line of the inventory that caused it, if there is one. fleet's own playbooks are never the place:
 * users cannot correct them.
 * @param step the step that the error names
 * @param command the fleet command of the run
 */
export function withInventoryPlace(
  error: FleetError,
  {
    host,
    role,
    step,
    command,
  }: {
    readonly host: Host;
    readonly role: Role;
    readonly step: AnyStep | undefined;
    readonly command: string;
  },
): FleetError {
  const errorsFrom = step?.k3s?.report?.errorsFrom;
  const isStart = startCodes.has(error.code) && errorsFrom === 'start';
  const isRollback = error.code === 'ROLLED_BACK';
  const cause =
    isStart || isRollback
      ? causeOfStart(error, host, role)
      : causeOfRefusal(error, host, role, errorsFrom === 'version');
  const place = cause && (cause.where ?? host.vars.where(cause.variable));
  // A flag such as --to has no line.
  const where = place?.line === undefined && place?.path === undefined ? undefined : place;
  // Without a line, these two may not be set by the user at all.
  const isSet = where !== undefined || !['k3s_version', 'token'].includes(cause?.variable ?? '');
  const worded = wordedFor(error.toFault(), {
    ...(cause !== undefined && isSet && { variable: cause.variable }),
    // Other commands need their arguments.
    ...((isStart || isRollback) &&
      (command === 'up' || command === 'upgrade') && { command: `fleet ${command}` }),
  });
  const known =
    error.where === undefined || isBundledFolder(dirname(error.where.file)) ? undefined : error.where;
  return new FleetError({ ...worded, where: where ?? known, cause: error.cause });
}

function causeOfStart(error: FleetError, host: Host, role: Role): Cause | undefined {
  const { failure = error, restored = [] } = rolledBack.detailsOf(error) ?? {};
  const hasNewBinary = restored.includes(binaryPath);
  const all = sourcesOf(host, role);
  const changed = all.filter(({ isIn }) => restored.some(isIn));
  // A new version may reject a setting that has not changed.
  const suspects = restored.length === 0 || hasNewBinary ? all : changed;
  const start = startFailed.detailsOf(failure)?.failure;
  // If the start after a rollback has timed out, the start before it has the reason.
  const reason = (start ?? startFailed.detailsOf((error.cause ?? {}) as Problem)?.failure)?.logged ?? '';
  if (noSpace.detailsOf(failure) !== undefined || causeOf(reason)?.isOfDisk) return undefined;
  const logged = longestWord(suspects, host, (word) => isNamedIn(reason, word));
  if (logged !== undefined) return logged;
  const blamed = start?.cause?.setting;
  // The user's own settings override the variable.
  if (blamed === 'token') return placeOfSettings(['K3S_TOKEN', 'token'], all, host) ?? { variable: 'token' };
  const likely = blamed && placeOfSettings([blamed], suspects, host);
  if (likely) return likely;
  const registries = suspects.find(({ isIn }) => isIn(registriesPath));
  if (registries !== undefined && /registr(?:y|ies)/i.test(reason)) return registries;
  if (hasNewBinary || brokenBinary.test(reason)) return { variable: 'k3s_version' };
  return changed.length === 1 ? changed[0] : undefined;
}

function causeOfRefusal(error: FleetError, host: Host, role: Role, usesVersion: boolean): Cause | undefined {
  if (error.where !== undefined) return undefined;
  const variable = variableByCode[error.code];
  if (variable !== undefined) return { variable };
  const { settings, version, url } = subjectOf(error) ?? {};
  if (settings !== undefined) return placeOfSettings(settings, sourcesOf(host, role), host);
  // It may be a minor version, and a URL has `%2B` for the plus sign.
  const written = ifReadable(() => settingOf(host, 'k3s_version'))?.split('+')[0];
  return usesVersion && written !== undefined && (version ?? url)?.includes(written)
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
      'k3s_files',
      () =>
        settingOf(host, 'k3s_files')
          .map(({ path }) => path)
          .join(' '),
      (path) => path.startsWith(`${startupFilesFolder}/`),
    ),
    source(
      'extra_service_envs',
      (name) => [host.vars.raw(name) ?? []].flat().join(' '),
      (path) => path.endsWith('.env'),
    ),
  ].filter(({ text }) => text.trim() !== '');
}

function placeOfSettings(
  settings: readonly string[],
  sources: readonly Source[],
  host: Host,
): Cause | undefined {
  const words = new Set(settings.flatMap((setting) => setting.match(settingWord) ?? []));
  return longestWord(sources, host, (word) => words.has(word));
}

/** The longest key or value of the user's settings that matches. Comments are skipped. */
function longestWord(
  sources: readonly Source[],
  host: Host,
  matches: (word: string) => boolean,
): Cause | undefined {
  const [best] = sources
    .flatMap((source) =>
      Array.from(source.text.matchAll(commentOrWord), ({ 0: word, index }) => ({
        source,
        word,
        index,
      })),
    )
    .filter(({ word }) => matches(word))
    .toSorted((one, other) => other.word.length - one.word.length);
  if (best === undefined) return undefined;
  const { variable, text } = best.source;
  return { variable, where: positionInValue(host, variable, text, best.index) };
}

/** For a message of k3s. Ordinary words and numbers count only if it quotes them. Addresses are in every message about a connection. */
function isNamedIn(message: string, word: string): boolean {
  if (word.startsWith('#') || word.length < 2) return false;
  if (/^[\d.]+$/.test(word) && /dial tcp|https?:\/\//.test(message)) return false;
  const before = /^(?:[A-Za-z]+|\d+)$/.test(word) ? `(?:["'=]|--)` : '(?:^|[^\\w./-]|--)';
  return new RegExp(`${before}${escapeRegExp(word)}(?![\\w/-]|\\.\\w)`).test(message);
}
