import { encodingError } from './encodings.ts';
import { FUNCTIONS } from './functions.ts';
import { isMethodName } from './methods.ts';
import { argumentError, type CallableKind, LOOKUP_NAMES, withoutCollection } from './signatures.ts';
import { type Arguments, type Block, type Expression, nodesIn, type Statement } from './syntax.ts';
import { VOCABULARY } from './template.ts';

/** A template feature that fleet does not support. */
export interface Unsupported {
  readonly message: string;
  /** For a name that does not exist. */
  readonly unknown?: {
    readonly kind: CallableKind;
    readonly name: string;
    readonly known: readonly string[];
  };
  /** The offset in the template. */
  readonly at: number;
}

/** The result of analysing a template without rendering it. */
export interface Inspection {
  readonly unsupported: readonly Unsupported[];
  /** The variables that the template references. */
  readonly variables: ReadonlySet<string>;
  /** The variables `ansible_…` and the keys of `ansible_facts` under the same names, each with an offset in the template. */
  readonly facts: ReadonlyMap<string, number>;
  /** The names that the template assigns, which included files can see. */
  readonly locals: ReadonlySet<string>;
  /** The constant file names in `include` and `import`, and in `lookup('template')`. */
  readonly included: readonly string[];
  readonly lookedUp: readonly string[];
}

const NAMES = { filter: [...VOCABULARY.filter.keys()].sort(), test: [...VOCABULARY.test.keys()].sort() };
const LOOKUP_FUNCTIONS = ['lookup', 'query', 'q'];
/** The methods of `loop` and `cycler()`. */
const OTHER_METHODS = ['cycle', 'changed', 'next', 'reset'];
/** Filters that apply a filter or test, and the position of its name. */
const HIGHER_ORDER_FILTERS: ReadonlyMap<string, readonly ['filter' | 'test', number]> = new Map([
  ['map', ['filter', 0]],
  ['select', ['test', 0]],
  ['reject', ['test', 0]],
  ['selectattr', ['test', 1]],
  ['rejectattr', ['test', 1]],
]);

/** @param outer the local names of the files that include it */
export function inspect(tree: Block | Expression, outer: ReadonlySet<string> = new Set()): Inspection {
  const nodes = nodesIn(tree);
  const locals = new Set([...outer, 'loop', 'caller', 'varargs', 'kwargs', ...nodes.flatMap(namesSetBy)]);
  const modules = new Set([
    ...outer,
    ...nodes.flatMap((node) => (node.kind === 'import' ? namesSetBy(node) : [])),
  ]);
  return {
    unsupported: nodes.flatMap((node) => {
      if (node.kind === 'call') return callProblems(node, locals, modules);
      return node.kind === 'filter' || node.kind === 'test'
        ? operationProblems(node.kind, node.name, node.args, node.at)
        : [];
    }),
    variables: new Set(
      nodes.flatMap((node) =>
        node.kind === 'name' && !locals.has(node.name) ? node.name : constantTerm(node, 'setting'),
      ),
    ),
    facts: new Map(nodes.flatMap(factOf)),
    locals,
    included: nodes.flatMap((node) => ('file' in node ? (constantText(node.file) ?? []) : [])),
    lookedUp: nodes.flatMap((node) => constantTerm(node, 'template')),
  };
}

function namesSetBy(node: Expression | Statement): readonly string[] {
  if (node.kind === 'import') return node.names.map(({ as }) => as);
  const targets =
    'target' in node ? node.target : 'bindings' in node ? node.bindings.map(({ target }) => target) : [];
  return [
    ...nodesIn(targets).flatMap((target) => (target.kind === 'name' ? target.name : [])),
    ...('parameters' in node ? node.parameters.map(({ name }) => name) : []),
    ...(node.kind === 'macro' ? [node.name] : []),
  ];
}

function factOf(node: Expression | Statement): readonly (readonly [string, number])[] {
  if (node.kind === 'name') return node.name.startsWith('ansible_') ? [[node.name, node.at]] : [];
  if (node.kind !== 'attribute' && node.kind !== 'index') return [];
  const key = node.kind === 'attribute' ? node.name : constantText(node.index);
  const isFact = node.of.kind === 'name' && node.of.name === 'ansible_facts' && key !== undefined;
  return isFact ? [[`ansible_${key}`, node.at]] : [];
}

function constantText(expression: Expression | undefined): string | undefined {
  return expression?.kind === 'literal' && typeof expression.value === 'string'
    ? expression.value
    : undefined;
}

/** The name of the lookup that a node calls, if it is a constant. */
export function lookupOf(node: Expression | Statement): string | undefined {
  if (node.kind !== 'call' || node.callee.kind !== 'name' || !LOOKUP_FUNCTIONS.includes(node.callee.name))
    return undefined;
  const name = constantText(node.args.positional[0]?.value);
  return name === undefined ? undefined : withoutCollection(name);
}

/** The first term of a call of this lookup, if it is a constant. */
function constantTerm(node: Expression | Statement, lookup: string): string | readonly never[] {
  if (node.kind !== 'call' || lookupOf(node) !== lookup) return [];
  return constantText(node.args.positional[1]?.value) ?? [];
}

function unknown(
  kind: CallableKind,
  name: string,
  known: readonly string[],
  at: number,
): readonly Unsupported[] {
  return [{ message: `there is no ${kind} '${name}'`, unknown: { kind, name, known }, at }];
}

function argumentProblems(
  kind: CallableKind,
  name: string,
  { positional, named }: Arguments,
  at: number,
): readonly Unsupported[] {
  const names = named.flatMap((one) => one.name ?? []);
  const given =
    named.find((one) => one.name === 'encoding')?.value ??
    (/^b64/.test(name) ? positional[0]?.value : undefined);
  const encoding = constantText(given);
  const message =
    argumentError(kind, name, positional.filter(({ spread }) => !spread).length, names) ??
    (encoding !== undefined && /^b64/.test(name) ? encodingError(encoding) : undefined);
  return message === undefined ? [] : [{ message, at }];
}

function operationProblems(
  kind: 'filter' | 'test',
  name: string,
  args: Arguments,
  at: number,
): readonly Unsupported[] {
  if (!NAMES[kind].includes(name)) return unknown(kind, name, NAMES[kind], at);
  const [innerKind, place = 0] = (kind === 'filter' && HIGHER_ORDER_FILTERS.get(name)) || [];
  const inner = constantText(args.positional[place]?.value);
  if (innerKind === undefined || inner === undefined) return argumentProblems(kind, name, args, at);
  return operationProblems(
    innerKind,
    withoutCollection(inner),
    { ...args, positional: args.positional.slice(place + 1) },
    at,
  );
}

function callProblems(
  call: Extract<Expression, { kind: 'call' }>,
  locals: ReadonlySet<string>,
  modules: ReadonlySet<string>,
): readonly Unsupported[] {
  const { callee, args, at } = call;
  if (callee.kind === 'attribute') {
    const isOfModule = callee.of.kind === 'name' && modules.has(callee.of.name);
    if (isOfModule || OTHER_METHODS.includes(callee.name) || locals.has(callee.name)) return [];
    return isMethodName(callee.name)
      ? argumentProblems('method', callee.name, args, at)
      : unknown('method', callee.name, [], at);
  }
  if (callee.kind !== 'name' || locals.has(callee.name)) return [];
  if (Object.hasOwn(FUNCTIONS, callee.name)) return argumentProblems('function', callee.name, args, at);
  if (!LOOKUP_FUNCTIONS.includes(callee.name))
    return unknown('function', callee.name, [...Object.keys(FUNCTIONS), ...LOOKUP_FUNCTIONS], at);
  const name = lookupOf(call);
  if (name === undefined) return [];
  if (name === 'password' && !leadingText(args.positional[1]?.value).startsWith('/dev/null')) {
    const message = "lookup('password') is not supported for another file than /dev/null";
    return [{ message, unknown: { kind: 'lookup', name, known: [] }, at }];
  }
  if (LOOKUP_NAMES.includes(name)) return argumentProblems('lookup', name, args, at);
  const message = `lookup('${name}') is not supported`;
  return [{ message, unknown: { kind: 'lookup', name, known: LOOKUP_NAMES }, at }];
}

/** The constant that a text begins with: `a` in `'a' ~ b`. */
function leadingText(node: Expression | undefined): string {
  if (node?.kind === 'concat') return leadingText(node.parts[0]);
  if (node?.kind === 'binary') return leadingText(node.left);
  return constantText(node) ?? '';
}
