import { type Scene, type TaskMaker, tree } from './scene.ts';

const someUser = (s: Scene): string => s.dice.pick(['ann', 'bob', 'bob']);
const someGroup = (s: Scene): string => s.existing(['crew', 'staff2', 'adm'], 'adm');

const user: TaskMaker = (s) => ({
  user: {
    name: s.created(someUser(s)),
    ...s.maybe(30, 'shell', '/bin/sh', '/bin/bash'),
    ...s.maybe(20, 'comment', 'Some One', ''),
    ...s.maybe(12, 'uid', 1600),
    ...s.maybe(15, 'group', someGroup(s), '1500'),
    ...(s.dice.chance(40)
      ? { groups: s.dice.pick([[someGroup(s)], `${someGroup(s)},users`, '']), ...s.maybe(50, 'append', true) }
      : {}),
    ...(s.dice.chance(12) ? { home: '/home/moved', ...s.maybe(50, 'move_home', true) } : {}),
    ...s.maybe(12, 'create_home', false),
    ...s.maybe(10, 'system', true),
    ...s.maybe(20, 'password', '$6$salt$first', '$6$salt$second', '!', '*'),
    ...s.maybe(8, 'update_password', 'on_create'),
    ...s.maybe(12, 'password_lock', true, false),
    ...s.maybe(8, 'expires', 4_000_000_000, -1),
    ...s.maybe(6, 'password_expire_max', 90),
  },
});

const cron: TaskMaker = (s) => {
  const isFile = s.dice.chance(40);
  return {
    cron: {
      ...s.dice.pick([
        {
          name: s.dice.pick(['first', 'second']),
          job: s.dice.pick(['true', 'date >/dev/null']),
          ...s.maybe(40, 'minute', '5', '*/2'),
        },
        { name: 'first', job: 'true', ...s.dice.pick([{ special_time: 'daily' }, { disabled: true }]) },
        { name: s.dice.pick(['first', 'second']), state: 'absent' },
        { name: 'MAILTO', env: true, job: 'ann', ...s.maybe(30, 'state', 'absent') },
      ]),
      ...(isFile ? { cron_file: 'demo', user: 'root' } : s.maybe(40, 'user', 'root', 'ann')),
    },
  };
};

export const accountTasks: readonly TaskMaker[] = [
  ...[user, user, user, user, cron, cron],
  (s) => ({ user: { name: s.removed('bob'), state: 'absent', ...s.maybe(50, 'remove', true) } }),
  (s) => ({
    group: {
      name: s.created(s.dice.pick(['staff2', 'crew', 'bob'])),
      ...s.maybe(35, 'gid', 1700),
      ...s.maybe(25, 'system', true),
    },
  }),
  (s) => ({ group: { name: s.removed('staff2'), state: 'absent' } }),
  (s) => ({
    lineinfile: { path: '/etc/group', regexp: `^${s.created('staff2')}:`, line: 'staff2:x:1800:ann' },
  }),
  () => ({ replace: { path: '/etc/passwd', regexp: '^(ann:.*):/bin/sh$', replace: '\\1:/bin/bash' } }),
  (s) => ({ shell: `id ${someUser(s)} >> ${tree}/ids 2>&1 || true` }),
];

const someUnit = (s: Scene): string =>
  `${s.existing(['demo-old', 'demo-new', 'demo-daemon'], 'demo-old')}${s.dice.pick(['', '', '.service'])}`;
const unitStates: readonly string[] = ['started', 'started', 'stopped', 'restarted', 'reloaded'];

const writeUnit: TaskMaker = (s) => ({
  template: {
    src: 'unit.j2',
    dest: `${s.dice.pick(['/etc/systemd/system', `${tree}/units`])}/${s.created(s.dice.pick(['demo-new', 'demo-new', 'demo-old']))}.service`,
  },
  vars: { word: s.dice.pick(['first', 'second']) },
});

const systemd: TaskMaker = (s) => ({
  systemd: {
    name: someUnit(s),
    ...s.dice.pick([
      { state: s.dice.pick(unitStates) },
      { state: s.dice.pick(unitStates), enabled: true },
      { enabled: s.dice.chance(50) },
    ]),
    ...s.maybe(45, 'daemon_reload', true),
    ...s.maybe(8, 'masked', false),
  },
});

const service: TaskMaker = (s) => ({
  service: { name: someUnit(s), state: s.dice.pick(unitStates), ...s.maybe(35, 'enabled', true, false) },
});

export const unitTasks: readonly TaskMaker[] = [
  ...[writeUnit, writeUnit, systemd, systemd, systemd, service],
  () => ({ systemd: { daemon_reload: true } }),
  (s) => ({ systemd: { name: 'demo-old', masked: s.dice.chance(40) } }),
  (s) => ({ command: `systemctl ${s.dice.pick(['start', 'stop', 'enable'])} ${someUnit(s)}` }),
  (s) => ({
    file: {
      path: `/etc/systemd/system/${s.dice.pick(['multi-user.target.wants/demo-old.service', 'demo-old.service'])}`,
      state: 'absent',
    },
  }),
];

const somePackages = (s: Scene): unknown =>
  s.dice.pick(['demo-base', 'demo-tool', 'demo-lib', ['demo-tool', 'demo-base']]);

const apt: TaskMaker = (s) => ({
  apt: {
    name: somePackages(s),
    ...s.dice.pick([
      {},
      { state: 'latest' },
      { state: 'absent', ...s.maybe(40, 'purge', true), ...s.maybe(40, 'autoremove', true) },
    ]),
    ...s.maybe(30, 'update_cache', true),
  },
});

const nextRepository = '/etc/apt/sources.list.d/next.list';

export const packageTasks: readonly TaskMaker[] = [
  ...[apt, apt, apt],
  (s) => ({ package: { name: somePackages(s), state: s.dice.pick(['present', 'absent', 'latest']) } }),
  (s) => [
    { copy: { dest: nextRepository, content: 'deb [trusted=yes] copy:/opt/fake-node/next ./\n' } },
    {
      apt: {
        update_cache: true,
        ...s.dice.pick([
          {},
          { name: 'demo-extra' },
          { name: 'demo-base', state: 'latest' },
          { upgrade: 'dist' },
        ]),
      },
    },
  ],
  (s) => [
    { apt: { name: s.created('demo-daemon') } },
    { service: { name: 'demo-daemon', state: 'started' } },
    { group: { name: s.created('staff2') } },
  ],
  (s) => ({
    apt: s.dice.pick([
      { autoremove: true },
      { deb: '/opt/fake-node/next/demo-base_2.deb' },
      { name: 'demo-lib=1' },
      { upgrade: 'safe' },
    ]),
  }),
  (s) => ({
    lineinfile: {
      path: `/etc/demo/${s.dice.pick(['demo-base', 'demo-tool'])}.conf`,
      regexp: '^version=2',
      line: 'mine',
      create: true,
    },
  }),
];
