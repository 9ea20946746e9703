import { Secret } from '../../core/secrets/secret.ts';
import { ask } from '../../engine/fact.ts';
import { defineStep, type Refuse, refuse, unchanged } from '../../engine/step.ts';
import type { Answer } from '../../ssh/connection.ts';
import { databaseEntries } from '../facts/getent.ts';
import { argumentsOf, flag, text } from './arguments.ts';

const args = argumentsOf(['database'], {
  database: text('The database: passwd, group, shadow, hosts, services …'),
  key: text('The entry to look up. Default: all entries.'),
  service: text('The only source to ask, such as files or dns.'),
  split: text('The separator of fields. Default: a colon for accounts, otherwise white space.'),
  fail_key: flag('Whether a missing key is an error. If not, its entry is None. Default true.'),
});

const ACCOUNT_DATABASES: readonly string[] = ['passwd', 'shadow', 'group', 'gshadow'];

const KEY_NOT_FOUND = 2;

export const getentStep = defineStep({
  name: 'getent',
  module: { result: { names: ({ database }) => [`getent_${database}`] } },
  setsFacts: true,
  summary: 'Reads entries of a name service database into ansible_facts.getent_DATABASE.',
  args,
  examples: [
    `- getent: database=passwd key=deploy
- debug: msg="The home directory is {{ ansible_facts.getent_passwd.deploy[4] }}"`,
  ],
  readsOnly: true,
  look: ({ database, key, service }) => ({ entries: ask(databaseEntries(database, key, service)) }),
  plan({ entries }, { database, key, split, fail_key = true }) {
    if (split === '') return refuse('split is empty', 'Give a separator, or remove the argument.');
    const name = `getent_${database}`;
    if (entries.code === KEY_NOT_FOUND && key !== undefined) {
      const msg = `the database ${database} has no entry ${key}`;
      return fail_key
        ? refuse(msg, 'Check the key, or add fail_key: false.')
        : unchanged(msg, { ansible_facts: { [name]: { [key]: null } }, msg });
    }
    if (entries.code !== 0) return failureOf(entries, database);
    const separator = split ?? (ACCOUNT_DATABASES.includes(database) ? ':' : undefined);
    return unchanged(`sets ${name}`, { ansible_facts: { [name]: byFirstField(entries.stdout, separator) } });
  },
});

function failureOf({ code, stderr }: Answer, database: string): Refuse {
  if (code === 127) return refuse('getent is not installed', 'Install it; on Alpine it is in musl-utils.');
  if (code === 3) return refuse(`the database ${database} cannot be listed`, 'Add a key.');
  const [reason] = stderr.trim().split('\n');
  return refuse(
    `getent cannot read the database ${database}: ${reason || `exit code ${code}`}`,
    'Check database and service; `getent --help` on the host lists the databases.',
  );
}

/** The other fields of each line. As in Ansible, a name that has several lines gets a list of them. */
function byFirstField(stdout: string, separator: string | undefined): Readonly<Record<string, unknown>> {
  const linesByName = new Map<string, (string | Secret)[][]>();
  for (const line of stdout.split('\n').filter((one) => one.trim() !== '')) {
    const [name = '', ...fields] = separator === undefined ? line.trim().split(/\s+/) : line.split(separator);
    linesByName.set(name, [...(linesByName.get(name) ?? []), fields.map(hiddenIfHash)]);
  }
  return Object.fromEntries([...linesByName].map(([name, all]) => [name, all.length === 1 ? all[0] : all]));
}

/** A password hash begins with `$ID$`, after `!` if it is locked (crypt(5)). */
function hiddenIfHash(field: string): string | Secret {
  return /^!*\$\w+\$/.test(field) ? new Secret(field) : field;
}
