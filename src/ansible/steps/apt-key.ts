import type { Static } from '@sinclair/typebox';
import { armored, hasKeyId, keyIdOf, type PublicKey, publicKeysOf } from '../../core/archives/openpgp.ts';
import { withHiddenParts } from '../../core/secrets/secret.ts';
import { listed } from '../../core/words.ts';
import { ask } from '../../engine/fact.ts';
import { defineStep, type Plan, type Refuse, refuse, unchanged } from '../../engine/step.ts';
import {
  type AptFile,
  type AptVariant,
  aptKeyrings,
  aptVariant,
  trustedDirectory,
  trustedKeyring,
} from '../facts/apt-files.ts';
import { type Identity, identity } from '../facts/identity.ts';
import { type AptFileEdit, aptObstacle, editAction, filesAfter, touchesOfEdits } from './apt-file-edit.ts';
import { argumentsOf, choice, path, text } from './arguments.ts';
import { ChangeParts } from './change-parts.ts';
import { isUrl, type SmallFile, smallFile, validateCertsArgument } from './small-file.ts';

const args = argumentsOf([], {
  id: text('The ID or fingerprint of the key. The source must have this key. Default: its first key.'),
  url: text('A URL from which the host downloads the key.'),
  data: text('The key as armored text.'),
  file: path('A file with the key.'),
  keyserver: text('A keyserver from which the host downloads the key with this id.'),
  keyring: path(
    `The keyring. Default: ${trustedKeyring}, or a file in ${trustedDirectory} on systems without apt-key.`,
  ),
  state: choice(['present', 'absent'], 'Whether the keyring has the key. Default present.'),
  validate_certs: validateCertsArgument,
});

type Args = Static<typeof args>;

interface Observed {
  readonly apt: AptVariant;
  readonly keyrings: readonly AptFile[];
  readonly me: Identity;
  readonly source?: SmallFile;
}

/** Keyrings are edited as data, because hosts often lack gpg, and since Debian 13 also apt-key. */
export const aptKeyStep = defineStep<typeof args, Observed>({
  name: 'apt_key',
  summary: 'Adds a signing key to a keyring of apt, or removes it.',
  args: { ...args, dependencies: { keyserver: ['id'] } },
  examples: [
    `- apt_key:
    url: https://apt.example.org/key.asc
    keyring: /etc/apt/keyrings/example.gpg`,
    '- apt_key: id=9FED2BCBDCD29CDF762678CBAED4B06F473041FA state=absent',
  ],
  alters: ['keyrings'],
  look(args, host) {
    const location = args.state === 'absent' && args.id !== undefined ? undefined : locationOf(args);
    return {
      apt: ask(aptVariant),
      keyrings: ask(aptKeyrings(args.keyring)),
      me: ask(identity),
      ...(location === undefined ? {} : { source: ask(smallFile(location, host, args.validate_certs)) }),
    };
  },
  plan(observed, args): Plan<Observed> {
    const { keyrings, me } = observed;
    const obstacle = argumentError(args) ?? aptObstacle(observed.apt, keyrings);
    if (obstacle !== undefined) return obstacle;
    const offered = offeredKeys(observed, args);
    const id = args.id === undefined ? firstId(offered) : (keyIdOf(args.id) ?? '');
    if (typeof id !== 'string') return id;
    const edits = args.state === 'absent' ? removals(keyrings, id) : additions(observed, offered, id, args);
    if ('verdict' in edits) return edits;
    const result = {
      ...{ id: args.id ?? id, key_id: id, fp: id.slice(-16), short_id: id.slice(-8) },
      before: idsIn(keyrings, id),
    };
    const parts = new ChangeParts<Observed>();
    for (const edit of edits) {
      const isAdded = args.state !== 'absent';
      parts.add(`${edit.path} ${isAdded ? 'lacks the current' : 'has the'} key ${id}`, editAction(edit, me));
      parts.diff.push({
        subject: edit.path,
        before: isAdded ? undefined : id,
        after: isAdded ? id : undefined,
      });
    }
    const after = filesAfter(keyrings, edits, me);
    return parts.plan(unchanged(`the key ${id} is ${args.state ?? 'present'}`, result), {
      after: { keyrings: after },
      touches: touchesOfEdits(edits),
      result: () => ({ ...result, after: idsIn(after, id) }),
    });
  },
});

function argumentError(args: Args): Refuse | undefined {
  const sources = (['url', 'data', 'file', 'keyserver'] as const).filter((name) => args[name] !== undefined);
  if (sources.length > 1) return refuse(`${listed(sources)} are mutually exclusive`, 'Keep one of them.');
  if (args.url !== undefined && !isUrl(args.url))
    return refuse(`url ${args.url} is not a URL`, 'Use file for a path on the host.');
  if (args.id !== undefined && keyIdOf(args.id) === undefined)
    return refuse(`id ${args.id} is not a key ID`, 'Give 8, 16 or more hexadecimal digits.');
  return undefined;
}

function locationOf({ url, file, keyserver, id }: Args): string | undefined {
  if (keyserver === undefined) return url !== undefined && isUrl(url) ? url : file;
  // HKP is HTTP, by default on port 11371: https://datatracker.ietf.org/doc/draft-gallagher-openpgp-hkp/
  const [, scheme = 'hkp', server = ''] = /^(?:(\w+):\/\/)?([^/]*)/.exec(keyserver) ?? [];
  const port = scheme === 'hkp' && !/:\d+$/.test(server) ? ':11371' : '';
  return `${scheme.replace('hkp', 'http')}://${server}${port}/pks/lookup?op=get&options=mr&search=0x${keyIdOf(id ?? '')}`;
}

type Offered = readonly [PublicKey, ...PublicKey[]] | Refuse;

function offeredKeys({ source }: Observed, args: Args): Offered {
  const data = args.data === undefined ? source : Buffer.from(args.data);
  if (data === undefined) return refuse('the key has no source', 'Add url, data, file or keyserver.');
  if ('verdict' in data) return data;
  const [first, ...others] = publicKeysOf(data);
  if (first !== undefined) return [first, ...others];
  return refuse(
    `${withHiddenParts(locationOf(args) ?? 'data')} is not an OpenPGP public key`,
    'Give the key itself, armored or binary.',
  );
}

function firstId(offered: Offered): string | Refuse {
  return 'verdict' in offered ? offered : offered[0].id;
}

function keysIn({ bytes }: AptFile): readonly PublicKey[] {
  return bytes === undefined ? [] : publicKeysOf(bytes);
}

/** As in Ansible, the IDs are short if `id` is. */
function idsIn(keyrings: readonly AptFile[], id: string): readonly string[] {
  const all = keyrings.flatMap(keysIn).flatMap((key) => [key, ...key.subkeys]);
  return all.map((key) => key.id.slice(id.length === 8 ? -8 : 0));
}

function editOf(path: string, old: AptFile | undefined, keys: readonly PublicKey[]): AptFileEdit {
  const binary = Buffer.concat(keys.map(({ bytes }) => bytes));
  // apt chooses the format by the extension.
  const bytes = path.endsWith('.asc') && keys.length > 0 ? Buffer.from(armored(binary)) : binary;
  return { path, old, bytes, mode: old?.stat.mode ?? '0644' };
}

function removals(keyrings: readonly AptFile[], id: string): readonly AptFileEdit[] | Refuse {
  const matches = (key: PublicKey): boolean => hasKeyId(key, id);
  const owner = keyrings.flatMap(keysIn).find((key) => matches(key) && !matches({ ...key, subkeys: [] }));
  if (owner !== undefined) return refuse(`${id} is a subkey`, `Remove its primary key, ${owner.id}.`);
  return keyrings
    .filter((file) => keysIn(file).some(matches))
    .map((file) =>
      editOf(
        file.path,
        file,
        keysIn(file).filter((key) => !matches(key)),
      ),
    );
}

/** An installed key is replaced if its owner has signed it again since, for instance to extend its validity. */
function additions(
  { apt, keyrings }: Observed,
  offered: Offered,
  id: string,
  args: Args,
): readonly AptFileEdit[] | Refuse {
  const installed = keyrings.flatMap(keysIn).filter((key) => hasKeyId(key, id));
  if ('verdict' in offered) return installed.length > 0 ? [] : offered;
  const key = offered.find((one) => hasKeyId(one, id));
  if (installed.some(({ signedAt }) => signedAt >= (key?.signedAt ?? 0))) return [];
  if (key === undefined)
    return refuse(
      `the source has the key ${listed(offered.map(({ fingerprint }) => fingerprint))}, not ${id}`,
      'Check id and the source of the key.',
    );
  const path =
    args.keyring ?? (apt === 'with-apt-key' ? trustedKeyring : `${trustedDirectory}/${key.id}.gpg`);
  const old = keyrings.find((file) => file.path === path);
  const present = old === undefined ? [] : keysIn(old);
  if (present.length === 0 && (old?.bytes?.length ?? 0) > 0)
    return refuse(
      `${path} is not a keyring that apt can read`,
      'Remove the file, or choose another keyring.',
    );
  // A keyserver is not trusted to send only what was requested.
  const added = args.keyserver === undefined ? offered : [key];
  const kept = present.filter(({ fingerprint }) => !added.some((one) => one.fingerprint === fingerprint));
  return [editOf(path, old, [...kept, ...added])];
}
