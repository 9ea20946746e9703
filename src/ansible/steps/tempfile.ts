import { lines, sh } from '../../core/shell.ts';
import { change, defineStep, refuse } from '../../engine/step.ts';
import { linesOf } from '../facts/answer-lines.ts';
import { STAT_FORMAT } from '../facts/file.ts';
import { argumentsOf, choice, path, text } from './arguments.ts';
import { pathInfo, printedState } from './file-result.ts';
import { run } from './run-action.ts';

const args = argumentsOf([], {
  state: choice(['file', 'directory'], 'What to create. Default file.'),
  path: path('The directory to create it in. Default: $TMPDIR, or /tmp.'),
  prefix: text('The start of the name. Default `ansible.`.'),
  suffix: text('The end of the name.'),
});

/** The directories of Python's `tempfile`, in its order. */
const defaultDirectory = sh`for d in "\${TMPDIR:-}" "\${TEMP:-}" "\${TMP:-}" /tmp /var/tmp /usr/tmp .; do
  if [ -d "$d" ] && [ -w "$d" ]; then break; fi
done
case $d in /*) ;; *) d=$PWD/$d ;; esac`;

export const tempfileStep = defineStep({
  name: 'tempfile',
  summary: 'Creates a temporary file or directory that only its owner can access, a new one in every run.',
  args,
  examples: [
    `- tempfile: state=directory suffix=.build
  register: build
- file: path={{ build.path }} state=absent`,
  ],
  lacksCheckMode: true,
  look: () => ({}),
  plan(_observed, { state = 'file', path: directory, prefix = 'ansible.', suffix = '' }) {
    if (/[/\n]/.test(`${prefix}${suffix}`)) {
      const because = `prefix and suffix ${JSON.stringify([prefix, suffix])} have a slash or a line break`;
      return refuse(because, 'Remove it, and name the directory in path.');
    }
    const script = lines(
      directory === undefined ? defaultDirectory : sh`d=${directory}`,
      // BusyBox's mktemp takes no suffix. With `set -C` the shell creates a file only if the name is free, as mkdir does.
      sh`umask 077; set -C`,
      sh`random=$(od -An -N4 -tx1 /dev/urandom | tr -d ' \\n'); [ -n "$random" ] || exit 1`,
      sh`prefix=${prefix}; suffix=${suffix}; t=\${d%/}/$prefix$random$suffix`,
      state === 'file' ? sh`true >"$t" || exit 1` : sh`mkdir -- "$t" || exit 1`,
      sh`printf 'path %s\\n' "$t"`,
      sh`stat -c ${`stat ${STAT_FORMAT}`} -- "$t"`,
    );
    const what = `create a temporary ${state}${directory === undefined ? '' : ` in ${directory}`}`;
    return change(`a new ${state} is created in every run`, [{ ...run(what, script), danger: 'none' }], {
      imperative: true,
      touches: ['find:*'],
      result([answer]) {
        if (answer?.code !== 0) return { changed: false };
        return { path: linesOf(answer.stdout, 'path')[0], ...pathInfo(printedState(answer)) };
      },
    });
  },
});
