import { type ShellScript, sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import type { Answer } from '../../ssh/connection.ts';
import { markedText } from './answer-lines.ts';
import { inEnglish } from './english.ts';
import { touchesOfPath } from './file.ts';

/** The facts that a change to a user or group invalidates. */
export const accountTouches: readonly string[] = [
  'account:*',
  ...['passwd', 'shadow', 'group', 'gshadow', 'subuid', 'subgid'].flatMap((name) =>
    touchesOfPath(`/etc/${name}`),
  ),
];

export type User = NonNullable<ReturnType<typeof parseUser>>;

/** The passwd entry of a user, from any source that the host is configured for. */
export function passwdLine(name: string): ShellScript {
  return sh`{ getent passwd ${name} 2>/dev/null || grep -e ${`^${escaped(name)}:`} /etc/passwd; } | head -n 1`;
}

/** A user by name; `undefined` if there is none. The password hash never leaves the host. Source: getent or /etc/passwd, id, /etc/shadow. */
export function user(name: string): Fact<User | undefined> {
  return {
    key: `account:user ${name}`,
    sh: sh`u=${name}
l=$(${passwdLine(name)})
if [ -n "$l" ]; then
  printf '%s\\n' "$l"
  id -gn "$u" 2>/dev/null
  { getent group 2>/dev/null || cat /etc/group; } | awk -F : -v u="$u" 'index("," $4 ",", "," u ",") { printf "%s:%s ", $1, $3 } END { print "" }'
  p=$(grep -e ${`^${escaped(name)}:`} /etc/shadow 2>/dev/null | cut -d : -f 2)
  case $p in '!'*) echo locked ;; *) echo open ;; esac
  if [ -r /etc/shadow ]; then printf %s "$p" | sha256sum; else echo -; fi
  echo "$(grep -e ${`^${escaped(name)}:`} /etc/shadow 2>/dev/null | awk -F : '{ print $4 ":" $5 ":" $8 ":" $6 }')"
  h=\${l%:*}; [ -e "\${h##*:}" ] || echo homeless
fi`,
    parse: parseUser,
  };
}

function escaped(name: string): string {
  return name.replace(/[.[\]*^$\\]/g, '\\$&');
}

/**
 * Parses the output of `user`: empty, or one line each for the passwd entry, group, groups, lock, hash, aging and a missing
 * home.
 */
export function parseUser(answer: Answer) {
  const [line = '', group = '', groups = '', lock = '', hash = '', aging = '', homeless] =
    answer.stdout.split('\n');
  if (line === '') return undefined;
  const [name = '', , uid = '', gid = '', comment = '', home = '', shell = ''] = line.split(':');
  if (!/^\d+$/.test(uid)) throw new Error(`unexpected output from getent: ${JSON.stringify(line)}`);
  // `0:99999:19700:7`, each of which may be empty.
  const [atLeast, atMost, endsOnDay, warnsFor] = aging
    .split(':')
    .map((field) => (/^\d+$/.test(field) ? Number(field) : undefined));
  const memberships = groups
    .split(' ')
    .filter((one) => one !== '')
    .map((one) => one.split(':'));
  return {
    name,
    uid: Number(uid),
    gid: Number(gid),
    group,
    comment,
    home,
    shell,
    hasHome: homeless !== 'homeless',
    /** The groups that list the user as a member, sorted. */
    groups: memberships.map(([group = '']) => group).sort(),
    /** Group names by GID. */
    groupNames: Object.fromEntries(
      memberships.flatMap(([group = '', gid]) => (gid === undefined ? [] : [[gid, group]])),
    ),
    /** The sha256 of the password field in /etc/shadow, to compare it without reading it. Empty if it cannot be read. */
    passwordSha256: /^[0-9a-f]{64}/.exec(hash)?.[0] ?? '',
    /** The password field begins with `!`. */
    locked: lock === 'locked',
    /** From /etc/shadow, in days (`endsOnDay` since 1970); `undefined` if unset or unreadable. */
    aging: { atLeast, atMost, endsOnDay, warnsFor },
  };
}

export interface UserKey {
  /** The path of the key, even if it does not exist; `undefined` if the user has no home. */
  readonly file: string | undefined;
  readonly exists: boolean;
  /** The text of FILE.pub; empty if there is none. */
  readonly publicKey: string;
  /** As `ssh-keygen -l` prints it. */
  readonly fingerprint: string;
}

/** The public part of a user's SSH key. `path` is absolute or relative to the home. Source: cat FILE.pub, ssh-keygen -l. */
export function userKey(name: string, path: string): Fact<UserKey> {
  return {
    key: `account:private key ${name} ${path}`,
    sh: sh`u=${name} f=${path}
h=$(${passwdLine(name)} | cut -d : -f 6)
case $f in /*) ;; *) if [ -n "$h" ]; then f=$h/$f; else f=; fi ;; esac
echo "$f"
if [ -n "$f" ] && { [ -e "$f" ] || [ -e "$f.pub" ]; }; then
  echo there; cat "$f.pub" 2>/dev/null | head -n 1; echo =
  ssh-keygen -l -f "$f.pub" 2>/dev/null
fi; true`,
    parse: (answer) => {
      const [file = '', there = '', ...rest] = answer.stdout.split('\n');
      const end = rest.indexOf('=');
      return {
        file: file === '' ? undefined : file,
        exists: there === 'there',
        publicKey: rest.slice(0, Math.max(0, end)).join('\n'),
        fingerprint: rest[end + 1] ?? '',
      };
    },
  };
}

export interface Group {
  readonly name: string;
  readonly gid: number;
}

/** A group by name; `undefined` if there is none. Source: getent or /etc/group. */
export function group(name: string): Fact<Group | undefined> {
  return {
    key: `account:group ${name}`,
    sh: sh`getent group ${name} 2>/dev/null || grep -e ${`^${escaped(name)}:`} /etc/group; true`,
    parse: (answer) => {
      const [found = '', , gid = ''] = answer.stdout.split('\n')[0]?.split(':') ?? [];
      return found === '' ? undefined : { name: found, gid: Number(gid) };
    },
  };
}

/** A user's authorized_keys file. */
export interface AuthorizedKeys {
  readonly home: string | undefined;
  readonly group: string;
  /** Empty if the file does not exist. */
  readonly text: string;
  readonly exists: boolean;
  readonly mode: string;
  readonly owner: string;
  /** With `follow`: the resolved path, if the file exists. */
  readonly target?: string;
}

/** The authorized_keys file at `path`, or in the user's home. Source: getent, cat, stat. */
export function authorizedKeys(name: string, path: string | undefined, follow = false): Fact<AuthorizedKeys> {
  return {
    key: `account:keys ${name} ${path ?? ''}${follow ? ' followed' : ''}`,
    sh: sh`u=${name}
h=$(${passwdLine(name)} | cut -d : -f 6)
echo "$h"; id -gn "$u" 2>/dev/null || echo
f=${path ?? ''}; [ -n "$f" ] || f=$h/.ssh/authorized_keys
if [ -n "$h$f" ] && [ -f "$f" ]; then ${follow ? sh`stat -c '%a %U %n' "$(readlink -f "$f")"` : sh`stat -L -c '%a %U' "$f"`}; cat "$f"; else echo -; fi`,
    parse: (answer) => {
      const [home = '', group = '', stat = '-', ...text] = (answer.exactStdout ?? answer.stdout).split('\n');
      const [mode = '', owner = '', ...target] = stat.split(' ');
      return {
        home: home === '' ? undefined : home,
        group,
        text: stat === '-' ? '' : text.join('\n'),
        exists: stat !== '-',
        mode: mode.padStart(4, '0'),
        owner,
        target: target.length === 0 ? undefined : target.join(' '),
      };
    },
  };
}

/** A user's crontab, which may be empty; `undefined` if the host has no cron. Source: crontab -l. */
export function crontab(name: string | undefined): Fact<string | undefined> {
  const who = name === undefined ? [] : ['-u', name];
  return {
    key: `cron:${name ?? ''}`,
    // An unreadable crontab must not be treated as empty, or it would be overwritten.
    sh: sh`${inEnglish}
if command -v crontab >/dev/null 2>&1; then
  e=$(crontab -l ${who} 2>&1 >/dev/null); c=$?
  case $c,$e in
    0,*) echo =; crontab -l ${who} ;;
    *'no crontab'*|*'No such file'*) echo = ;;
    *) echo "failed $e" ;;
  esac
fi; true`,
    parse: (answer) => {
      if (answer.stdout.startsWith('failed ')) throw new Error(answer.stdout.slice('failed '.length).trim());
      return markedText(answer);
    },
  };
}
