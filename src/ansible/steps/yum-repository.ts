import type { Static, TProperties } from '@sinclair/typebox';
import { IniError, parseIni } from '../../core/ini.ts';
import { type Secret, withHiddenParts } from '../../core/secrets/secret.ts';
import { change, defineStep, type Plan, refuse, unchanged } from '../../engine/step.ts';
import { noContent, noFile, touchesOfPath } from '../facts/file.ts';
import { argumentsOf, choice, flag, list, path, text } from './arguments.ts';
import { joinLines, splitLines, unreadable } from './edited-file.ts';
import { attributeArguments, defaultMode, missingAttributes } from './file-attributes.ts';
import { withResult } from './file-result.ts';
import { type FileTarget, fileTargetQueries, planFileWrite } from './file-write.ts';

const described = 'The option of this name in dnf.conf(5) or yum.conf(5).';

function optionsOf(kind: typeof text | typeof flag, names: string): TProperties {
  return Object.fromEntries(names.split(' ').map((name) => [name, kind(described)]));
}

/** The arguments that become options of the same name. */
const repositoryOptions = {
  baseurl: list('The URLs of the repository.'),
  metalink: text('The URL of a metalink file, instead of baseurl.'),
  mirrorlist: text('The URL of a list of mirrors, instead of baseurl.'),
  enabled: flag('Whether dnf uses the repository.'),
  gpgcheck: flag('Whether packages must have a valid signature.'),
  gpgkey: list('The URLs of the signing keys.'),
  exclude: list('Packages that dnf does not take from the repository.', { aliases: ['excludepkgs'] }),
  includepkgs: list('The only packages that dnf takes from the repository.'),
  sslcacert: text(described, { aliases: ['ca_cert'] }),
  sslclientcert: text(described, { aliases: ['client_cert'] }),
  sslclientkey: text(described, { aliases: ['client_key'] }),
  sslverify: flag(described, { aliases: ['validate_certs'] }),
  ...optionsOf(
    flag,
    'async countme enablegroups keepalive module_hotfixes protect repo_gpgcheck s3_enabled skip_if_unavailable ssl_check_cert_permissions',
  ),
  ...optionsOf(
    text,
    'bandwidth cost deltarpm_metadata_percentage deltarpm_percentage failovermethod gpgcakey http_caching include ip_resolve keepcache metadata_expire metadata_expire_filter mirrorlist_expire password priority proxy proxy_password proxy_username retries throttle timeout ui_repoid_vars username',
  ),
};

const args = argumentsOf(
  ['name'],
  {
    name: text('The ID of the repository: the name of its section.'),
    description: text('The name that dnf shows.'),
    state: choice(['present', 'absent'], 'Whether the file has the repository. Default present.'),
    file: text('The name of the file, without `.repo`. Default: name.'),
    reposdir: path('The directory of the file. Default /etc/yum.repos.d.'),
    ...attributeArguments,
    ...repositoryOptions,
  },
  missingAttributes,
);

type Args = Static<typeof args>;

function pathOf({ name, file = name, reposdir = '/etc/yum.repos.d' }: Args): string {
  return `${reposdir.replace(/\/$/, '')}/${file}.repo`;
}

export const yumRepositoryStep = defineStep<typeof args, FileTarget>({
  name: 'yum_repository',
  summary: 'Adds a repository to dnf or yum, or removes it.',
  args,
  examples: [
    `- yum_repository:
    name: example
    description: Packages of Example
    baseurl: https://rpm.example.org/el$releasever/$basearch
    gpgkey: https://rpm.example.org/public.key
    gpgcheck: true`,
  ],
  look: (args) => fileTargetQueries(pathOf(args)),
  plan(observed, args): Plan<FileTarget> {
    const { name, state = 'present', mode, owner, group } = args;
    const path = pathOf(args);
    if (state === 'present' && args.description === undefined)
      return refuse('description is missing', 'Add the name that dnf shows.');
    if (state === 'present' && (args.baseurl ?? args.metalink ?? args.mirrorlist) === undefined)
      return refuse('the repository has no URL', 'Add baseurl, metalink or mirrorlist.');
    const refusal = unreadable(observed, path);
    if (refusal !== undefined) return refusal;
    const result = { repo: name, state };
    const before = observed.content.text ?? '';
    let after: string;
    try {
      after = withSection(before, name, state === 'present' ? settingsOf(args) : undefined);
    } catch (error) {
      if (!(error instanceof IniError)) throw error;
      return refuse(`${path}, line ${error.line}: ${error.message}`, 'Correct the file on the host.');
    }
    if (state === 'absent' && !/^\s*\[/m.test(after)) {
      if (after === before) return unchanged(`${path} does not have ${name}`, result);
      return change(`${name} is the only repository in ${path}`, [{ kind: 'remove', path }], {
        after: { file: noFile, content: noContent },
        touches: touchesOfPath(path),
        result: () => result,
      });
    }
    const content = withHiddenParts(after) as string | Secret;
    const file = { path, content, mode, owner, group, unsafeWrites: args.unsafe_writes, follow: true };
    return withResult(
      planFileWrite(observed, { ...file, newMode: defaultMode(observed.me) }),
      undefined,
      () => result,
    );
  },
});

/** Sorted by name, as Ansible writes them. */
function settingsOf(args: Args): ReadonlyMap<string, string> {
  const given = Object.entries(args).filter(([key]) => Object.hasOwn(repositoryOptions, key));
  const settings = [...given, ['name', args.description] as const].map(([key, value]): [string, string] => {
    const separator = key === 'baseurl' || key === 'gpgkey' ? '\n' : ' ';
    return [key, typeof value === 'boolean' ? String(Number(value)) : [value].flat().join(separator).trim()];
  });
  return new Map(settings.sort(([a], [b]) => (a < b ? -1 : 1)));
}

/** A section that differs moves to the end, as in Ansible. Other sections and their comments stay. @throws IniError */
function withSection(text: string, name: string, settings: ReadonlyMap<string, string> | undefined): string {
  const sections = parseIni(text);
  const defaults = [...(sections.get('DEFAULT') ?? [])].map(([key, { text }]) => [key, text] as const);
  const expected = settings === undefined ? undefined : new Map([...defaults, ...settings]);
  const old = sections.get(name);
  if (
    old?.size === expected?.size &&
    [...(old ?? [])].every(([key, { text }]) => expected?.get(key) === text)
  )
    return text;
  const { lines, ending } = splitLines(text);
  let section: string | undefined;
  const kept = lines.filter((line) => {
    section = /^\[(.+)\]/.exec(line)?.[1] ?? section;
    return section !== name;
  });
  if (settings === undefined) return joinLines(kept, ending);
  const written = [...settings].flatMap(([key, value]) =>
    `${key} = ${value.replaceAll('\n', '\n\t')}`.split('\n'),
  );
  const gap = kept.length === 0 || kept.at(-1) === '' ? [] : [''];
  return joinLines([...kept, ...gap, `[${name}]`, ...written, ''], ending);
}
