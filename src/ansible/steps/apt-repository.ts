import { type Static, Type } from '@sinclair/typebox';
import { withHiddenParts } from '../../core/secrets/secret.ts';
import { lines, sh } from '../../core/shell.ts';
import { bytesOf, decodeUtf8 } from '../../core/user-text.ts';
import type { Run } from '../../engine/action.ts';
import { ask } from '../../engine/fact.ts';
import { defineStep, type Plan, refuse, unchanged } from '../../engine/step.ts';
import {
  type AptFile,
  type AptVariant,
  aptSourceFiles,
  aptVariant,
  sourcesDirectory,
} from '../facts/apt-files.ts';
import { type Identity, identity } from '../facts/identity.ts';
import {
  type AptFileEdit,
  aptObstacle,
  editAction,
  filesAfter,
  touchesOfEdits,
  undoScript,
} from './apt-file-edit.ts';
import {
  anything,
  argumentsOf,
  choice,
  flag,
  ignored,
  mode,
  notSupported,
  text,
  whole,
} from './arguments.ts';
import { ChangeParts } from './change-parts.ts';
import { joinLines, splitLines } from './edited-file.ts';
import { defaultMode, resolveMode } from './file-attributes.ts';
import { refreshLists } from './package-scripts.ts';

const args = argumentsOf(
  ['repo'],
  {
    repo: Type.Unsafe<string>({
      type: 'string',
      pattern: '^\\s*deb(-src)?\\s+\\S+\\s+\\S',
      description:
        'A line of sources.list: `deb [options] URL SUITE COMPONENT…`. Instead of `ppa:OWNER/NAME`, add the key of the PPA with apt_key and write `deb https://ppa.launchpadcontent.net/OWNER/NAME/ubuntu {{ ansible_distribution_release }} main`.',
    }),
    state: choice(['present', 'absent'], 'Whether apt has the source. Default present.'),
    filename: text(
      `The file in ${sourcesDirectory} that gets a new source, without \`.list\`. Default: made from the URL.`,
    ),
    mode: mode('Permission bits of the file that gets a new source.'),
    update_cache: flag(
      'Downloads the package lists after a change, and undoes the change if that fails. Default true.',
      { aliases: ['update-cache'] },
    ),
    update_cache_retries: whole('How often the download is tried. Default 5.', { minimum: 1 }),
    update_cache_retry_max_delay: whole('The longest pause between two attempts, in seconds. Default 12.', {
      minimum: 0,
    }),
    codename: ignored(anything('Ignored: it applies only to `ppa:`.')),
    validate_certs: ignored(anything('Ignored: it applies only to `ppa:`.')),
    install_python_apt: ignored(anything('Ignored: fleet needs no Python.')),
  },
  notSupported(['ppa:'], 'use `apt_key` and the `deb` line of the PPA'),
);

type Args = Static<typeof args>;

interface Observed {
  readonly apt: AptVariant;
  readonly files: readonly AptFile[];
  readonly me: Identity;
}

export const aptRepositoryStep = defineStep<typeof args, Observed>({
  name: 'apt_repository',
  summary: 'Adds a source to apt, or removes it.',
  args,
  examples: [
    `- apt_repository:
    repo: deb [signed-by=/etc/apt/keyrings/example.asc] https://apt.example.org/debian stable main
    filename: example`,
  ],
  alters: ['files'],
  mayTouch: () => ['package:*'],
  look: () => ({ apt: ask(aptVariant), files: ask(aptSourceFiles), me: ask(identity) }),
  plan({ apt, files, me }, args): Plan<Observed> {
    const obstacle = aptObstacle(apt, files);
    if (obstacle !== undefined) return obstacle;
    if (args.filename?.includes('/') === true && !args.filename.startsWith(`${sourcesDirectory}/`))
      return refuse(
        `filename ${args.filename} is not in ${sourcesDirectory}`,
        'Give a name without a slash.',
      );
    const { repo, state = 'present' } = args;
    const { source } = parseLine(repo);
    const edits = state === 'present' ? additions(files, source, args, me) : removals(files, source);
    const result = {
      repo,
      state,
      sources_added: edits.filter(({ old }) => old === undefined).map(({ path }) => path),
      sources_removed: edits.filter(({ bytes }) => bytes.length === 0).map(({ path }) => path),
    };
    const shown = String(withHiddenParts(source));
    const parts = new ChangeParts<Observed>();
    for (const edit of edits) {
      const [before, after] = state === 'present' ? [undefined, shown] : [shown, undefined];
      parts.add(`${edit.path} ${state === 'present' ? 'lacks' : 'has'} the source`, editAction(edit, me));
      parts.diff.push({ subject: edit.path, before, after });
    }
    if (edits.length > 0 && args.update_cache !== false) parts.actions.push(refreshOrUndo(edits, args));
    return parts.plan(unchanged(`the source is ${state}`, result), {
      after: { files: filesAfter(files, edits, me) },
      touches: [...touchesOfEdits(edits), 'package:*'],
      result: () => result,
    });
  },
});

/** Reads `[#] SOURCE [# COMMENT]`. Sources are compared word by word. */
function parseLine(line: string): { readonly isEnabled: boolean; readonly source: string } {
  const [, hash, source = ''] = /^\s*(#?)([^#]*)/.exec(line) ?? [];
  return { isEnabled: hash === '', source: source.trim().split(/\s+/).join(' ') };
}

function editOf(file: AptFile, edit: (lines: readonly string[]) => readonly string[]): AptFileEdit {
  const { lines, ending } = splitLines(decodeUtf8(file.bytes ?? Buffer.alloc(0)));
  return { path: file.path, old: file, bytes: bytesOf(joinLines(edit(lines), ending)), mode: file.stat.mode };
}

function filesWith(files: readonly AptFile[], matches: (line: string) => boolean): readonly AptFile[] {
  return files.filter(({ bytes }) => bytes !== undefined && decodeUtf8(bytes).split('\n').some(matches));
}

function isLineOf(source: string, isEnabled: boolean): (line: string) => boolean {
  return (line) => {
    const parsed = parseLine(line);
    return parsed.source === source && parsed.isEnabled === isEnabled;
  };
}

function removals(files: readonly AptFile[], source: string): readonly AptFileEdit[] {
  const isActive = isLineOf(source, true);
  return filesWith(files, isActive).map((file) =>
    editOf(file, (all) => all.filter((line) => !isActive(line))),
  );
}

/** As in Ansible, lines that have the source as a comment are enabled instead. */
function additions(
  files: readonly AptFile[],
  source: string,
  args: Args,
  me: Identity,
): readonly AptFileEdit[] {
  const isDisabled = isLineOf(source, false);
  const enabled = filesWith(files, isDisabled).map((file) =>
    editOf(file, (all) => all.map((line) => (isDisabled(line) ? line.replace(/^\s*#\s*/, '') : line))),
  );
  if (enabled.length > 0 || filesWith(files, isLineOf(source, true)).length > 0) return enabled;
  const name = args.filename ?? nameFromUrl(source);
  const path = `${name.includes('/') ? name : `${sourcesDirectory}/${name}`}.list`;
  const old = files.find((file) => file.path === path);
  const edit =
    old === undefined
      ? { path, old, bytes: bytesOf(`${source}\n`), mode: defaultMode(me) }
      : editOf(old, (all) => [...all, source]);
  return [
    args.mode === undefined ? edit : { ...edit, mode: resolveMode(args.mode, edit.mode, false, me.umask) },
  ];
}

/** `deb [arch=amd64] https://user:secret@example.org/debian stable main` gives `example_org_debian`. */
function nameFromUrl(source: string): string {
  const [, url = ''] = source.replace(/\[[^\]]+\]|\w+:\/\//g, '').split(/\s+/);
  return (url.slice(url.lastIndexOf('@') + 1).match(/[a-z\d]+/gi) ?? []).join('_');
}

/** A source that cannot be downloaded would make every later refresh fail. */
function refreshOrUndo(edits: readonly AptFileEdit[], args: Args): Run {
  const { update_cache_retries: attempts = 5, update_cache_retry_max_delay: longestPauseS = 12 } = args;
  const refresh = refreshLists('apt', { needsAllLists: true });
  const script = sh`attempt=1; pause=1
until output=$( (
${refresh.script}
) 2>&1 ); do
  if [ "$attempt" -ge ${attempts} ]; then
    outcome='were restored'
${lines(...edits.map((edit) => sh`${undoScript(edit)} || outcome='could not be restored'`))}
    printf '%s\\nThe sources %s.\\n' "$output" "$outcome" >&2; exit 1
  fi
  [ "$pause" -le ${longestPauseS} ] || pause=${longestPauseS}
  sleep "$pause"; attempt=$((attempt + 1)); pause=$((pause * 2))
done`;
  // It removes only a file that the step has just created.
  return { ...refresh, script, danger: 'none' };
}
