import { kept } from '../../core/once-per.ts';
import { Secret, withSecretsAs } from '../../core/secrets/secret.ts';
import { scaled } from '../../core/timeout-factor.ts';
import { UnsafeText } from '../../engine/written-value.ts';
import { Budget } from './budget.ts';
import { converted, literalOf } from './converted.ts';
import { TemplateError } from './error.ts';
import { Evaluator, type Operation, type Vocabulary } from './evaluator.ts';
import { renderingOf } from './failed-template.ts';
import { DATA_FILTERS } from './filters-data.ts';
import { ENCODING_FILTERS } from './filters-encoding.ts';
import { IP_FILTERS } from './filters-ip.ts';
import { LIST_FILTERS } from './filters-list.ts';
import { MAC_FILTERS } from './filters-mac.ts';
import { NUMBER_FILTERS } from './filters-number.ts';
import { PATH_FILTERS, PATH_TESTS } from './filters-path.ts';
import { TEXT_FILTERS } from './filters-text.ts';
import { parseExpression, parseTemplate } from './parser.ts';
import { toPlain } from './plain.ts';
import { printedText, toText } from './python-text.ts';
import { Renderer } from './renderer.ts';
import { OMIT, ScopeContext, type TemplateScope, withSecretsRestored } from './scope.ts';
import { asSecrets } from './secretly.ts';
import type { Block, Expression } from './syntax.ts';
import type { TemplateFile } from './template-file.ts';
import { isTemplate } from './template-text.ts';
import { VALUE_TESTS } from './tests.ts';
import { limitText } from './text-limit.ts';
import { TIME_FILTERS } from './time.ts';
import { defined, dictGet, isMapping, isTrue, LazyMap, toPlainNumber, WholeFloat } from './value.ts';

/** Filters or tests by each of the names in their keys. */
function byName(tables: readonly Readonly<Record<string, Operation>>[]): ReadonlyMap<string, Operation> {
  const all = tables.flatMap((table) => Object.entries(table));
  return new Map(all.flatMap(([names, one]) => names.split(' ').map((name) => [name, one] as const)));
}

export const VOCABULARY: Vocabulary = {
  filter: byName([
    TEXT_FILTERS,
    ENCODING_FILTERS,
    NUMBER_FILTERS,
    LIST_FILTERS,
    DATA_FILTERS,
    IP_FILTERS,
    MAC_FILTERS,
    TIME_FILTERS,
    PATH_FILTERS,
  ]),
  test: byName([VALUE_TESTS, PATH_TESTS]),
};

/** The time limit for a template, including the variables that it references. */
const TIMEOUT_MS = 5000;
const MAX_TEMPLATE_LENGTH = 1024 * 1024;
const MAX_CACHE_ENTRIES = 5000;
/** The maximum depth of variables that reference other variables. More indicates a loop or a mistake. */
const MAX_NESTING = 60;

const parsed = new Map<string, Block>();
const parsedFiles = new Map<string, Map<string, Block>>();
const conditions = new Map<string, Expression>();

/** The outermost template that is being rendered. Its limits include the templates that it needs. */
let running: { readonly budget: Budget; depth: number } | undefined;

/**
 * Renders a string as Ansible does. A single expression keeps its type; a longer template yields a string, unless that parses as
 * a list, a dict or a boolean. A result derived from a Secret is a Secret. `undefined` means `omit`.
 * @throws TemplateError
 */
export function renderTemplate(text: string, scope: TemplateScope): unknown {
  return toPlainNumber(renderValue(text, scope));
}

/** Like `renderTemplate`, but preserves whole floats such as `1.0`. */
export function renderValue(text: string, scope: TemplateScope): unknown {
  return isTemplate(text) ? renderingOf(text, () => rendered(text, scope)) : text;
}

function rendered(text: string, scope: TemplateScope): unknown {
  const block = blockOf(text);
  return withBudget((budget) => {
    const context = new ScopeContext(scope, budget, VOCABULARY, fileBlock);
    const printed = print(block, context);
    const [first] = printed;
    const staysText =
      printed.length === 1 &&
      (context.texts.has(first?.value) ||
        scope.isPlainText?.(first?.value) === true ||
        isRenderedText(block, scope));
    const result = resultOf(block, printed, newlinesAtEnd(text), staysText);
    return result === OMIT ? undefined : result;
  });
}

/** Renders a template file. A result derived from a Secret is a Secret. @throws TemplateError */
export function renderFile(file: TemplateFile, scope: TemplateScope): string | Secret {
  const block = fileBlock(file);
  return withBudget((budget) =>
    joined(
      print(block, new ScopeContext(scope, budget, VOCABULARY, fileBlock, file)),
      newlinesAtEnd(file.text),
    ),
  );
}

/** The syntax tree of a value. @throws TemplateError */
export function blockOf(text: string): Block {
  return parseCached(parsed, withoutLastNewline(text), parseTemplate);
}

/** The syntax tree of a file. @throws TemplateError */
export function fileBlock({ text, whitespace }: TemplateFile): Block {
  const cache = kept(parsedFiles, `${whitespace.trimBlocks} ${whitespace.lstripBlocks}`, () => new Map());
  return parseCached(cache, withoutLastNewline(text), (source) => parseTemplate(source, whitespace));
}

/** Jinja removes the last newline. Ansible then adds newlines until the result ends in as many as the template. */
function withoutLastNewline(text: string): string {
  return text.endsWith('\n') ? text.slice(0, -1) : text;
}

/** Whether a template only references a variable that is itself rendered text, such as `{{ x | to_json }}`. */
function isRenderedText([only]: Block, scope: TemplateScope): boolean {
  const written = only?.kind === 'print' ? writtenValue(only.value, scope) : undefined;
  return written instanceof UnsafeText || (typeof written === 'string' && isTemplate(written));
}

/** The value of `name`, `name.key` or `name['key']` before templating. */
function writtenValue(expression: Expression, scope: TemplateScope): unknown {
  if (expression.kind === 'name') return scope.raw?.(expression.name);
  if (expression.kind !== 'attribute' && expression.kind !== 'index') return undefined;
  const holder = writtenValue(expression.of, scope);
  if (holder instanceof LazyMap || !isMapping(holder)) return undefined;
  if (expression.kind === 'attribute') return dictGet(holder, expression.name);
  return expression.index.kind === 'literal' ? dictGet(holder, expression.index.value) : undefined;
}

/** One piece of a template's output. */
interface Printed {
  readonly value: unknown;
  /** Whether the value was derived from a secret. */
  readonly isSecret: boolean;
  /** The Secret that the value came from. */
  readonly source?: Secret;
}

/** Runs a template, and notes which of its parts come from a secret. */
function print(block: Block, context: ScopeContext): readonly Printed[] {
  const printed: Printed[] = [];
  /** Set once a local variable may hold a secret, which taints all later output. */
  let isTainted = false;
  new Renderer(new Evaluator(context)).render(block, ({ kind }, values) => {
    const { revealed, touchedSecret } = context;
    const isSecret = touchedSecret && kind !== 'text';
    // The output of a loop or condition that read a secret is masked, even if it is not itself a secret.
    const parts = kind === 'print' ? undefined : [...revealed.values()].flatMap((secret) => secret.parts);
    for (const value of values) {
      const source =
        revealed.get(value) ?? (typeof value === 'string' ? new Secret(value, { parts }) : undefined);
      printed.push({ value, isSecret, source: isSecret ? source : undefined });
    }
    if (kind === 'print') context.touchedSecret = isTainted;
    isTainted = context.touchedSecret;
  });
  return printed;
}

/**
 * Evaluates a bare expression as a condition, as in `when`.
 * @throws TemplateError, also for an undefined variable
 */
export function testExpression(text: string, scope: TemplateScope): boolean {
  const expression = parseCached(conditions, text, parseExpression);
  return withBudget((budget) =>
    isTrue(new Evaluator(new ScopeContext(scope, budget, VOCABULARY, fileBlock)).value(expression)),
  );
}

/** The value of a part of a template. A true result derived from a Secret is a Secret. @throws TemplateError, also if it is undefined */
export function evaluateExpression(expression: Expression, scope: TemplateScope): unknown {
  return withBudget((budget) => {
    const context = new ScopeContext(scope, budget, VOCABULARY, fileBlock);
    const value = defined(new Evaluator(context).value(expression));
    return context.touchedSecret && isTrue(value) ? new Secret(toText(value)) : value;
  });
}

function parseCached<T>(cache: Map<string, T>, text: string, parse: (text: string) => T): T {
  const known = cache.get(text);
  if (known !== undefined) return known;
  if (text.length > MAX_TEMPLATE_LENGTH)
    throw new TemplateError('limit', 'the template or expression is longer than 1 MiB');
  const fresh = parse(text);
  if (cache.size >= MAX_CACHE_ENTRIES) cache.clear();
  cache.set(text, fresh);
  return fresh;
}

function withBudget<T>(work: (budget: Budget) => T): T {
  const outermost = running === undefined;
  running ??= { budget: new Budget(scaled(TIMEOUT_MS)), depth: 0 };
  const current = running;
  current.depth += 1;
  try {
    if (current.depth > MAX_NESTING)
      throw new TemplateError('limit', 'variables refer to each other too deeply');
    return work(current.budget);
  } catch (error) {
    if (error instanceof RangeError)
      throw new TemplateError('limit', `the template exceeds a resource limit: ${error.message}`);
    throw error;
  } finally {
    current.depth -= 1;
    if (outermost) running = undefined;
  }
}

function resultOf(block: Block, printed: readonly Printed[], newlines: number, staysText: boolean): unknown {
  if (block.length === 1 && block[0]?.kind === 'print' && newlines === 0) {
    const [{ value, isSecret, source } = { value: null, isSecret: false }] = printed;
    const text = typeof value === 'string' ? value : undefined;
    const result =
      text === undefined
        ? plainOrFloat(withSecretsRestored(value) ?? null)
        : staysText
          ? text
          : literalOf(text);
    if (!isSecret) return result;
    return source?.plain === result ? source : asSecrets(result);
  }
  const text = joined(printed, newlines);
  return staysText ? text : converted(text);
}

function joined(printed: readonly Printed[], newlines: number): string | Secret {
  const text = limitText(printed.map(({ value }) => printedText(value)).join(''));
  const end = '\n'.repeat(Math.max(0, newlines - newlinesAtEnd(text)));
  const secrets = printed.map(secretIn);
  if (secrets.every((secret) => secret === undefined)) return text + end;
  const shown =
    printed.map(({ value }, index) => String(secrets[index] ?? printedText(value))).join('') + end;
  return new Secret(text + end, { shown, parts: secrets.flatMap((secret) => secret?.parts ?? []) });
}

function plainOrFloat(value: unknown): unknown {
  return value instanceof WholeFloat ? value : toPlain(value);
}

/** The Secret that masks a piece of output; `undefined` if nothing in it is sensitive. */
function secretIn({ value, isSecret, source }: Printed): Secret | undefined {
  if (isSecret) return source ?? new Secret(printedText(value));
  const original = withSecretsRestored(value);
  if (original === value) return undefined;
  const parts: string[] = [];
  const plain = withSecretsAs(toPlain(original), (secret) => {
    parts.push(...secret.parts);
    return secret;
  });
  return parts.length === 0 ? undefined : new Secret(printedText(value), { shown: toText(plain), parts });
}

function newlinesAtEnd(text: string): number {
  let count = 0;
  while (text.at(-1 - count) === '\n') count += 1;
  return count;
}
