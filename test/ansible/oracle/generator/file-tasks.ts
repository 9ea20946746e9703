import { mayBeLink, type Scene, type TaskMaker, tree } from './scene.ts';

const directories: readonly string[] = ['d', 'via', 'shared', 'e', 'e/f/g', 'shared/e'].map(
  (name) => `${tree}/${name}`,
);

function existingDirectory(scene: Scene): string {
  return scene.existing(directories, tree);
}

const copyContent: TaskMaker = (s) => {
  const dest = s.created(s.anyFile());
  const args = {
    dest,
    content: s.dice.pick([`${s.word()}\n`, 'one\ntwo\nthree\n', 'one\n', 'no line end', '']),
    ...s.attributes(25),
    ...s.maybe(12, 'force', false),
    ...s.maybe(20, 'follow', true),
    ...s.maybe(8, 'backup', true),
  };
  const validation = s.maybe(4, 'validate', 'grep -q one %s', 'test -f %s');
  return { copy: { ...args, ...(mayBeLink(dest) ? {} : validation) } };
};

const addLine: TaskMaker = (s) => {
  const creates = s.dice.chance(25);
  return {
    lineinfile: {
      path: creates ? s.created(s.anyFile()) : s.existingFile(),
      line: s.word(),
      ...(creates ? { create: true } : {}),
      ...s.dice.pick([{}, {}, { regexp: '^t' }, { regexp: '^key=' }, { search_string: 'one' }]),
      ...s.dice.pick([{}, {}, {}, { insertafter: '^one' }, { insertbefore: '^t' }, { insertbefore: 'BOF' }]),
      ...s.maybe(10, 'firstmatch', true),
      ...s.maybe(5, 'backup', true),
      ...s.attributes(12),
    },
  };
};

const setAttributes: TaskMaker = (s) => ({
  file: {
    path: s.existingFile(),
    ...s.attributes(70),
    ...s.maybe(20, 'state', 'file'),
    ...s.maybe(10, 'follow', false),
  },
});

/** Tasks that change files. Those that are listed twice are twice as frequent. */
export const fileTasks: readonly TaskMaker[] = [
  ...[copyContent, copyContent, addLine, addLine, addLine, setAttributes, setAttributes],
  (s) => ({
    lineinfile: { path: s.anyFile(), state: 'absent', ...s.dice.pick([{ regexp: '^t' }, { line: 'one' }]) },
  }),
  (s) => ({
    lineinfile: { path: s.existingFile(), regexp: '^(t|key)(.*)$', line: '\\2-\\1', backrefs: true },
  }),
  (s) => ({
    blockinfile: {
      path: s.existingFile(),
      block: s.dice.pick([s.word(), `${s.word()}\nlast\n`, '']),
      ...s.maybe(30, 'marker', '# {mark}'),
      ...s.dice.pick([
        {},
        {},
        { insertafter: '^one' },
        { insertbefore: 'BOF' },
        { state: 'absent' },
        { create: true },
      ]),
      ...s.attributes(10),
    },
  }),
  (s) => ({
    replace: {
      path: s.existingFile(),
      ...s.dice.pick([
        { regexp: 'o', replace: '0' },
        { regexp: '^(t\\w+)$', replace: '# \\1' },
        { regexp: 'one\\n' },
      ]),
      ...s.maybe(15, 'after', 'one'),
      ...s.attributes(10),
    },
  }),
  (s) => ({
    template: {
      src: 'conf.j2',
      dest: s.created(s.anyFile()),
      ...s.attributes(25),
      ...s.maybe(15, 'follow', true),
    },
  }),
  (s) => ({
    copy: {
      src: s.dice.pick(['plain', 'plain', 'tree', 'tree/']),
      dest: `${existingDirectory(s)}${s.dice.pick(['', '/'])}`,
      ...s.attributes(20),
    },
  }),
  (s) => {
    const [src, dest] = [s.existingFile(), s.created(s.anyFile())];
    return {
      copy: {
        src: mayBeLink(src) && mayBeLink(dest) ? '/etc/debian_version' : src,
        dest,
        remote_src: true,
        ...s.attributes(20),
      },
    };
  },
  (s) => ({
    copy: {
      src: `${s.reserves(`${tree}/d`, 'source of a copy') ? `${tree}/d` : '/opt/play/files/tree'}${s.dice.pick(['', '/'])}`,
      dest: `${tree}/${s.dice.pick(['shared', 'shared/', 'e/'])}`,
      remote_src: true,
    },
  }),
  (s) => ({ file: { path: s.removed(s.dice.chance(85) ? s.anyFile() : `${tree}/e`), state: 'absent' } }),
  (s) => ({ file: { path: s.created(s.anyFile()), state: 'touch', ...s.attributes(30) } }),
  (s) => ({
    file: {
      path: s.created(s.dice.pick(directories)),
      state: 'directory',
      ...s.attributes(45),
      ...s.maybe(25, 'recurse', true),
    },
  }),
  (s) => {
    const src = s.existingFile();
    const picked = s.dice.pick(
      ['soft', 'new', 'd/n', 'dangling'].map((name) => `${tree}/${name}`).filter((name) => name !== src),
    );
    const path = picked !== `${tree}/d/n` || s.reserves(`${tree}/d`, 'links') ? picked : `${tree}/shared/l`;
    const state = s.dice.pick(['link', 'link', 'hard']);
    const [force, attributes] = [s.maybe(70, 'force', true), s.attributes(10)];
    const more = state === 'link' ? { ...force, ...attributes } : mayBeLink(src) ? {} : force;
    return { file: { src, path: s.created(path), state, ...more } };
  },
  (s) => ({ file: { src: s.dice.pick(['d', 'shared']), path: `${tree}/via`, state: 'link' } }),
  (s) => ({
    unarchive: {
      ...s.dice.pick([{ src: 'tree.tar' }, { src: '/srv/tree.tar', remote_src: true }]),
      dest: existingDirectory(s),
      ...s.maybe(15, 'creates', s.anyFile()),
      ...s.maybe(15, 'owner', 'ann'),
    },
  }),
];

/** Tasks that are only useful with `register`. */
export const readingTasks: readonly TaskMaker[] = [
  (s) => ({ stat: { path: s.anyFile(), ...s.maybe(40, 'follow', true) } }),
  (s) => ({ stat: { path: s.dice.chance(70) ? s.anyFile() : s.dice.pick(directories) } }),
  (s) => ({ slurp: { src: s.existingFile() } }),
  (s) => ({ command: `cat ${s.existingFile()}`, changed_when: false }),
  (s) => ({
    find: {
      paths: s.dice.pick([tree, existingDirectory(s)]),
      patterns: s.dice.pick(['[a-c]', 'n,new', 's*']).split(','),
      ...s.maybe(30, 'recurse', true),
      ...s.maybe(30, 'file_type', 'any', 'link', 'directory'),
    },
  }),
];

const made = '{{ playbook_dir }}/made';

/** Tasks that make a file on the control machine, and then use it. */
export const controlMachineTasks: TaskMaker = (s) => [
  s.dice.pick([
    { copy: { dest: made, content: `${s.word()}\n` }, delegate_to: 'localhost' },
    { lineinfile: { path: made, line: s.word(), create: true }, delegate_to: 'localhost' },
    { shell: `echo more >> ${made}`, delegate_to: 'localhost' },
    { fetch: { src: s.existingFile(), dest: made, flat: true } },
  ]),
  s.dice.pick([
    { copy: { src: made, dest: s.created(s.anyFile()) } },
    { template: { src: made, dest: s.created(s.anyFile()) } },
    { copy: { content: "{{ lookup('file', playbook_dir + '/made') }}!", dest: s.created(s.anyFile()) } },
  ]),
];

/** Tasks of a user other than root, in a directory that all may write. */
export const unprivilegedTask: TaskMaker = (s) => {
  const path = `${tree}/shared/${s.dice.pick(['s', 'n'])}`;
  return {
    ...s.dice.pick([
      { copy: { dest: '/home/ann/demo.conf', content: `${s.word()}\n` } },
      { lineinfile: { path, line: s.word(), create: true } },
      { file: { path, state: 'touch' } },
      { file: { path: `${tree}/shared/e`, state: 'directory' } },
      { shell: `id -un >> ${path}` },
      { command: 'touch ~/demo' },
    ]),
    become: true,
    become_user: s.dice.pick(['ann', '{{ who }}']),
  };
};
