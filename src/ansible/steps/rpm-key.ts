import { armored, hasKeyId, keyIdOf, type PublicKey, publicKeysOf } from '../../core/archives/openpgp.ts';
import { withHiddenParts } from '../../core/secrets/secret.ts';
import { lines, sh } from '../../core/shell.ts';
import { listed } from '../../core/words.ts';
import { ask, type Fact } from '../../engine/fact.ts';
import { change, defineStep, type Plan, refuse, unchanged } from '../../engine/step.ts';
import { inEnglish } from '../facts/english.ts';
import { argumentsOf, choice, list, text } from './arguments.ts';
import { waitForPackageLockScript } from './package-scripts.ts';
import { runToEnd } from './run-action.ts';
import { isUrl, type SmallFile, smallFile, validateCertsArgument } from './small-file.ts';

const args = argumentsOf(['key'], {
  key: text('A URL or a path on the host; for state: absent also the ID or fingerprint of the key.'),
  state: choice(['present', 'absent'], 'Whether the database of rpm has the key. Default present.'),
  fingerprint: list('Fingerprints that the key must have, or it is not imported.'),
  validate_certs: validateCertsArgument,
});

interface Observed {
  /** `undefined` if the host has no rpm. */
  readonly installed: readonly PublicKey[] | undefined;
  readonly source?: SmallFile;
}

/** Source: `rpm -q gpg-pubkey`, whose descriptions are the armored keys. */
const rpmKeys: Fact<Observed['installed']> = {
  key: 'package:rpm-keys',
  sh: sh`${inEnglish}
if command -v rpm >/dev/null; then echo rpm; rpm -q gpg-pubkey --qf '%{DESCRIPTION}\\n'; fi; true`,
  parse: ({ stdout }) => (stdout === '' ? undefined : publicKeysOf(Buffer.from(stdout))),
};

export const rpmKeyStep = defineStep<typeof args, Observed>({
  name: 'rpm_key',
  summary: 'Imports a signing key into the database of rpm, or removes it.',
  args,
  examples: [
    `- rpm_key:
    key: https://rpm.example.org/public.key
    fingerprint: EBC6 E12C 62B1 C734 026B 2122 A20E 5214 6B8D 79E6`,
  ],
  alters: ['installed'],
  moreHostPaths: ({ key }) => (isUrl(key) || keyIdOf(key) !== undefined ? [] : ['key']),
  look: ({ key, validate_certs }, host) => ({
    installed: ask(rpmKeys),
    ...(keyIdOf(key) === undefined ? { source: ask(smallFile(key, host, validate_certs)) } : {}),
  }),
  plan({ installed, source }, args): Plan<Observed> {
    if (installed === undefined)
      return refuse(
        'the host does not have rpm',
        "Limit the task with `when: ansible_os_family == 'RedHat'`.",
      );
    if (source !== undefined && 'verdict' in source) return source;
    const offered = source === undefined ? [] : publicKeysOf(source);
    const id = keyIdOf(args.key) ?? offered[0]?.id;
    if (id === undefined)
      return refuse(`${withHiddenParts(args.key)} is not an OpenPGP public key`, 'Give the key itself.');
    const found = installed.find((key) => hasKeyId(key, id));
    if (args.state === 'absent')
      return found === undefined ? unchanged(`the key ${id} is absent`) : planRemoval(found, installed);
    if (found !== undefined) return unchanged(`the key ${id} is present`);
    if (offered.length === 0)
      return refuse(`the key ${id} cannot be imported by its ID`, 'Set key to a URL or a path on the host.');
    const fingerprints = offered.flatMap((key) => [key, ...key.subkeys]).map((key) => key.fingerprint);
    const foreign = args.fingerprint?.find((one) => !fingerprints.includes(keyIdOf(one) ?? one));
    if (foreign !== undefined)
      return refuse(
        `the key has the fingerprint ${listed(fingerprints)}, not ${foreign}`,
        'Check fingerprint and the source of the key.',
      );
    return planImport(id, offered, installed);
  },
});

/** The keys that were checked are imported, not a second download. */
function planImport(id: string, keys: readonly PublicKey[], installed: readonly PublicKey[]): Plan<Observed> {
  const script = lines(
    waitForPackageLockScript,
    sh`key=$(mktemp) && trap 'rm -f "$key"' EXIT || exit`,
    sh`printf %s ${keys.map(({ bytes }) => armored(bytes))} >"$key" && rpm --import "$key"`,
  );
  return change(
    `the key ${id} is not imported`,
    [{ ...runToEnd(`import the key ${id}`, script), danger: 'none' }],
    {
      after: { installed: [...installed, ...keys] },
      diff: [{ subject: 'rpm key', before: undefined, after: id }],
    },
  );
}

/** Before rpm 6 a key is a package, whose version is the short ID. */
function planRemoval(key: PublicKey, installed: readonly PublicKey[]): Plan<Observed> {
  const script = sh`${waitForPackageLockScript}
case $(rpm --version) in
  *' '[45].*) rpm --erase --allmatches ${`gpg-pubkey-${key.id.slice(-8).toLowerCase()}`} ;;
  *) rpmkeys --delete ${key.fingerprint} ;;
esac`;
  return change(`the key ${key.id} is imported`, [runToEnd(`remove the key ${key.id}`, script)], {
    after: { installed: installed.filter(({ fingerprint }) => fingerprint !== key.fingerprint) },
    diff: [{ subject: 'rpm key', before: key.id, after: undefined }],
  });
}
