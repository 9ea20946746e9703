import { posix } from 'node:path';
import type { Static } from '@sinclair/typebox';
import { sh } from '../../core/shell.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { ask } from '../../engine/fact.ts';
import { defineStep, refuse, unchanged } from '../../engine/step.ts';
import { authorizedKeys } from '../facts/account.ts';
import { anything, argumentsOf, choice, flag, ignored, path, text } from './arguments.ts';
import { ChangeParts } from './change-parts.ts';
import { run } from './run-action.ts';

const args = argumentsOf(
  ['user', 'key'],
  {
    user: text('The user that the keys can log in as.'),
    key: text('Public keys, one per line.'),
    state: choice(['present', 'absent'], 'Whether the keys are in the file. Default present.'),
    exclusive: flag('Removes all other lines.'),
    key_options: text('Options written before the key, such as from="10.0.0.0/8",no-agent-forwarding.'),
    comment: text('Replaces the comment of the key.'),
    path: path('The file to edit instead of ~/.ssh/authorized_keys.'),
    manage_dir: flag(
      'When the file changes, creates its directory and makes it private to the user. Default true.',
    ),
    follow: flag('Edits the target if the file is a link, instead of replacing the link.'),
    validate_certs: ignored(anything('Ignored: keys are not downloaded.')),
  },
  'Not supported: URLs in `key`; use the text of the keys.',
);

type KeyArgs = Static<typeof args>;

export const authorizedKeyStep = defineStep({
  name: 'authorized_key',
  summary: 'Adds or removes authorized SSH keys of a user.',
  args,
  examples: [`- authorized_key:\n    user: debian\n    key: "{{ lookup('file', '~/.ssh/id_ed25519.pub') }}"`],
  look: (args) => ({ keys: ask(authorizedKeys(args.user, args.path, args.follow)) }),
  plan(observed, args) {
    const { keys } = observed;
    const { user, state = 'present' } = args;
    if (/^(https?|file):/.test(args.key))
      return refuse('key is a URL', 'Use the text of the key: fleet does not download keys.');
    const given = args.key
      .split('\n')
      .map((line) => line.trim())
      .filter((line) => line !== '' && !line.startsWith('#'));
    const invalid = given.find((line) => keyOf(line) === undefined);
    if (invalid !== undefined || given.length === 0)
      return refuse(`${invalid ?? 'key'} is not a public key`, 'Use the content of a .pub file.');
    const listed =
      args.path ?? (keys.home === undefined ? undefined : posix.join(keys.home, '.ssh/authorized_keys'));
    if (listed === undefined)
      return refuse(`user ${user} does not exist`, `Add it first: user: name=${user}.`);
    const file = keys.target ?? listed;
    const now = keys.text === '' ? [] : keys.text.replace(/\n$/, '').split('\n');
    const desired = given.map((line) => withOverrides(line, args));
    const next =
      state === 'absent'
        ? now.filter((line) => !desired.some((one) => keyOf(one) === keyOf(line)))
        : withKeys(now, desired, args.exclusive === true);
    const result = {
      ...{
        user,
        state,
        key: args.key,
        keyfile: listed,
        path: args.path ?? null,
        comment: args.comment ?? null,
      },
      ...{
        key_options: args.key_options ?? null,
        exclusive: args.exclusive === true,
        manage_dir: args.manage_dir !== false,
      },
    };
    const parts = new ChangeParts<typeof observed>();
    const directory = posix.dirname(listed);
    if (next.join('\n') !== now.join('\n')) {
      const owner = `${user}:${keys.group}`;
      const make =
        args.manage_dir === false
          ? sh`mkdir -p -- ${directory}`
          : sh`{ [ -d ${directory} ] || mkdir -- ${directory}; } && chown ${owner} ${directory} && chmod 0700 ${directory}`;
      if (args.manage_dir !== false || !keys.exists)
        parts.actions.push(
          run(`prepare the directory ${directory}`, make, dangerSubject('ssh-directory', directory)),
        );
      const content = next.map((line) => `${line}\n`).join('');
      const attributes = { mode: '0600', owner: user };
      parts.add(
        state === 'absent' ? `keys of ${user} are present` : `keys of ${user} are missing or differ`,
        {
          kind: 'write',
          path: file,
          content,
          ...attributes,
          group: keys.group || user,
        },
      );
      parts.diff.push({ subject: file, before: keys.exists ? keys.text : undefined, after: content });
      parts.after = { keys: { ...keys, text: content, exists: true, ...attributes } };
    }
    return parts.plan(unchanged(state === 'absent' ? 'no key is present' : 'all keys are present', result), {
      after: parts.after,
      touches: ['account:keys *', `file:${file}`, `content:${file}`, `digest:${file}`, `file:${directory}`],
      result: () => result,
    });
  },
});

const KEY = /(?:^|\s)((?:sk-)?(?:ssh|ecdsa)-[A-Za-z0-9@.-]+)\s+([A-Za-z0-9+/=]+)/;

/** The key type and data, without options and comment. Two lines are the same key if these match. */
function keyOf(line: string): string | undefined {
  const match = /^\s*#/.test(line) ? null : KEY.exec(line);
  return match === null ? undefined : `${match[1]} ${match[2]}`;
}

function withOverrides(line: string, args: KeyArgs): string {
  const match = KEY.exec(line);
  if (match === null || (args.key_options === undefined && args.comment === undefined)) return line;
  const before = line.slice(0, match.index).trim();
  const after = line.slice(match.index + match[0].length).trim();
  return [args.key_options ?? before, `${match[1]} ${match[2]}`, args.comment ?? after]
    .filter((part) => part !== '')
    .join(' ');
}

/** As in Ansible, a key whose options or comment change moves to the end. */
function withKeys(now: readonly string[], desired: readonly string[], exclusive: boolean): string[] {
  const fields = (line: string): string => line.trim().split(/\s+/).join(' ');
  const unique = [...new Map(desired.map((line) => [keyOf(line), line])).values()];
  const kept = now.filter((line) => {
    const same = unique.find((one) => keyOf(one) === keyOf(line));
    return same === undefined ? !exclusive : fields(same) === fields(line);
  });
  return [...kept, ...unique.filter((one) => !kept.some((line) => keyOf(line) === keyOf(one)))];
}
