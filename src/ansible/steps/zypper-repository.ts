import type { Static } from '@sinclair/typebox';
import { IniError, parseIni } from '../../core/ini.ts';
import { withHiddenParts } from '../../core/secrets/secret.ts';
import { lines, sh } from '../../core/shell.ts';
import { truthOf } from '../../core/truth.ts';
import { decodeText } from '../../core/user-text.ts';
import { listed } from '../../core/words.ts';
import type { Run } from '../../engine/action.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { ask } from '../../engine/fact.ts';
import { change, defineStep, type Plan, type Refuse, refuse, unchanged } from '../../engine/step.ts';
import type { Answer } from '../../ssh/connection.ts';
import { touchesOfPath } from '../facts/file.ts';
import {
  type ZypperRepositories,
  type ZypperRepository,
  zypperRepositories,
} from '../facts/zypper-repositories.ts';
import { argumentsOf, choice, flag, text, whole } from './arguments.ts';
import { zypper } from './package-scripts.ts';
import { option, runToEnd } from './run-action.ts';
import { type SmallFile, smallFile } from './small-file.ts';

const args = argumentsOf([], {
  name: text('The alias of the repository. Not for a .repo file, which has its own.'),
  repo: text("The URL of the repository or of a .repo file. '*' with runrefresh for all repositories."),
  state: choice(['present', 'absent'], 'Whether zypper has the repository. Default present.'),
  description: text('The name that zypper shows.'),
  priority: whole('A lower number outranks a higher one. Default 99.'),
  enabled: flag('Whether zypper uses the repository. Default true.'),
  autorefresh: flag('Whether zypper refreshes its package list by itself. Default true.', {
    aliases: ['refresh'],
  }),
  disable_gpg_check: flag('Accepts packages without a valid signature.'),
  auto_import_keys: flag('Downloads the package list of a new repository, and trusts its signing key.'),
  runrefresh: flag('Downloads the package list in every run.'),
  overwrite_multiple: flag('Replaces both repositories if one has this name and another this URL.'),
});

type Args = Static<typeof args>;

interface Observed {
  readonly zypper: ZypperRepositories | undefined;
  readonly repoFile?: SmallFile;
}

interface Desired extends ZypperRepository {
  readonly importsKeys: boolean;
}

const directory = '/etc/zypp/repos.d';

export const zypperRepositoryStep = defineStep<typeof args, Observed>({
  name: 'zypper_repository',
  summary: 'Adds a repository to zypper, or removes it.',
  args,
  examples: [
    `- zypper_repository:
    name: example
    repo: https://rpm.example.org/leap/$releasever
    auto_import_keys: true`,
  ],
  alters: ['zypper'],
  mayTouch: () => ['package:*'],
  look: ({ repo }, host) => ({
    zypper: ask(zypperRepositories),
    ...(repo?.endsWith('.repo') === true ? { repoFile: ask(smallFile(repo, host)) } : {}),
  }),
  plan({ zypper: observed, repoFile }, args): Plan<Observed> {
    if (observed === undefined)
      return refuse(
        'the host does not have zypper',
        "Limit the task with `when: ansible_os_family == 'Suse'`.",
      );
    if (args.repo === '*' || args.name === '*')
      return args.runrefresh === true
        ? planRefresh(refreshAction(undefined, args.auto_import_keys === true), { runrefresh: true })
        : refuse("'*' is valid only with runrefresh", 'Set runrefresh: true, or name one repository.');
    const desired = argumentError(args) ?? desiredOf(args, repoFile);
    if ('verdict' in desired) return desired;
    const { importsKeys, ...settings } = desired;
    const { state = 'present' } = args;
    const { url = null, alias = null, name = null } = settings;
    const result = { state, repodata: { ...settings, url, alias, name, priority: args.priority ?? null } };
    const isSame = (old: ZypperRepository, key: keyof ZypperRepository): boolean =>
      key === 'url'
        ? desired.url !== undefined &&
          comparableUrl(old.url, observed) === comparableUrl(desired.url, observed)
        : old[key] === desired[key];
    const old = observed.repositories.filter((one) => isSame(one, 'alias') || isSame(one, 'url'));
    if (old.length > 1 && args.overwrite_multiple !== true)
      return refuse(
        `the name and the URL match several repositories: ${listed(old.map((one) => String(one.alias)))}`,
        'Set overwrite_multiple: true to replace them.',
      );
    const others = observed.repositories.filter((one) => !old.includes(one));
    const more = (repositories: readonly ZypperRepository[]) => ({
      after: { zypper: { ...observed, repositories } },
      touches: [...touchesOfPath(directory, 'below'), 'package:*'],
      // zypper rewrites some URLs in ways that `comparableUrl` does not know. That must not fail the task.
      imperative: true as const,
      result: (answers: readonly (Answer | undefined)[]) => ({ ...result, changed: answers[0]?.code === 0 }),
    });
    const aliases = old.map((one) => String(one.alias));
    if (state === 'absent') {
      if (old.length === 0) return unchanged('the repository is absent', result);
      const removal = runToEnd(
        `remove the repository ${listed(aliases)}`,
        zypper(['removerepo', ...aliases]),
        dangerSubject('repository-removal', ...aliases),
      );
      return change('the repository is present', [removal], more(others));
    }
    const refresh = refreshAction(desired.alias, importsKeys);
    const keys = Object.keys(settings) as readonly (keyof ZypperRepository)[];
    const differing = keys.filter(
      (key) => desired[key] !== undefined && !old.every((one) => isSame(one, key)),
    );
    if (old.length === 1 && differing.length === 0)
      return args.runrefresh === true
        ? planRefresh(refresh, result)
        : unchanged('the repository is present', result);
    return change(
      old.length === 0 ? 'the repository is absent' : `the repository differs in ${listed(differing)}`,
      [
        addAction(args.repo ?? '', desired, aliases),
        ...(importsKeys || args.runrefresh === true ? [refresh] : []),
      ],
      more([...others, settings]),
    );
  },
});

function argumentError({ name, repo, state }: Args): Refuse | undefined {
  if (repo === undefined && (state !== 'absent' || name === undefined))
    return refuse('repo is missing', 'Add the URL of the repository.');
  if (repo?.endsWith('.repo') === true)
    return name === undefined ? undefined : refuse('a .repo file takes no name', 'Remove name.');
  return name === undefined && state !== 'absent' ? refuse('name is missing', 'Add an alias.') : undefined;
}

/** The arguments of the task outrank the settings of a .repo file. */
function desiredOf(args: Args, repoFile: SmallFile | undefined): Desired | Refuse {
  const file = repoFile === undefined ? {} : readRepoFile(repoFile, String(withHiddenParts(args.repo ?? '')));
  if ('verdict' in file) return file;
  const digit = (given: boolean | undefined, fromFile = '1'): string =>
    given === undefined ? fromFile : String(Number(given));
  return {
    alias: file.alias ?? args.name,
    url: file.url ?? args.repo,
    name: args.description ?? file.name,
    priority: args.priority ? String(args.priority) : undefined,
    enabled: digit(args.enabled, file.enabled),
    autorefresh: digit(args.autorefresh, file.autorefresh),
    gpgcheck: digit(
      args.disable_gpg_check === undefined ? undefined : !args.disable_gpg_check,
      file.gpgcheck,
    ),
    importsKeys: args.auto_import_keys === true || file.importsKeys === true,
  };
}

function readRepoFile(file: SmallFile, location: string): Partial<Desired> | Refuse {
  if ('verdict' in file) return file;
  const fix = 'Give a file with one repository, or the name and the URL of the repository.';
  try {
    const [first, ...others] = parseIni(decodeText(file));
    const [alias, values] = first ?? [];
    const value = (key: string): string | undefined => values?.get(key)?.text;
    const digit = (key: string): string | undefined =>
      values?.has(key) === true ? String(Number(truthOf(value(key)) === true)) : undefined;
    if (others.length > 0 || value('baseurl') === undefined)
      return refuse(`${location} does not have exactly one repository with a baseurl`, fix);
    return {
      ...{ alias, url: value('baseurl'), name: value('name'), importsKeys: value('gpgkey') !== undefined },
      ...{ enabled: digit('enabled'), autorefresh: digit('autorefresh'), gpgcheck: digit('gpgcheck') },
    };
  } catch (error) {
    if (!(error instanceof IniError)) throw error;
    return refuse(`${location}, line ${error.line}: ${error.message}`, fix);
  }
}

/** zypper prints a URL with its variables expanded, without the password, and a local one as `dir:/path`. */
function comparableUrl(url: string | undefined, { releasever, basearch }: ZypperRepositories): string {
  return (url ?? '')
    .replace(/\$\{?releasever\b\}?/g, releasever)
    .replace(/\$\{?(?:base)?arch\b\}?/g, basearch)
    .replace(/(:\/\/[^:/@]*):[^/]*@/, '$1@')
    .replace(/^(?:dir|file):\/+/, '/')
    .replace(/\/+$/, '');
}

/** The old repositories come back if the new one is not valid. */
function addAction(repo: string, desired: Desired, replaced: readonly string[]): Run {
  const alias = String(desired.alias);
  const settings = [
    ...option('--name', desired.name),
    ...option('--priority', desired.priority),
    desired.enabled === '1' ? '--enable' : '--disable',
    desired.gpgcheck === '1' ? '--gpgcheck' : '--no-gpgcheck',
    desired.autorefresh === '1' ? '--refresh' : '--no-refresh',
  ];
  const add = zypper(['addrepo', '--check', ...settings, repo, ...(repo.endsWith('.repo') ? [] : [alias])]);
  if (replaced.length === 0)
    return runToEnd(`add the repository ${alias}`, add, dangerSubject('new-repository', alias));
  const script = lines(
    sh`saved=$(mktemp -d) && trap 'rm -rf "$saved"' EXIT && cp -p ${directory}/* "$saved" || exit`,
    sh`(\n${zypper(['removerepo', ...replaced])}\n${add}\n) || { cp -p "$saved"/* ${directory}; exit 1; }`,
  );
  return runToEnd(
    `replace the repository ${listed(replaced)} with ${alias}`,
    script,
    dangerSubject('repository-replacement', alias, ...replaced),
  );
}

function refreshAction(alias: string | undefined, importsKeys: boolean): Run {
  const words = [
    ...(importsKeys ? ['--gpg-auto-import-keys'] : []),
    'refresh',
    '--force',
    ...option('-r', alias),
  ];
  return runToEnd('download the package lists', zypper(words), dangerSubject('package-lists'));
}

/** As in Ansible, new package lists are not a change. */
function planRefresh(refresh: Run, result: Readonly<Record<string, unknown>>): Plan<Observed> {
  return change('runrefresh requests a refresh of the package lists', [refresh], {
    imperative: true,
    changesNothing: true,
    after: {},
    result: () => result,
  });
}
