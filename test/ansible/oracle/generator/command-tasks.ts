import { mayBeLink, type TaskMaker, tree } from './scene.ts';

/** Tasks that run programs, which change files without telling the engine. */
export const commandTasks: readonly TaskMaker[] = [
  (s) => ({ shell: `echo ${s.dice.pick(['six', 'two'])} >> ${s.created(s.anyFile())}` }),
  (s) => ({ command: `chmod ${s.dice.pick(['600', '644', '666'])} ${s.existingFile()}` }),
  (s) => ({ command: `rm -f ${s.removed(s.anyFile())}` }),
  (s) => {
    const path = s.anyFile();
    const name = path.slice(tree.length + 1);
    const guard = s.dice.pick(['creates', 'removes']);
    return {
      [s.dice.pick(['command', 'shell'])]: {
        cmd: `cp b ${guard === 'creates' ? name : 'copied'}`,
        chdir: tree,
        [guard]: s.dice.pick([path, path, name, `${path}*`]),
      },
    };
  },
  (s) => ({
    command: {
      argv: ['tee', '-a', s.created(s.anyFile())],
      stdin: s.word(),
      ...s.maybe(30, 'stdin_add_newline', false),
      ...s.maybe(30, 'strip_empty_ends', false),
    },
  }),
  (s) => ({
    command: `mkdir -p ${s.dice.pick(['~/demo', '$HOME/demo', `'\${HOME}/demo $NAME'`, '~ann/demo', '$NAME'])}`,
    args: { chdir: s.dice.pick([tree, '~ann']), ...s.maybe(30, 'creates', '~/demo', '$HOME/dem*') },
    ...s.maybe(30, 'environment', { NAME: 'named' }),
  }),
  (s) => ({ script: `append.sh ${s.dice.pick(['x', "'y z'"])}`, args: s.maybe(40, 'creates', s.anyFile()) }),
  (s) => ({ raw: `echo raw >> ${s.created(s.anyFile())}` }),
];

/** Tasks that are likely to fail. */
export const failingTasks: readonly TaskMaker[] = [
  (s) => ({ command: `grep -q five ${s.anyFile()}` }),
  () => ({ shell: 'echo; echo out; echo err >&2; exit 3' }),
  () => ({ command: 'no-such-program' }),
  () => ({ fail: { msg: 'on purpose' } }),
  () => ({ assert: { that: "word == 'changed'" } }),
  () => ({ lineinfile: { path: `${tree}/none`, line: 'one' } }),
  (s) => {
    const dest = s.anyFile();
    return { copy: { dest: mayBeLink(dest) ? `${tree}/b` : dest, content: 'invalid', validate: 'false %s' } };
  },
  (s) => ({ file: { path: s.existingFile(), state: 'directory' } }),
];
