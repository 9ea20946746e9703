import { kept } from '../../core/once-per.ts';
import { TemplateError } from './error.ts';

/**
 * The parameters that fleet implements, by the names of Ansible, Jinja and Python. After `|` they can be given by name only, before
 * `/` by position only. `*` takes any number of positional arguments, `**` any named ones. A key lists all names of an operation;
 * one that is not listed takes no arguments.
 */
type Signatures = Readonly<Record<string, string>>;

const JSON_OPTIONS = 'ensure_ascii vault_to_text preprocess_unsafe';
const YAML_OPTIONS = 'width sort_keys default_flow_style explicit_start explicit_end';

const FILTERS: Signatures = {
  attr: 'name',
  'b64decode b64encode': 'encoding urlsafe',
  batch: 'linecount fill_with',
  center: 'width',
  cidr_merge: 'action',
  combinations: 'r',
  combine: '* | recursive list_merge',
  comment: 'style | decoration prefix postfix beginning end prefix_count postfix_count newline',
  'default d': 'default_value boolean',
  'dict2items items2dict': 'key_name value_name',
  dictsort: 'case_sensitive by reverse',
  'difference intersect symmetric_difference union': 'b',
  extract: 'container morekeys',
  filesizeformat: 'binary',
  flatten: 'levels skip_nulls',
  float: 'default',
  'format map reject rejectattr select selectattr': '* **',
  groupby: 'attribute default case_sensitive',
  hash: 'hashtype',
  human_readable: 'isbits unit',
  human_to_bytes: 'default_unit isbits',
  'hwaddr macaddr ipaddr ipv4 ipv6 nthhost slaac urlsplit': 'query',
  indent: 'width first blank',
  int: 'default base',
  ipmath: 'amount',
  // ansible.utils takes a third argument too, and drops it.
  ipsubnet: 'query index alias',
  join: 'd attribute',
  json_query: 'expr',
  'log root': 'base',
  mandatory: 'msg',
  'max min unique': 'case_sensitive attribute',
  'network_in_network network_in_usable': 'test',
  password_hash: 'hashtype salt salt_size rounds ident',
  permutations: 'r',
  pow: 'y',
  product: '* | repeat',
  random: 'start step seed',
  reduce_on_network: 'network',
  regex_escape: 're_type',
  regex_findall: 'regex multiline ignorecase',
  regex_replace: 'pattern replacement ignorecase multiline count mandatory_count',
  regex_search: 'regex * | ignorecase multiline',
  rekey_on_member: 'key duplicates',
  relpath: 'start',
  replace: 'old new count',
  round: 'precision method',
  shuffle: 'seed',
  slice: 'slices fill_with',
  sort: 'reverse case_sensitive attribute',
  split: 'sep maxsplit',
  strftime: 'second utc',
  subelements: 'subelements skip_missing',
  sum: 'attribute start',
  ternary: 'true_val false_val none_val',
  to_datetime: 'format',
  to_json: `| indent sort_keys separators ${JSON_OPTIONS}`,
  to_nice_json: `indent sort_keys | ${JSON_OPTIONS}`,
  to_nice_yaml: `indent | ${YAML_OPTIONS}`,
  to_uuid: 'namespace',
  to_yaml: `| indent ${YAML_OPTIONS}`,
  tojson: 'indent',
  trim: 'chars',
  truncate: 'length killwords end leeway',
  wordwrap: 'width break_long_words wrapstring break_on_hyphens',
  zip: '* | strict',
  zip_longest: '* | fillvalue',
};

const TESTS: Signatures = {
  '== eq equalto != ne < lt lessthan <= le > gt greaterthan >= ge sameas': 'other',
  contains: 'item',
  divisibleby: 'num',
  'falsy truthy': 'convert_bool',
  in: 'seq',
  'match search': 'pattern ignorecase multiline',
  regex: 'pattern ignorecase multiline match_type',
  'same_file is_same_file': 'file',
  'subset issubset superset issuperset': 'b',
  'uri url': 'schemes',
  'version version_compare': 'version operator strict version_type',
};

/** Methods of the same name share their parameters across types. Stricter ones check their arguments themselves. */
const METHODS: Signatures = {
  'append extend format_map join partition removeprefix removesuffix rpartition zfill': 'value /',
  'center ljust rjust': 'width fillchar /',
  'count endswith find index rfind startswith': 'value start end /',
  encode: 'encoding',
  expandtabs: 'tabsize',
  format: '* **',
  'get pop setdefault': 'key default /',
  insert: 'index value /',
  isoformat: 'sep timespec',
  'lstrip rstrip strip': 'chars /',
  replace: 'old new count /',
  'rsplit split': 'sep maxsplit',
  splitlines: 'keepends',
  strftime: 'format /',
  update: 'other / **',
};

const FUNCTIONS: Signatures = {
  cycler: '*',
  'dict namespace': 'items / **',
  joiner: 'sep',
  now: 'utc fmt',
  range: 'start stop step /',
  undef: 'hint',
};

const LOOKUP_OPTIONS = '* | wantlist errors allow_unsafe';
const LOOKUPS: Signatures = {
  'cartesian dict fileglob flattened indexed_items input inventory_hostnames items list': LOOKUP_OPTIONS,
  'nested random_choice setting subelements together unvault varnames': LOOKUP_OPTIONS,
  'env vars': `${LOOKUP_OPTIONS} default`,
  file: `${LOOKUP_OPTIONS} lstrip rstrip`,
  first_found: `${LOOKUP_OPTIONS} files paths skip`,
  ini: `${LOOKUP_OPTIONS} file section type re default encoding case_sensitive allow_no_value allow_none interpolation`,
  merge_variables: `${LOOKUP_OPTIONS} pattern_type initial_value override groups`,
  password: `${LOOKUP_OPTIONS} length chars seed`,
  random_string: `${LOOKUP_OPTIONS} length upper lower numbers special min_numeric min_upper min_lower min_special override_special override_all ignore_similar_chars similar_chars base64`,
  sequence: `${LOOKUP_OPTIONS} start end count stride format`,
  template: `${LOOKUP_OPTIONS} template_vars convert_data`,
};

const TABLES = { filter: FILTERS, test: TESTS, method: METHODS, function: FUNCTIONS, lookup: LOOKUPS };

export type CallableKind = keyof typeof TABLES;

interface Signature {
  readonly maxPositional: number;
  /** `undefined`: any name. */
  readonly names: readonly string[] | undefined;
}

const parsed = new Map<string, Signature>();

function signatureOf(kind: CallableKind, name: string): Signature {
  return kept(parsed, `${kind} ${name}`, () => {
    const text = Object.entries(TABLES[kind]).find(([names]) => names.split(' ').includes(name))?.[1] ?? '';
    const words = (part = ''): readonly string[] => part.match(/\w+/g) ?? [];
    const [positional = ''] = text.split('|');
    return {
      maxPositional: positional.split(' ').includes('*') ? Infinity : words(positional).length,
      names: text.endsWith('**') ? undefined : words(text.split('/').at(-1)),
    };
  });
}

/** `ansible.utils.ipaddr` becomes `ipaddr`. */
export function withoutCollection(name: string): string {
  return name.replace(/^.*\./, '');
}

export const LOOKUP_NAMES: readonly string[] = Object.keys(LOOKUPS)
  .flatMap((names) => names.split(' '))
  .sort();

/** The error for a call with this number of positional arguments and these named ones; `undefined` for a valid call. */
export function argumentError(
  kind: CallableKind,
  name: string,
  positional: number,
  named: Iterable<string>,
): string | undefined {
  const { maxPositional, names } = signatureOf(kind, name);
  if (positional > maxPositional)
    return `the ${kind} '${name}' takes ${maxPositional === 0 ? 'no' : `at most ${maxPositional}`} positional arguments, not ${positional}`;
  const unknown = names && [...named].find((given) => !names.includes(given));
  if (unknown === undefined) return undefined;
  return `the ${kind} '${name}' has no argument '${unknown}' in fleet; it takes ${names?.join(', ') || 'none by name'}`;
}

/** @throws TemplateError for arguments that would be ignored */
export function checkCall(
  kind: CallableKind,
  name: string,
  args: readonly unknown[],
  named: ReadonlyMap<string, unknown>,
): void {
  if (args.length + named.size === 0) return;
  const error = argumentError(kind, name, args.length, named.keys());
  if (error !== undefined) throw new TemplateError('failed', error);
}

/** Ansible lookups with effects outside the inventory, and their alternatives. */
const REFUSED_LOOKUPS: Readonly<Record<string, string>> = {
  pipe: 'templates run no programs; use a dynamic inventory or -e',
  url: 'templates make no network calls',
};

/** The error for a lookup that fleet does not have. */
export function whyNoLookup(name: string): string | undefined {
  if (Object.hasOwn(REFUSED_LOOKUPS, name))
    return `lookup('${name}') is not supported: ${REFUSED_LOOKUPS[name]}`;
  if (LOOKUP_NAMES.includes(name)) return undefined;
  return `there is no lookup('${name}'); known are: ${LOOKUP_NAMES.join(', ')}`;
}
