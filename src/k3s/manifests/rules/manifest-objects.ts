import type { SyntaxFinding } from '../../../ansible/jinja/yaml-finding.ts';
import { tooManyEntries } from '../../../ansible/jinja/yaml-limits.ts';
import { asDict, isDict } from '../../../core/dict.ts';
import { reveal, type Secret } from '../../../core/secrets/secret.ts';
import { readGoYaml } from '../../rules/config-yaml.ts';

/** An object in a manifest. Missing string fields are empty. */
export interface ManifestObject {
  readonly apiVersion: string;
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
  readonly spec: Fields;
  readonly fields: Fields;
}

/** Why k3s cannot parse or apply a manifest, regardless of cluster state. Never quotes values, which may be secret. */
export interface ManifestProblem {
  readonly because: string;
  /** In characters from 0. */
  readonly offset: number;
  /** Set if the problem is one of YAML. */
  readonly finding?: SyntaxFinding;
}

export interface ParsedManifest {
  /** Includes objects without an apiVersion or a name. Lists are replaced by their items. */
  readonly objects: readonly ManifestObject[];
  readonly problems: readonly ManifestProblem[];
}

type Fields = Readonly<Record<string, unknown>>;

/**
 * Parses a manifest as k3s' deploy controller does: it splits the text at `---` lines, and needs an object or a list in each part.
 * @param isRelevant selects documents by their text, because parsing YAML takes a second for each megabyte
 */
export function parseManifest(
  content: string | Secret,
  isRelevant = (_document: string): boolean => true,
): ParsedManifest {
  const text = reveal(content);
  const tooLarge = tooManyEntries(text);
  if (tooLarge !== undefined) return { objects: [], problems: [problemOf(tooLarge)] };
  const objects: ManifestObject[] = [];
  const problems: ManifestProblem[] = [];
  let start = 0;
  for (const part of text.split(/(?<=^|\n)(?=---)/)) {
    // Pad with spaces to preserve offsets.
    const document = part.replace(/^---[ \t]*(?:#.*)?(?=\r?\n|$)/, (line) => ' '.repeat(line.length));
    const first = document.search(/^[ \t]*[^\s#]/m);
    if (first >= 0 && isRelevant(document)) {
      const parsed = parseDocument(document, first);
      objects.push(...parsed.objects);
      problems.push(...parsed.problems.map((problem) => ({ ...problem, offset: start + problem.offset })));
    }
    start += part.length;
  }
  return { objects, problems };
}

/** The lines of a document's top-level keys `apiVersion`, `kind` and `metadata`. */
const headLines = /^(?:apiVersion|kind|metadata):.*(?:\r?\n(?:[ \t#].*)?(?=\r?\n|$(?![\s\S])))*/gm;

/** The objects of a manifest without `spec` and the like, which are most of its text. Lists and JSON are parsed whole. */
export function objectHeads(content: string | Secret): readonly ManifestObject[] {
  return reveal(content)
    .split(/(?<=^|\n)(?=---)/)
    .flatMap((document) => {
      const parts = /^items:/m.test(document) ? [] : (document.match(headLines) ?? []);
      const head = parts.length === 3 ? parseManifest(parts.join('\n')) : undefined;
      return (head?.problems.length === 0 ? head : parseManifest(document)).objects;
    });
}

function parseDocument(document: string, first: number): ParsedManifest {
  const { value, findings } = readGoYaml(document);
  const finding = findings.find(({ kind }) => kind !== 'documents');
  if (finding === undefined) return objectsIn(value, first);
  // k3s accepts a look-alike character, so the objects may be in the cluster.
  const objects = finding.kind === 'look-alike' ? objectsIn(value, first).objects : [];
  return { objects, problems: [problemOf(finding)] };
}

function problemOf(finding: SyntaxFinding): ManifestProblem {
  return { because: `it is not valid YAML: ${finding.message}`, offset: finding.offset, finding };
}

function objectsIn(value: unknown, offset: number): ParsedManifest {
  const refused = (because: string): ParsedManifest => ({ objects: [], problems: [{ because, offset }] });
  if (!isDict(value)) return refused('this document is not a Kubernetes object');
  if (textOf(value.kind) === '') return refused('this object has no kind');
  const items = itemsOf(value);
  const because = items.map(whyIncomplete).find((one) => one !== undefined);
  return { objects: items.map(objectOf), problems: because === undefined ? [] : refused(because).problems };
}

/** The items of a list, or else the object itself. Items of a typed list inherit its type. */
function itemsOf(value: Fields): readonly Fields[] {
  const kind = textOf(value.kind);
  const isList = Array.isArray(value.items) || (kind.endsWith('List') && value.metadata === undefined);
  if (!isList) return [value];
  const inherited = { apiVersion: value.apiVersion, kind: kind.replace(/List$/, '') };
  return [value.items ?? []].flat().flatMap((item) => itemsOf({ ...inherited, ...asDict(item) }));
}

function whyIncomplete({ apiVersion, kind, metadata }: Fields): string | undefined {
  if (textOf(kind) === '') return 'an item of this list has no kind';
  if (textOf(apiVersion) === '') return `this ${textOf(kind)} has no apiVersion`;
  const { name, generateName } = asDict(metadata);
  return name === undefined && generateName === undefined
    ? `this ${textOf(kind)} has no metadata.name`
    : undefined;
}

function objectOf(fields: Fields): ManifestObject {
  const { apiVersion, kind, metadata, spec } = fields;
  const { namespace, name } = asDict(metadata);
  return {
    apiVersion: textOf(apiVersion),
    kind: textOf(kind),
    namespace: textOf(namespace),
    name: textOf(name),
    spec: asDict(spec),
    fields,
  };
}

function textOf(value: unknown): string {
  return typeof value === 'string' ? value : '';
}
