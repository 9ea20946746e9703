/** A part of a syntax tree. `at` is its offset in the template, for errors. */
type Node<Kind extends string, Parts> = Readonly<{ kind: Kind } & Parts>;

export type Expression =
  | Node<'literal', { value: unknown }>
  | Node<'name', { name: string; at: number }>
  | Node<'list' | 'tuple', { items: readonly Expression[] }>
  | Node<'dict', { entries: readonly (readonly [Expression, Expression])[] }>
  | Node<'attribute', { of: Expression; name: string; at: number }>
  | Node<'index', { of: Expression; index: Expression; at: number }>
  | Node<'slice', { of: Expression; from?: Expression; to?: Expression; step?: Expression; at: number }>
  | Node<'call', { callee: Expression; args: Arguments; at: number }>
  | Node<'filter', { of?: Expression; name: string; args: Arguments; at: number }>
  | Node<'test', { of: Expression; name: string; args: Arguments; negated: boolean; at: number }>
  | Node<'unary', { operator: 'not' | '-' | '+'; of: Expression; at: number }>
  | Node<'binary', { operator: BinaryOperator; left: Expression; right: Expression; at: number }>
  | Node<'logic', { operator: 'and' | 'or'; operands: readonly Expression[] }>
  | Node<'compare', { first: Expression; rest: readonly Comparison[]; at: number }>
  | Node<'concat', { parts: readonly Expression[] }>
  | Node<'choice', { condition: Expression; yes: Expression; no?: Expression; at: number }>;

export type BinaryOperator = '+' | '-' | '*' | '/' | '//' | '%' | '**';
export type CompareOperator = '==' | '!=' | '<' | '<=' | '>' | '>=' | 'in' | 'not in';

/** One step of `a < b < c`. */
export type Comparison = Readonly<{ operator: CompareOperator; right: Expression }>;

/** The arguments of a call by position and by name, with `*` and `**`. */
export interface Arguments {
  readonly positional: readonly Readonly<{ value: Expression; spread: boolean }>[];
  readonly named: readonly Readonly<{ name: string | undefined; value: Expression }>[];
}

/** The target of an assignment: a name, several names, or an attribute of a `namespace()`. */
export type Target =
  | Node<'name', { name: string }>
  | Node<'attribute', { of: string; name: string }>
  | Node<'names', { targets: readonly Target[] }>;

export type Parameter = Readonly<{ name: string; fallback?: Expression }>;

export type Statement =
  | Node<'text', { text: string }>
  | Node<'print', { value: Expression; at: number }>
  | Node<'if', { branches: readonly Branch[]; otherwise?: Block; at: number }>
  | Node<'for', ForParts>
  | Node<'set', { target: Target; value: Expression; at: number }>
  | Node<'setBlock', { target: Target; filters: readonly Expression[]; body: Block }>
  | Node<'with', { bindings: readonly Readonly<{ target: Target; value: Expression }>[]; body: Block }>
  | Node<'filterBlock', { filters: readonly Expression[]; body: Block }>
  | Node<'macro', { name: string; parameters: readonly Parameter[]; body: Block }>
  | Node<'include', { file: Expression; mayBeMissing: boolean; hasContext: boolean; at: number }>
  | Node<'import', { file: Expression; names: readonly Imported[]; hasContext: boolean; at: number }>
  | Node<'callBlock', { parameters: readonly Parameter[]; call: Expression; body: Block; at: number }>;

/** A name of an imported file, or without `name` the whole file. */
export type Imported = Readonly<{ name?: string; as: string }>;

type Branch = Readonly<{ condition: Expression; body: Block }>;

interface ForParts {
  readonly target: Target;
  readonly over: Expression;
  readonly filter?: Expression;
  readonly recursive: boolean;
  readonly body: Block;
  /** The body of `{% else %}`, for a loop without items. */
  readonly otherwise?: Block;
  readonly at: number;
}

export type Block = readonly Statement[];

/** All expressions and statements in a part of a syntax tree, outer ones first. */
export function nodesIn(
  part: unknown,
  found: (Expression | Statement)[] = [],
): readonly (Expression | Statement)[] {
  if (typeof part !== 'object' || part === null) return found;
  const { kind } = part as { readonly kind?: string };
  if (kind !== undefined) found.push(part as Expression | Statement);
  if (kind !== 'literal') for (const inner of Object.values(part)) nodesIn(inner, found);
  return found;
}
