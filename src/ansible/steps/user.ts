import type { Static } from '@sinclair/typebox';
import { reveal } from '../../core/secrets/secret.ts';
import { lines, type ShellScript, sh } from '../../core/shell.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { ask } from '../../engine/fact.ts';
import { change, defineStep, type Notice, type Plan, refuse, unchanged } from '../../engine/step.ts';
import type { Answer } from '../../ssh/connection.ts';
import { accountTouches, passwdLine, type User, type UserKey, user, userKey } from '../facts/account.ts';
import { linesOf } from '../facts/answer-lines.ts';
import { sha256Of } from '../facts/file.ts';
import {
  anything,
  argumentsOf,
  choice,
  flag,
  ignored,
  linkTarget,
  list,
  notSupported,
  path,
  secretText,
  text,
  whole,
} from './arguments.ts';
import { outputResult } from './command-outcome.ts';
import { expiresIgnored, passwordNotHashed } from './error-codes.ts';
import type { Result } from './file-result.ts';
import { option, run } from './run-action.ts';
import { keyArguments, keyFileOf, keyResult, keyScript } from './user-key.ts';

const args = argumentsOf(
  ['name'],
  {
    name: text('The user.', { aliases: ['user'] }),
    state: choice(['present', 'absent'], 'Whether the user exists. Default present.'),
    uid: whole('The user ID.', { minimum: 0 }),
    group: text('The primary group, which must exist.'),
    groups: list('Supplementary groups. An empty list removes the user from all of them.'),
    append: flag('Adds groups and removes none.'),
    shell: linkTarget('The absolute path of the login shell.'),
    home: linkTarget('The absolute path of the home directory.'),
    create_home: flag('Creates the home directory if it is missing. Default true.', {
      aliases: ['createhome'],
    }),
    move_home: flag('Moves the home directory if home changes.'),
    comment: text('The full name of the user.'),
    password: secretText('The hash of the password as in crypt(3), not the password itself.'),
    update_password: choice(
      ['always', 'on_create'],
      'Whether existing users get the password too. Default always.',
    ),
    password_lock: flag('Whether the password is locked.'),
    system: flag('A new user gets a UID from the system range.'),
    remove: flag('With state: absent, also removes the home directory.'),
    force: flag(
      'With state: absent, removes the user even while logged in. With generate_ssh_key, replaces the key in every run.',
    ),
    non_unique: flag('Allows a UID that another user already has.'),
    expires: text('The day on which the account expires, in seconds since 1970. A negative number: never.'),
    password_expire_max: whole('Days after which the password must be changed.'),
    password_expire_min: whole('Days before the password can be changed again.'),
    password_expire_warn: whole('Days before the password expires from which the user is warned.'),
    skeleton: path('The directory that is copied into a new home directory. Default /etc/skel.'),
    umask: text('The umask for a new home directory. 0077 makes it private.'),
    ...keyArguments,
    local: ignored(anything('Ignored: only local accounts are managed.')),
  },
  notSupported(['seuser', 'login_class', 'hidden', 'authorization', 'role', 'profile']),
);

type UserArgs = Static<typeof args>;

interface Observed {
  readonly user: User | undefined;
  readonly key?: UserKey;
}

/** The facts that check mode cannot predict after a user changes: the account files and everything in these home directories. */
function touchesOf(...homes: readonly (string | undefined)[]): readonly string[] {
  const prefixes = ['/var/mail', ...homes.filter((home) => home !== undefined)];
  return [
    ...accountTouches,
    ...['file', 'content', 'digest'].flatMap((family) => prefixes.map((prefix) => `${family}:${prefix}*`)),
  ];
}

export const userStep = defineStep<typeof args, Observed>({
  name: 'user',
  summary: 'Creates, updates or removes a user account.',
  args,
  examples: [`- user:\n    name: deploy\n    groups: [sudo]\n    append: true\n    shell: /bin/bash`],
  look: (args) => ({
    user: ask(user(args.name)),
    ...(args.generate_ssh_key === true && args.state !== 'absent'
      ? { key: ask(userKey(args.name, keyFileOf(args))) }
      : {}),
  }),
  plan(observed, args): Plan<Observed> {
    const plan = planUser(observed, args);
    return plan.verdict === 'refuse' ? plan : { ...plan, warning: plan.warning ?? passwordWarning(args) };
  },
});

function planUser(observed: Observed, args: UserArgs): Plan<Observed> {
  const { name } = args;
  const now = observed.user;
  const password = args.password === undefined ? undefined : reveal(args.password);
  if (password !== undefined && password !== '' && !/^[*!$_./0-9A-Za-z]/.test(password)) {
    return refuse('password is not a hash', "Use openssl passwd -6, or Jinja's password_hash('sha512').");
  }
  if (password !== undefined && /[:\n]/.test(password))
    return refuse('password has a colon or a line break', 'Use a hash as in crypt(3).');
  if (args.expires !== undefined && !Number.isFinite(Number(args.expires)))
    return refuse(`expires is ${args.expires}`, 'Write seconds since 1970, or -1.');
  if (args.state === 'absent') {
    if (now === undefined) return unchanged(`user ${name} does not exist`, { name, state: 'absent' });
    const options = [...(args.remove === true ? ['-r'] : []), ...(args.force === true ? ['-f'] : [])];
    const remove = sh`if command -v userdel >/dev/null 2>&1; then userdel ${options} ${name}; else deluser ${args.remove === true ? ['--remove-home'] : []} ${name}; fi`;
    return change(
      `user ${name} exists`,
      [run(`remove user ${name}`, remove, dangerSubject('user-removal', name))],
      {
        after: { user: undefined },
        touches: touchesOf(now.home),
        result: ([answer]) => ({
          name,
          state: 'absent',
          force: args.force === true,
          remove: args.remove === true,
          ...warningsOf(answer),
        }),
      },
    );
  }
  if (now === undefined) {
    return change(
      `user ${name} does not exist`,
      [run(`add user ${name}`, addScript(args, password), dangerSubject('new-user', name))],
      {
        touches: touchesOf(args.home ?? `/home/${name}`),
        warning: ignoresExpiry(args) ? expiresIgnored() : undefined,
        // An account without a password stays locked.
        imperative: args.password_lock === false || ignoresExpiry(args) || replacesKeys(args) || undefined,
        result: ([answer]) => ({
          ...argumentsResult(args),
          system: args.system === true,
          create_home: args.create_home !== false,
          ...scriptResult(answer),
        }),
      },
    );
  }
  return planExisting(now, observed.key, args, password);
}

/** The length of the hash itself, by the method of crypt(5). */
const HASH_LENGTHS: Readonly<Record<string, number>> = { 1: 22, 5: 43, 6: 86, y: 43 };

function passwordWarning({ name, password, state }: UserArgs): Notice | undefined {
  const hash = reveal(password ?? '').replace(/^[!*]+/, '');
  const [, method = '', digest = ''] = /^\$(\w+)\$(?:\S*\$)?([./\w]+)$/.exec(hash) ?? [];
  const isHash = method !== '' && digest.length === (HASH_LENGTHS[method] ?? digest.length);
  if (hash === '' || isHash || state === 'absent') return undefined;
  return passwordNotHashed({ user: name });
}

function planExisting(
  now: User,
  key: UserKey | undefined,
  args: UserArgs,
  password: string | undefined,
): Plan<Observed> {
  const { name, password_lock } = args;
  const account = accountOptions(now, args);
  const aging = agingOptions(args, now.aging);
  const because = [...account.because, ...aging.because];
  const scripts: ShellScript[] = [];
  if (account.options.length > 0) scripts.push(sh`usermod ${account.options} ${name}`);
  if (aging.options.length > 0) scripts.push(sh`chage ${aging.options} ${name}`);
  const setsPassword =
    password !== undefined && args.update_password !== 'on_create' && !hasPassword(now, password);
  const setsLock = !setsPassword && password_lock !== undefined && password_lock !== now.locked;
  if (setsPassword) {
    because.push('the password differs');
    scripts.push(passwordScript(args, password));
  }
  if (setsLock) {
    because.push(now.locked ? 'the password is locked' : 'the password is not locked');
    scripts.push(sh`usermod ${password_lock ? '-L' : '-U'} ${name}`);
  }
  const home = args.home ?? now.home;
  if (args.create_home !== false && (home !== now.home || !now.hasHome)) {
    if (home === now.home) because.push(`the home directory ${home} does not exist`);
    scripts.push(homeScript(args, home));
  }
  const replacesKey = key?.exists === true && args.force === true;
  if (replacesKey) scripts.push(sh`rm -f -- ${[`${key.file}`, `${key.file}.pub`]}`);
  if (key?.exists === false || replacesKey) {
    because.push(
      replacesKey ? 'a new key is requested' : `the key ${key?.file ?? keyFileOf(args)} is missing`,
    );
    scripts.push(keyScript(args));
  }
  const { uid, gid, shell, comment } = now;
  const result = {
    ...argumentsResult(args),
    ...{
      uid,
      group: gid,
      home: now.home,
      shell,
      comment,
      append: args.append === true,
      move_home: args.move_home === true,
    },
    ...(key?.exists === true
      ? { ssh_key_file: key.file, ssh_public_key: key.publicKey, ssh_fingerprint: key.fingerprint }
      : {}),
  };
  if (scripts.length === 0) return unchanged(`user ${name} is up to date`, result);
  return change(
    `${name}: ${because.join(', ')}`,
    [
      run(
        `change user ${name}`,
        lines(sh`set -e`, ...scripts, printEntry(name)),
        dangerSubject('user-change', name),
      ),
    ],
    {
      touches: touchesOf(now.home, home),
      // An account without a password stays locked, and usermod still succeeds.
      imperative: replacesKeys(args) || ((setsLock || setsPassword) && password_lock === false) || undefined,
      result: ([answer]) => ({ ...result, ...scriptResult(answer) }),
    },
  );
}

function argumentsResult({ name, groups }: UserArgs): Result {
  return {
    name,
    state: 'present',
    ...(groups === undefined ? {} : { groups: groups.join(',') }),
  };
}

function printEntry(name: string): ShellScript {
  return sh`printf 'entry %s\\n' "$(${passwdLine(name)})"`;
}

/** Parses the account from the output of a script that ends with `printEntry`. */
function scriptResult(answer: Answer | undefined): Result {
  const [entry] = linesOf(answer?.stdout ?? '', 'entry');
  if (entry === undefined) return answer?.code ? { changed: false } : keyResult(answer?.stdout);
  const [, , uid, gid, comment, home, shell] = entry.split(':');
  return {
    uid: Number(uid),
    group: Number(gid),
    comment,
    home,
    shell,
    ...keyResult(answer?.stdout),
    ...warningsOf(answer),
  };
}

function warningsOf(answer: Answer | undefined): Result {
  if (answer === undefined || answer.stderr === '') return {};
  const { stderr, stderr_lines } = outputResult(answer);
  return { stderr, stderr_lines };
}

/** Creates the home of an existing user as useradd would: from the skeleton, with the mode that login.defs sets. */
function homeScript({ name, skeleton = '/etc/skel' }: UserArgs, home: string): ShellScript {
  return sh`if [ ! -e ${home} ]; then
  mkdir -p ${home}
  [ ! -d ${skeleton} ] || cp -RPp ${`${skeleton}/.`} ${home}
  setting() { awk -v name="$1" '$1 == name { value = $2 } END { print value }' /etc/login.defs 2>/dev/null || true; }
  mode=$(setting HOME_MODE); mask=$(setting UMASK)
  chmod "\${mode:-$(printf %o $((0777 & ~0\${mask:-22})))}" ${home}
  chown -Rh "$(id -u ${name}):$(id -g ${name})" ${home}
fi`;
}

/** Collects command-line options for the values that differ, with the reasons. */
class Differences {
  readonly options: string[] = [];
  readonly because: string[] = [];

  /** Adds an option if the current value differs from the desired one. A negative number means none. */
  add(what: string, now: Value, desired: Value, flag: string, ...more: readonly string[]): void {
    if (desired === undefined || now === desired) return;
    const shown = (value: Value): string =>
      value === undefined || (typeof value === 'number' && value < 0) ? 'none' : String(value);
    this.because.push(`${what} ${shown(now)} → ${shown(desired)}`);
    this.options.push(flag, String(desired), ...more);
  }
}
type Value = string | number | undefined;

/** The options for chage. Without `now` they are for a new account. */
function agingOptions(args: UserArgs, now?: User['aging']): Differences {
  const differences = new Differences();
  differences.add('maximum password age in days', now?.atMost, args.password_expire_max, '-M');
  differences.add('minimum password age in days', now?.atLeast, args.password_expire_min, '-m');
  differences.add('days of warning', now?.warnsFor, args.password_expire_warn, '-W');
  if (args.expires !== undefined) {
    const day = Number(args.expires) < 0 ? -1 : Math.floor(Number(args.expires) / 86_400);
    if (day >= 0 || now?.endsOnDay !== undefined) differences.add('expiry day', now?.endsOnDay, day, '-E');
  }
  return differences;
}

/** Compares SHA-256 digests, so the password hash never leaves the host. A locked account's hash starts with `!`. */
function hasPassword(now: User, password: string): boolean {
  return ['', '!', '!!'].some(
    (lock) => sha256Of(`${lock}${password.replace(/^!+/, '')}`) === now.passwordSha256,
  );
}

// printf is a builtin and chpasswd reads stdin, so the hash never appears in process arguments.
function passwordScript({ name, password_lock }: UserArgs, hash: string): ShellScript {
  return sh`printf '%s:%s\\n' ${name} ${password_lock === true ? `!${hash}` : hash} | chpasswd -e`;
}

function replacesKeys({ generate_ssh_key, force }: UserArgs): boolean {
  return generate_ssh_key === true && force === true;
}

function ignoresExpiry({ system, expires }: UserArgs): boolean {
  return system === true && Number(expires) >= 0;
}

function addScript(args: UserArgs, password: string | undefined): ShellScript {
  const { name, uid, group, groups = [], shell, home, comment } = args;
  const aging = agingOptions(ignoresExpiry(args) ? { ...args, expires: undefined } : args).options;
  const useradd = [
    ...(args.system === true ? ['-r'] : []),
    ...option('-u', uid),
    ...(uid !== undefined && args.non_unique === true ? ['-o'] : []),
    ...option('-g', group),
    ...option('-G', groups.length === 0 ? undefined : groups.join(',')),
    ...option('-s', shell),
    ...option('-d', home),
    ...option('-c', comment),
    ...(args.create_home === false
      ? ['-M']
      : ['-m', ...option('-k', args.skeleton), ...option('-K', args.umask && `UMASK=${args.umask}`)]),
  ];
  const busybox = [
    '-D',
    ...(args.system === true ? ['-S'] : []),
    ...option('-u', uid),
    ...option('-G', group),
    ...option('-s', shell),
    ...option('-h', home),
    ...option('-g', comment),
    ...option('-k', args.skeleton),
    ...(args.create_home === false ? ['-H'] : []),
  ];
  return lines(
    sh`set -e`,
    sh`if command -v useradd >/dev/null 2>&1; then`,
    // useradd would fail to create a group with the name of the user.
    group === undefined
      ? sh`  if getent group ${name} >/dev/null; then set -- -N; else set --; fi`
      : sh`  set --`,
    sh`  useradd "$@" ${useradd} ${name}`,
    sh`else`,
    sh`  adduser ${busybox} ${name}`,
    ...groups.map((one) => sh`addgroup ${name} ${one}`),
    sh`fi`,
    ...(password === undefined ? [] : [passwordScript(args, password)]),
    ...(args.generate_ssh_key === true ? [keyScript(args)] : []),
    ...(aging.length === 0 ? [] : [sh`chage ${aging} ${name}`]),
    printEntry(name),
  );
}

/** The options for usermod. */
function accountOptions(now: User, args: UserArgs): Differences {
  const differences = new Differences();
  differences.add('uid', now.uid, args.uid, '-u', ...(args.non_unique === true ? ['-o'] : []));
  if (args.group !== String(now.gid)) differences.add('group', now.group, args.group, '-g');
  differences.add('shell', now.shell, args.shell, '-s');
  differences.add('comment', now.comment, args.comment, '-c');
  differences.add('home', now.home, args.home, '-d', ...(args.move_home === true ? ['-m'] : []));
  if (args.groups !== undefined) {
    const desired = [...new Set(args.groups.map((group) => now.groupNames[group] ?? group))].sort();
    const missing = desired.filter((group) => !now.groups.includes(group));
    const extra = args.append === true ? [] : now.groups.filter((group) => !desired.includes(group));
    const target = (args.append === true ? [...now.groups, ...missing] : desired).join(',');
    if (missing.length > 0 || extra.length > 0) {
      differences.because.push(`groups ${now.groups.join(',') || 'none'} → ${target || 'none'}`);
      differences.options.push(...(args.append === true ? ['-a', '-G', missing.join(',')] : ['-G', target]));
    }
  }
  return differences;
}
