import { posix } from 'node:path';
import { type Static, Type } from '@sinclair/typebox';
import { withHiddenParts } from '../../core/secrets/secret.ts';
import { lines, type ShellScript, sh } from '../../core/shell.ts';
import { splitWords } from '../../core/words.ts';
import type { Run } from '../../engine/action.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { ask, type Fact } from '../../engine/fact.ts';
import {
  change,
  defineStep,
  type HostView,
  type Plan,
  type Refuse,
  refuse,
  unchanged,
} from '../../engine/step.ts';
import type { Answer } from '../../ssh/connection.ts';
import { type FileState, fileAt, touchesOfPath } from '../facts/file.ts';
import { type Identity, identity } from '../facts/identity.ts';
import { argumentsOf, choice, flag, linkTarget, list, path, text } from './arguments.ts';
import { outputResult } from './command-outcome.ts';
import { longRun } from './download.ts';
import { canonicalProject, isSatisfied, joinedRequirements, parseRequirement } from './pip-requirements.ts';

const args = argumentsOf([], {
  name: list('Packages, with or without versions (`kubernetes>=24`), or their URLs or paths.'),
  version: text('The version of the one package in name.'),
  requirements: text('A requirements file on the host, instead of name.'),
  state: choice(
    ['present', 'absent', 'latest', 'forcereinstall'],
    'Installed (the default), removed, the latest version, or installed again in every run.',
  ),
  executable: linkTarget(
    'The name or path of pip. Default: the module pip of ansible_python_interpreter or python3, else pip3.',
  ),
  virtualenv: linkTarget(
    'A virtual environment, which is created if it is missing. Relative to chdir or /tmp.',
  ),
  virtualenv_command: linkTarget(
    'The command that creates it, such as `python3 -m venv`. Default virtualenv.',
  ),
  virtualenv_python: text('The Python of a new virtual environment. Not for `python3 -m venv`.'),
  virtualenv_site_packages: flag('Lets a new virtual environment use the packages of the system.'),
  extra_args: text('Extra arguments for pip.'),
  editable: flag('Passes -e to pip.'),
  chdir: path('The working directory of pip. Default /.'),
  umask: Type.Unsafe<string>({
    type: 'string',
    pattern: '^[0-7]{1,4}$',
    description: "The umask of pip, in octal digits and quotes: '0022'.",
  }),
  break_system_packages: flag('Lets pip change a Python that the distribution manages.'),
});

type Args = Static<typeof args>;

interface Observed {
  /** Versions by canonical name. */
  readonly installed: ReadonlyMap<string, string>;
  readonly me: Identity;
  readonly activateScript?: FileState;
}

const subcommands = {
  present: ['install'],
  absent: ['uninstall', '-y'],
  latest: ['install', '-U'],
  forcereinstall: ['install', '-U', '--force-reinstall'],
} as const;

/** As in Ansible, pip runs every time, because only pip knows the dependencies. The list of packages serves check mode. */
export const pipStep = defineStep<typeof args, Observed>({
  name: 'pip',
  summary: 'Installs, upgrades or removes Python packages with the pip of the host.',
  args,
  examples: [
    '- pip: name=kubernetes break_system_packages=true',
    `- pip:
    name: [kubernetes>=24, jsonpatch]
    virtualenv: /opt/tools
    virtualenv_command: python3 -m venv`,
  ],
  look(args, host) {
    const virtualenv = virtualenvOf(args);
    return {
      installed: ask(pythonPackages(args, host)),
      me: { ...ask(identity), isContext: true },
      ...(virtualenv === undefined ? {} : { activateScript: ask(fileAt(`${virtualenv}/bin/activate`)) }),
    };
  },
  plan({ installed, me, activateScript }, args, host): Plan<Observed> {
    const packages = argumentError(args) ?? packagesOf(args);
    if ('verdict' in packages) return packages;
    const { state = 'present', requirements } = args;
    const virtualenv = virtualenvOf(args);
    const createsVirtualenv = virtualenv !== undefined && activateScript?.followed === undefined;
    const creation = createsVirtualenv ? [creationAction(virtualenv, args, host, me)] : [];
    const extraArgs = splitWords(args.extra_args ?? '', 'python') ?? [];
    const targets = requirements === undefined ? packages : ['-r', requirements];
    const editable = args.editable === true && !extraArgs.includes('-e') ? ['-e'] : [];
    const words = [...subcommands[state], ...extraArgs, ...editable, ...targets];
    const shown = String(withHiddenParts([subcommands[state][0], ...targets].join(' ')));
    const pip =
      targets.length === 0
        ? []
        : [longRun(me, `pip ${shown}`, pipScript(args, host, words), dangerSubject('pip-command', shown))];
    const [first, ...rest] = [...creation, ...pip];
    if (first === undefined) return unchanged('no package is specified');
    const reason = createsVirtualenv
      ? `${virtualenv} does not exist`
      : changeReason(packages, installed, args);
    return change(reason ?? `the packages are ${state}`, [first, ...rest], {
      imperative: true,
      changesNothing: reason === undefined ? true : undefined,
      after: {},
      touches: reason === undefined ? [] : ['pip:*', ...touchesOfPath(virtualenv ?? '/usr/local', 'below')],
      result: (answers) => resultOf(answers, words, args, createsVirtualenv),
    });
  },
});

function virtualenvOf({ virtualenv, chdir = '/tmp' }: Args): string | undefined {
  return virtualenv === undefined || virtualenv.startsWith('/') ? virtualenv : posix.join(chdir, virtualenv);
}

function usesVenvModule({ virtualenv_command = '' }: Args): boolean {
  return /^pyvenv\b|\s-m\s*venv\b/.test(virtualenv_command);
}

function argumentError(args: Args): Refuse | undefined {
  if ((args.name === undefined) === (args.requirements === undefined))
    return refuse('either name or requirements is needed', 'Give exactly one of them.');
  if (args.executable !== undefined && args.virtualenv !== undefined)
    return refuse('executable and virtualenv are mutually exclusive', 'Keep one of them.');
  if (args.state === 'latest' && args.version !== undefined)
    return refuse('version and state: latest are mutually exclusive', 'Keep one of them.');
  if (args.virtualenv_python !== undefined && usesVenvModule(args))
    return refuse('venv takes no virtualenv_python', 'Name the Python in virtualenv_command.');
  const unclosed = (['extra_args', 'virtualenv_command'] as const).find(
    (name) => splitWords(args[name] ?? '', 'python') === undefined,
  );
  return unclosed === undefined ? undefined : refuse(`a quote is not closed in ${unclosed}`, 'Close it.');
}

function packagesOf({ name = [], version = '' }: Args): readonly string[] | Refuse {
  const packages = joinedRequirements(name);
  const [only] = packages;
  if (version === '' || only === undefined) return packages;
  const parsed = parseRequirement(only);
  if (packages.length > 1 || (parsed?.specifiers.length ?? 0) > 0)
    return refuse('version needs one name without a version', 'Write the versions in name: NAME==VERSION.');
  // As in Ansible, a path or URL is installed in its own version.
  return [parsed === undefined ? only : `${only}${/^\s*\d/.test(version) ? '==' : ''}${version.trim()}`];
}

/** `undefined` if pip is expected to change nothing. */
function changeReason(
  packages: readonly string[],
  installed: ReadonlyMap<string, string>,
  { state = 'present', requirements, extra_args = '' }: Args,
): string | undefined {
  const isForced = /(?:^|\s)(?:-[UI]|--upgrade|--force-reinstall|--ignore-installed)(?:\s|$)/.test(
    extra_args,
  );
  if (requirements !== undefined || isForced || (state !== 'present' && state !== 'absent'))
    return 'pip decides what changes';
  const differing = packages.filter((one) => isSatisfied(one, installed) === (state === 'absent'));
  if (differing.length === 0) return undefined;
  return `${state === 'absent' ? 'installed' : 'not installed'}: ${withHiddenParts(differing.join(', '))}`;
}

/** Sets `$python`. */
function pythonScript({ vars }: HostView): ShellScript {
  const chosen = vars.has('ansible_python_interpreter')
    ? String(vars.get('ansible_python_interpreter'))
    : 'auto';
  if (!chosen.startsWith('auto')) return sh`python=$(command -v ${chosen.replace(/^\S*\/env\s+/, '')})`;
  return sh`python=$(command -v /usr/bin/python3 || command -v python3)`;
}

/** Sets `"$@"` to the command that starts pip. */
function pipCommandScript(args: Args, host: HostView): ShellScript {
  const virtualenv = virtualenvOf(args);
  if (virtualenv !== undefined)
    return sh`bin=${virtualenv}/bin; PATH=$bin:$PATH; if [ -x "$bin/pip3" ]; then set -- "$bin/pip3"; else set -- "$bin/pip"; fi`;
  if (args.executable !== undefined)
    return sh`set -- "$(command -v ${args.executable} || printf %s ${args.executable})"`;
  return sh`${pythonScript(host)}
if [ -n "$python" ] && "$python" -c 'import pip' 2>/dev/null; then set -- "$python" -m pip.__main__; else set -- "$(command -v pip3 || echo pip3)"; fi`;
}

const listPackages = sh`"$@" list --format=freeze --disable-pip-version-check 2>/dev/null`;

/** Empty if pip is missing. Source: `pip list`. */
function pythonPackages(args: Args, host: HostView): Fact<ReadonlyMap<string, string>> {
  const command = pipCommandScript(args, host);
  return {
    key: `pip:${command.text}`,
    sh: sh`(cd /\n${command}\n${listPackages}); true`,
    parse: ({ stdout }) =>
      new Map(
        [...stdout.matchAll(/^(\S+)==(\S+)$/gm)].map(([, name = '', version = '']) => [
          canonicalProject(name),
          version,
        ]),
      ),
  };
}

/** `python -m pip` imports from its working directory, and anybody can write to Ansible's default, /tmp. */
function preamble({ chdir = '/', umask }: Args): ShellScript {
  return lines(...(umask === undefined ? [] : [sh`umask ${umask}`]), sh`cd ${chdir} || exit`);
}

function creationAction(virtualenv: string, args: Args, host: HostView, me: Identity): Run {
  const command = splitWords(args.virtualenv_command ?? 'virtualenv', 'python') ?? [];
  const python =
    args.virtualenv_python === undefined ? sh`"-p$python"` : sh`${`-p${args.virtualenv_python}`}`;
  const options = args.virtualenv_site_packages === true ? ['--system-site-packages'] : [];
  const script = lines(
    preamble(args),
    pythonScript(host),
    sh`${command} ${options} ${usesVenvModule(args) ? [] : python} ${virtualenv}`,
  );
  return longRun(
    me,
    `create the virtual environment ${virtualenv}`,
    script,
    dangerSubject('virtualenv', virtualenv),
  );
}

const SAME_PACKAGES = 'The installed packages are the same.\n';

/** The first line of its output is the command that starts pip, with tabs between the words. */
function pipScript(args: Args, host: HostView, words: readonly string[]): ShellScript {
  // pip builds and installs these again in every run, so its output does not show a change.
  const comparesLists =
    args.requirements !== undefined || words.some((word) => /^(?:svn|git|hg|bzr)\+/.test(word));
  return lines(
    preamble(args),
    // pip before 23.0.1 does not have the option.
    ...(args.break_system_packages === true ? [sh`export PIP_BREAK_SYSTEM_PACKAGES=1`] : []),
    pipCommandScript(args, host),
    sh`command -v "$1" >/dev/null || { echo "the host does not have $1: install pip first, for instance the package python3-pip" >&2; exit 127; }`,
    sh`printf '%s\\t' "$@"; echo`,
    ...(comparesLists ? [sh`before=$(${listPackages})`] : []),
    sh`"$@" ${words} || exit`,
    ...(comparesLists ? [sh`[ "$before" != "$(${listPackages})" ] || printf %s ${SAME_PACKAGES}`] : []),
  );
}

function resultOf(
  answers: readonly (Answer | undefined)[],
  words: readonly string[],
  args: Args,
  createsVirtualenv: boolean,
): Readonly<Record<string, unknown>> {
  const done = answers.filter((answer) => answer !== undefined);
  if (done.some(({ code }) => code !== 0)) return { changed: false };
  const output = done.map(({ stdout }) => stdout).join('');
  const [line = '', command = 'pip'] = /^(.*)\t\n/m.exec(output) ?? [];
  const { rc: _, ...streams } = outputResult({
    code: 0,
    stdout: output.replace(line, '').replace(SAME_PACKAGES, ''),
    stderr: done.map(({ stderr }) => stderr).join(''),
  });
  const { name = null, version = null, requirements = null, state = 'present' } = args;
  const hasChanged = /Successfully (?:un)?installed/.test(output) && !output.endsWith(SAME_PACKAGES);
  return {
    ...{ name, version, requirements, state, virtualenv: virtualenvOf(args) ?? null, ...streams },
    cmd: [...command.split('\t'), ...words],
    changed: createsVirtualenv || hasChanged,
  };
}
