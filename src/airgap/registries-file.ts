import { existsSync } from 'node:fs';
import { type Static, Type } from '@sinclair/typebox';
import { parse } from 'yaml';
import { refuseEncrypted } from '../ansible/inventory/encrypted-file.ts';
import { withKnownCause } from '../ansible/jinja/yaml-finding.ts';
import { readYaml } from '../ansible/jinja/yaml-read.ts';
import { type FleetError, type Place, usageError } from '../core/errors.ts';
import { readNamedFile, userFile } from '../core/readable.ts';
import { SourceText } from '../core/source-text.ts';
import { schemaProblem } from '../k3s/facts/schema-problem.ts';
import type { ImageName } from '../k3s/registries/rules/image-name.ts';
import { wellFormedYaml } from '../k3s/rules/local-text.ts';
import { invalidMirrorEndpoint, invalidRegistriesFile } from './error-codes.ts';
import { type Credentials, credentialsOf } from './registry-access.ts';

const nothing = Type.Null();
const mirror = Type.Object({
  endpoint: Type.Optional(Type.Union([Type.Array(Type.String()), nothing])),
  rewrite: Type.Optional(Type.Union([Type.Record(Type.String(), Type.String()), nothing])),
});
const config = Type.Object({
  auth: Type.Optional(
    Type.Object({
      username: Type.Optional(Type.String()),
      password: Type.Optional(Type.String()),
      auth: Type.Optional(Type.String()),
      identity_token: Type.Optional(Type.String()),
    }),
  ),
  tls: Type.Optional(Type.Object({ ca_file: Type.Optional(Type.String()) })),
});
const schema = Type.Object({
  mirrors: Type.Optional(Type.Union([Type.Record(Type.String(), Type.Union([mirror, nothing])), nothing])),
  configs: Type.Optional(Type.Union([Type.Record(Type.String(), Type.Union([config, nothing])), nothing])),
});

/** Mirrors, passwords and CAs of registries, as in k3s' registries.yaml. @see https://docs.k3s.io/installation/private-registry */
export type RegistriesFile = Static<typeof schema>;

/** One address from which an image can be pulled. */
export interface Endpoint {
  /** `https://mirror.example.org/v2`, without a slash at the end. */
  readonly url: string;
  /** Host and port: the key under `configs`. */
  readonly host: string;
  /** The image's repository at this address. */
  readonly repository: string;
  /** False for the upstream registry itself. */
  readonly isMirror: boolean;
}

/** @throws FleetError REGISTRIES_FILE with the first problem, FILE_UNREADABLE */
export async function readRegistriesFile(path: string): Promise<RegistriesFile> {
  const text = await readNamedFile(
    path,
    "Specify a file in the format of k3s' registries.yaml.",
    userFile.maxBytes,
  );
  const source = new SourceText(path, text);
  refuseEncrypted(source);
  return registriesIn(wellFormedYaml(source), path, { file: path });
}

/**
 * @param name the file or variable name, for errors
 * @throws FleetError REGISTRIES_FILE with the first problem
 */
export function registriesIn(text: string, name: string, where?: Place): RegistriesFile {
  const invalid = (reason?: string): FleetError =>
    usageError({ ...invalidRegistriesFile({ source: name, reason }), where });
  const finding = readYaml(text).findings.find(({ fix }) => fix !== undefined);
  if (finding !== undefined) {
    const isFile = where !== undefined && where.line === undefined && where.file === name;
    const place = isFile ? new SourceText(name, text).place(finding.offset) : where;
    throw usageError({ ...withKnownCause(invalid(), finding), where: place });
  }
  let value: unknown;
  try {
    value = parse(text) ?? {};
  } catch {
    // The parser's message can quote the text, which has passwords.
    throw invalid();
  }
  const problem = schemaProblem(schema, value);
  if (problem !== undefined) throw invalid(problem);
  return value as RegistriesFile;
}

/** Drops the CA files that exist only on the nodes. */
export function withLocalCaFiles({ mirrors, configs }: RegistriesFile): RegistriesFile {
  const usable = Object.entries(configs ?? {}).map(([host, config]) => {
    const file = config?.tls?.ca_file;
    return [host, file === undefined || existsSync(file) ? config : { ...config, tls: {} }] as const;
  });
  return { mirrors, configs: Object.fromEntries(usable) };
}

/** The endpoints to try for an image: the mirrors of its registry, or else of `*`, then the registry itself. */
export function endpointsOf(file: RegistriesFile, image: ImageName): readonly Endpoint[] {
  const chosen = file.mirrors?.[image.registry] ?? file.mirrors?.['*'];
  const mirrored = (chosen?.endpoint ?? []).map((written) =>
    endpoint(written, image.registry, rewritten(image.repository, chosen?.rewrite ?? {})),
  );
  // The only registry whose host name differs from the one in its image names.
  const upstream = image.registry === 'docker.io' ? 'registry-1.docker.io' : image.registry;
  const last = { ...endpoint(`https://${upstream}`, image.registry, image.repository), isMirror: false };
  return [...mirrored.filter(({ url }) => url !== last.url), last];
}

function endpoint(written: string, registry: string, repository: string): Endpoint {
  const url = URL.canParse(written) ? new URL(written) : undefined;
  if (url === undefined || !/^https?:$/.test(url.protocol) || url.username !== '') {
    throw usageError(invalidMirrorEndpoint({ registry }));
  }
  const path = url.pathname.replace(/\/+$/, '');
  return { url: `${url.origin}${path === '' ? '/v2' : path}`, host: url.host, repository, isMirror: true };
}

/** As in k3s, patterns are regular expressions, and the first match counts. */
function rewritten(repository: string, rules: Readonly<Record<string, string>>): string {
  for (const [pattern, replacement] of Object.entries(rules)) {
    const rule = new RegExp(pattern);
    if (rule.test(repository)) return repository.replace(rule, replacement);
  }
  return repository;
}

/** The credentials for a host; `undefined` if the file has none. */
export function credentialsIn(file: RegistriesFile, host: string): Credentials | undefined {
  const auth = file.configs?.[host]?.auth;
  return auth && credentialsOf(auth.identity_token, auth);
}

/** The custom CA file of a host, if it has one. */
export function caFileIn(file: RegistriesFile, host: string): string | undefined {
  return file.configs?.[host]?.tls?.ca_file;
}
