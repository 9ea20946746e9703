import { type Static, Type } from '@sinclair/typebox';
import { isArmored, publicKeysOf } from '../../core/archives/openpgp.ts';
import { type Secret, withHiddenParts } from '../../core/secrets/secret.ts';
import { ask, type Queries } from '../../engine/fact.ts';
import { defineStep, type Plan, refuse, unchanged } from '../../engine/step.ts';
import { sourcesDirectory } from '../facts/apt-files.ts';
import {
  type Content,
  digestOf,
  type FileState,
  fileAt,
  noContent,
  noFile,
  touchesOfPath,
} from '../facts/file.ts';
import { argumentsOf, choice, flag, list, mode, text, whole } from './arguments.ts';
import { ChangeParts } from './change-parts.ts';
import { pathInfo, withResult } from './file-result.ts';
import { type FileTarget, fileTargetQueries, planFileWrite } from './file-write.ts';
import { isUrl, type SmallFile, smallFile } from './small-file.ts';

const keyringsDirectory = '/etc/apt/keyrings';

const field = (name: string): string => `The field ${name} of sources.list(5).`;

const args = argumentsOf(['name'], {
  name: text(`The name of the source, and in lower case of its file in ${sourcesDirectory}.`),
  state: choice(['present', 'absent'], 'Whether the file and its downloaded key exist. Default present.'),
  mode: mode('Permission bits of the file. Default 0644.'),
  uris: list('The URLs of the repository.'),
  suites: list('Suites, such as bookworm, or a path that ends with a slash.'),
  components: list('Components, such as main.'),
  architectures: list('The architectures to download. Default: those of the host.'),
  types: Type.Unsafe<readonly string[]>({
    type: 'array',
    items: { type: 'string', enum: ['deb', 'deb-src'] },
    description: '`deb` (the default), `deb-src`, or both.',
  }),
  signed_by: text(
    `The signing key: a path on the host, a fingerprint, armored text, or a URL that the host downloads into ${keyringsDirectory}.`,
  ),
  enabled: flag('Whether apt uses the source.'),
  trusted: flag('Whether apt trusts the source without a signature.'),
  allow_downgrade_to_insecure: flag(field('Allow-Downgrade-To-Insecure')),
  allow_insecure: flag(field('Allow-Insecure')),
  allow_weak: flag(field('Allow-Weak')),
  by_hash: flag(field('By-Hash')),
  check_date: flag(field('Check-Date')),
  check_valid_until: flag(field('Check-Valid-Until')),
  date_max_future: whole(field('Date-Max-Future')),
  inrelease_path: text(field('InRelease-Path')),
  languages: list(field('Languages')),
  pdiffs: flag(field('PDiffs')),
  targets: list(field('Targets')),
});

type Args = Static<typeof args>;

interface Observed extends FileTarget {
  /** The two files that a downloaded key can be in, and their digests. */
  readonly asc: FileState;
  readonly gpg: FileState;
  readonly ascDigest?: Content;
  readonly gpgDigest?: Content;
  readonly keyrings?: FileState;
  readonly download?: SmallFile;
}

function pathsOf({ name }: Args): Readonly<Record<'dest' | 'asc' | 'gpg', string>> {
  const slug = name
    .toLowerCase()
    .replace(/[_\s]+/g, '-')
    .replace(/[^a-z\d-]/g, '');
  const key = `${keyringsDirectory}/${slug}`;
  return { dest: `${sourcesDirectory}/${slug}.sources`, asc: `${key}.asc`, gpg: `${key}.gpg` };
}

export const deb822RepositoryStep = defineStep<typeof args, Observed>({
  name: 'deb822_repository',
  summary: 'Writes or removes a source of apt in the deb822 format, and downloads its key.',
  args,
  examples: [
    `- deb822_repository:
    name: example
    uris: https://apt.example.org/debian
    suites: stable
    components: main
    signed_by: https://apt.example.org/key.asc`,
  ],
  look(args, host): Queries<Observed> {
    const { dest, asc, gpg } = pathsOf(args);
    const { signed_by = '' } = args;
    const queries = { ...fileTargetQueries(dest), asc: ask(fileAt(asc)), gpg: ask(fileAt(gpg)) };
    if (args.state === 'absent' || !isUrl(signed_by)) return queries;
    return {
      ...queries,
      ascDigest: ask(digestOf(asc)),
      gpgDigest: ask(digestOf(gpg)),
      keyrings: { ...ask(fileAt(keyringsDirectory)), isContext: true },
      download: { ...ask(smallFile(signed_by, host)), isContext: true },
    };
  },
  plan(observed, args): Plan<Observed> {
    if (args.state === 'absent') return planAbsent(observed, args);
    const paths = pathsOf(args);
    const { download, me, keyrings = noFile } = observed;
    const parts = new ChangeParts<Observed>();
    let signedBy = args.signed_by;
    if (download !== undefined) {
      if ('verdict' in download) return download;
      if (publicKeysOf(download).length === 0)
        return refuse(
          `${withHiddenParts(signedBy ?? '')} is not an OpenPGP public key`,
          'Correct signed_by.',
        );
      const kind = isArmored(download) ? 'asc' : 'gpg';
      signedBy = paths[kind];
      const site = {
        file: observed[kind],
        content: observed[`${kind}Digest`] ?? noContent,
        parent: keyrings,
        me,
      };
      const key = { path: signedBy, content: download, mode: '0644', makeParents: { mode: '0755' } };
      parts.join(planFileWrite(site, { ...key, confidential: true }));
    }
    const repo = stanzaOf({ ...args, signed_by: signedBy });
    const content = withHiddenParts(repo) as string | Secret;
    parts.join(planFileWrite(observed, { path: paths.dest, content, mode: args.mode ?? '0644' }));
    const subject = { path: paths.dest, now: observed.file };
    const result = {
      repo: content,
      dest: paths.dest,
      key_filename: signedBy?.startsWith('/') ? signedBy : null,
    };
    const plan = parts.plan(unchanged(`${paths.dest} is up to date`), {
      touches: Object.values(paths).flatMap((path) => touchesOfPath(path)),
    });
    return withResult(plan, subject, ({ file }) => ({ ...result, ...pathInfo(file) }));
  },
});

function planAbsent({ file, asc, gpg }: Observed, args: Args): Plan<Observed> {
  const paths = pathsOf(args);
  const parts = new ChangeParts<Observed>();
  for (const [path, { self }] of [
    [paths.dest, file],
    [paths.asc, asc],
    [paths.gpg, gpg],
  ] as const)
    if (self !== undefined) parts.add(`${path} exists`, { kind: 'remove', path });
  const result = { repo: null, dest: paths.dest, key_filename: paths.gpg };
  return parts.plan(unchanged(`${paths.dest} does not exist`, result), {
    after: { file: noFile, content: noContent, asc: noFile, gpg: noFile },
    touches: Object.values(paths).flatMap((path) => touchesOfPath(path)),
    result: () => result,
  });
}

const fieldNames: Readonly<Record<string, string>> = { name: 'X-Repolib-Name', uris: 'URIs' };

/** The same bytes as Ansible writes, so that a file does not change when the tool does. */
function stanzaOf({ state: _, mode: __, ...fields }: Args): string {
  return Object.entries({ types: ['deb'], ...fields })
    .filter(([, value]) => value !== undefined)
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([key, value]) => {
      const name =
        fieldNames[key] ?? key.replaceAll('_', '-').replace(/\b\w/g, (first) => first.toUpperCase());
      return `${name}:${fieldValue(value)}\n`;
    })
    .join('');
}

function fieldValue(value: unknown): string {
  const text = typeof value === 'boolean' ? (value ? 'yes' : 'no') : [value].flat().join(' ');
  if (!text.includes('\n')) return text === '' ? '' : ` ${text}`;
  const lines = text.trim().split('\n');
  return lines.map((line) => `\n    ${line.trim() || '.'}`).join('');
}
