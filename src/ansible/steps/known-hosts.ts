import { createHash } from 'node:crypto';
import { defineStep, refuse, unchanged } from '../../engine/step.ts';
import { hashedName, isHashed, type KnownHost, namesHost, parseKnownHosts } from '../../ssh/known-hosts.ts';
import { argumentsOf, choice, flag, path, text } from './arguments.ts';
import { unreadable } from './edited-file.ts';
import { defaultMode } from './file-attributes.ts';
import { pathInfo, withResult } from './file-result.ts';
import { fileTargetQueries, planFileWrite } from './file-write.ts';

const args = argumentsOf(['name', 'path'], {
  name: text('The host, or `[host]:port`.', { aliases: ['host'] }),
  key: text(
    'Lines of a known_hosts file, as `ssh-keyscan` prints them. Each replaces the key of its type. Without it, state: absent removes all keys of the host.',
  ),
  path: path('The file, in a directory that exists. Default ~/.ssh/known_hosts.', {
    default: '~/.ssh/known_hosts',
  }),
  hash_host: flag('Writes a hash instead of the name.'),
  state: choice(['present', 'absent'], 'Whether the keys are in the file. Default present.'),
});

export const knownHostsStep = defineStep({
  name: 'known_hosts',
  summary: 'Adds or removes the SSH keys of a host in a known_hosts file.',
  args,
  examples: [
    `- known_hosts:
    name: git.example.com
    key: "{{ lookup('file', 'git.example.com.keys') }}"
    path: /etc/ssh/ssh_known_hosts`,
  ],
  alters: ['file', 'content'],
  look: (args) => fileTargetQueries(args.path),
  plan(observed, args, host) {
    const { path, key = '', state = 'present', hash_host = false } = args;
    const name = args.name.toLowerCase();
    if (name.includes(','))
      return refuse(`name ${args.name} is a list`, 'Use a loop, with one host in name.');
    if (key === '' && state === 'present') return refuse('key is missing', 'Add key, or set state: absent.');
    // Steps are pure. A salt only has to differ between entries, and is no secret.
    const saltFor = (line: string): Buffer =>
      createHash('sha1').update(`${host.name} ${path} ${line}`).digest();
    const keyLines = key
      .split(/\r?\n/)
      .map((line) => (hash_host ? withHashedName(line, name, saltFor(line)) : line));
    const given = parseKnownHosts(keyLines.join('\n'), 'key');
    if (key !== '' && !given.some((entry) => namesHost(entry, name)))
      return refuse(`key has no line for the host ${name}`, `Write key as in known_hosts: ${name} TYPE KEY.`);
    const refusal = unreadable(observed, path);
    if (refusal !== undefined) return refusal;
    const before = observed.content.text ?? '';
    const entries = parseKnownHosts(before, path);
    const { removed, added } =
      state === 'present' ? replacement(entries, given, name) : removal(entries, given, name);
    const kept = (before.match(/[^\n]*\n|[^\n]+/g) ?? [])
      .filter((_, index) => !removed.some(({ line }) => line === index + 1))
      .join('');
    const addition = added.map(({ line }) => `${keyLines[line - 1]}\n`).join('');
    const after = addition === '' ? kept : `${kept.replace(/[^\n]$/, '$&\n')}${addition}`;
    const plan =
      after === before
        ? unchanged(`${path} has ${state === 'present' ? 'the keys' : 'no such key'} of ${name}`)
        : planFileWrite(observed, { path, content: after, newMode: defaultMode(observed.me), follow: true });
    const beforeHeader = observed.file.followed === undefined ? '/dev/null' : path;
    return withResult(plan, { path, now: observed.file }, ({ file }) => ({
      ...{ name: args.name, key: args.key ?? null, path, hash_host, state },
      diff: { before_header: beforeHeader, after_header: path, before, after },
      ...pathInfo(file),
    }));
  },
});

function withHashedName(line: string, name: string, salt: Buffer): string {
  const [, marker = '', rest] = /^\s*(@\S+\s+)?[^#@\s]\S*(\s.*)$/.exec(line) ?? [];
  return rest === undefined ? line : `${marker}${hashedName(name, salt)}${rest.trimEnd()}`;
}

interface Difference {
  readonly removed: readonly KnownHost[];
  readonly added: readonly KnownHost[];
}

/** As in Ansible, an entry that follows the desired one stays, even if it has another key of the same type. */
function replacement(entries: readonly KnownHost[], given: readonly KnownHost[], name: string): Difference {
  const placeOf = (key: KnownHost): number => entries.findIndex((entry) => isSame(entry, key, name));
  const removed = entries.filter(
    (entry, index) =>
      !given.some((key) => isSame(entry, key, name)) &&
      given.some((key) => isRival(entry, key, name) && (placeOf(key) < 0 || index < placeOf(key))),
  );
  return { removed, added: given.filter((key) => placeOf(key) < 0) };
}

/** Without keys this does what `ssh-keygen -R` does, which keeps `@cert-authority` and `@revoked`. */
function removal(entries: readonly KnownHost[], given: readonly KnownHost[], name: string): Difference {
  const isRemoved = (entry: KnownHost): boolean =>
    given.length === 0
      ? entry.marker === undefined && namesHost(entry, name)
      : given.some((key) => isSame(entry, key, name) || isRival(entry, key, name));
  return { removed: entries.filter(isRemoved), added: [] };
}

function isSame(entry: KnownHost, key: KnownHost, name: string): boolean {
  const hasSameHosts =
    entry.patterns.join() === key.patterns.join() ||
    [entry, key].every((one) => isHashed(one) && namesHost(one, name));
  return (
    hasSameHosts && entry.marker === key.marker && entry.keyType === key.keyType && entry.key === key.key
  );
}

/** Whether both give the host a key of the same type. */
function isRival(entry: KnownHost, key: KnownHost, name: string): boolean {
  return (
    entry.keyType === key.keyType &&
    [entry, key].every((one) => one.marker === undefined && namesHost(one, name))
  );
}
