import { sh } from '../../core/shell.ts';
import { listed } from '../../core/words.ts';
import { ask, type Fact } from '../../engine/fact.ts';
import { defineStep, type Plan, refuse, unchanged } from '../../engine/step.ts';
import { linesOf } from '../facts/answer-lines.ts';
import { argumentsOf, choice, list } from './arguments.ts';
import { ChangeParts } from './change-parts.ts';
import { editFile, joinLines, splitLines } from './edited-file.ts';
import { type FileTarget, fileTargetQueries } from './file-write.ts';
import { runToEnd } from './run-action.ts';

const args = argumentsOf(['name'], {
  name: list('Locales, such as en_US.UTF-8.'),
  state: choice(['present', 'absent'], 'Whether the locales are generated. Default present.'),
});

const localeGen = '/etc/locale.gen';

interface Locales {
  /** As `comparable` gives them. */
  readonly generated: readonly string[];
  /** Lines for /etc/locale.gen: `en_US.UTF-8 UTF-8`. */
  readonly supported: readonly string[];
}

interface Observed extends FileTarget {
  readonly locales: Locales;
}

/** Source: `locale -a`, and glibc's list of supported locales. */
const locales: Fact<Locales> = {
  key: 'package:locales',
  sh: sh`{ locale -a | sed 's/^/generated /'
cat /usr/share/i18n/SUPPORTED /usr/local/share/i18n/SUPPORTED | sed 's/^/supported /'; } 2>/dev/null`,
  parse: ({ stdout }) => ({
    generated: linesOf(stdout, 'generated').map(comparable),
    supported: linesOf(stdout, 'supported'),
  }),
};

/** glibc lists `en_US.UTF-8` as `en_US.utf8`. */
function comparable(locale: string): string {
  return locale.replace(/\.[^@]*/, (charset) => charset.replace(/[-_]/g, '').toLowerCase());
}

export const localeGenStep = defineStep<typeof args, Observed>({
  name: 'locale_gen',
  summary: 'Generates or removes locales with /etc/locale.gen and locale-gen.',
  args,
  examples: ['- locale_gen: name=en_US.UTF-8'],
  look: () => ({ ...fileTargetQueries(localeGen), locales: ask(locales) }),
  plan(observed, { name, state = 'present' }): Plan<Observed> {
    if (observed.file.followed === undefined)
      return refuse(`${localeGen} does not exist`, 'Install the package locales first.');
    const { generated, supported } = observed.locales;
    const isGenerated = (locale: string): boolean => generated.includes(comparable(locale));
    const entryOf = (locale: string): string | undefined =>
      supported.find((line) => localeIn(line) === locale);
    const unknown = name.filter((locale) => !isGenerated(locale) && entryOf(locale) === undefined);
    if (unknown.length > 0)
      return refuse(
        `the host does not support ${listed(unknown)}`,
        'Use a name from /usr/share/i18n/SUPPORTED.',
      );
    const isPresent = state === 'present';
    // glibc has C and POSIX built in.
    const differing = name.filter(
      (locale) => isGenerated(locale) !== isPresent && !/^(?:C|POSIX)\b/.test(locale),
    );
    const result = { name, mechanism: 'glibc', ubuntu_mode: false };
    const idle = unchanged(`${listed(name)}: ${state}`, result);
    if (differing.length === 0) return idle;
    const entries = name.flatMap((locale) => entryOf(locale) ?? []);
    const parts = new ChangeParts<Observed>();
    parts.join(
      editFile(observed, { path: localeGen }, false, (text) => withEntries(text, entries, isPresent)),
    );
    parts.add(
      `${isPresent ? 'not generated' : 'generated'}: ${listed(differing)}`,
      runToEnd('run locale-gen', sh`locale-gen`),
    );
    const others = generated.filter((locale) => !differing.map(comparable).includes(locale));
    const after = { supported, generated: isPresent ? [...others, ...differing.map(comparable)] : others };
    return parts.plan(idle, { after: { ...parts.after, locales: after }, result: () => result });
  },
});

/** The locale of a line, also if the line is a comment. Arch's file has examples that are indented after the `#`. */
function localeIn(line: string): string | undefined {
  return /^#? ?(\S+) +\S+\s*$/.exec(line)?.[1];
}

function withEntries(text: string, entries: readonly string[], isEnabled: boolean): string {
  const { lines, ending } = splitLines(text);
  const names = entries.map(localeIn);
  const edited = lines.map((line) =>
    names.includes(localeIn(line)) ? line.replace(/^#? ?/, isEnabled ? '' : '# ') : line,
  );
  const missing = entries.filter((entry) => !lines.some((line) => localeIn(line) === localeIn(entry)));
  return joinLines([...edited, ...(isEnabled ? missing : [])], ending);
}
