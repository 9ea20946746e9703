import { Ajv, type ErrorObject, type Options, type ValidateFunction } from 'ajv';

/** The errors of a value against a schema; none if it is valid. */
export type ProblemsBySchema = (schema: object, value: unknown) => readonly ErrorObject[];

/**
 * Validates values against fleet's built-in schemas, most of which are used only a few times in a run. A value that simple rules find valid
 * never reaches ajv, because ajv needs longer to compile a schema than a host to run a step. The schemas themselves are not validated,
 * and their compiled code is not optimised.
 */
export function builtinSchemaValidator(options: Options = {}): ProblemsBySchema {
  let ajv: Ajv | undefined;
  const compiled = new WeakMap<object, ValidateFunction>();
  return (schema, value) => {
    if (passesSimpleRules(schema, value)) return [];
    ajv ??= new Ajv({ code: { optimize: false }, validateSchema: false, strict: false, ...options });
    const validate = compiled.get(schema) ?? ajv.compile(schema);
    compiled.set(schema, validate);
    return validate(value) ? [] : (validate.errors ?? []);
  };
}

/** Placeholder for a value that is not known yet; counts as valid. If another value is wrong, ajv reports this one too. */
export const undecided = Symbol('a value that is not known yet');

type Rule = (keywordValue: never, value: unknown, schema: Readonly<Record<string, unknown>>) => boolean;

const types: Readonly<Record<string, (value: unknown) => boolean>> = {
  string: (value) => typeof value === 'string',
  boolean: (value) => typeof value === 'boolean',
  number: (value) => Number.isFinite(value) || typeof value === 'bigint',
  integer: (value) => Number.isInteger(value) || typeof value === 'bigint',
  null: (value) => value === null,
  array: Array.isArray,
  object: hasObjectType,
};

/** Keywords without a rule: descriptions, and fleet's custom annotations. */
const annotations = ['aliases', 'default', 'description', 'example', 'reading', 'scope', 'secret'];

/** The most frequent keywords of our schemas. A schema with any other keyword goes to ajv. */
const rules: Readonly<Record<string, Rule>> = {
  ...Object.fromEntries(annotations.map((keyword) => [keyword, () => true])),
  type: (keywordValue: string | readonly string[], value) =>
    [keywordValue].flat().some((name) => types[name]?.(value)),
  enum: (keywordValue: readonly unknown[], value) => keywordValue.includes(value),
  pattern: (keywordValue: string, value) =>
    typeof value !== 'string' || new RegExp(keywordValue, 'u').test(value),
  minLength: (keywordValue: number, value) => typeof value !== 'string' || [...value].length >= keywordValue,
  minimum: (keywordValue: number, value) => !isNumber(value) || value >= keywordValue,
  maximum: (keywordValue: number, value) => !isNumber(value) || value <= keywordValue,
  anyOf: (keywordValue: readonly object[], value) =>
    keywordValue.some((one) => passesSimpleRules(one, value)),
  items: (keywordValue: object, value) =>
    !Array.isArray(value) || value.every((item) => passesSimpleRules(keywordValue, item)),
  required: (keywordValue: readonly string[], value) =>
    !hasObjectType(value) || keywordValue.every((name) => value[name] !== undefined),
  dependencies: (keywordValue: Readonly<Record<string, readonly string[]>>, value) =>
    !hasObjectType(value) ||
    Object.entries(keywordValue).every(
      ([name, needed]) => value[name] === undefined || needed.every((other) => value[other] !== undefined),
    ),
  properties: (keywordValue: Readonly<Record<string, object>>, value) =>
    !hasObjectType(value) ||
    Object.entries(value).every(
      ([name, one]) =>
        !Object.hasOwn(keywordValue, name) || passesSimpleRules(keywordValue[name] as object, one),
    ),
  additionalProperties: (keywordValue: boolean | object, value, { properties = {} }) =>
    keywordValue === true ||
    !hasObjectType(value) ||
    Object.keys(value).every((name) => Object.hasOwn(properties as object, name)),
};

function isNumber(value: unknown): value is number | bigint {
  return typeof value === 'number' || typeof value === 'bigint';
}

/** Must agree with ajv, for which instances of classes are objects too. */
function hasObjectType(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** Whether the simple rules find the value valid. If not, ajv decides. */
function passesSimpleRules(schema: object, value: unknown): boolean {
  return (
    value === undecided ||
    Object.entries(schema).every(([keyword, keywordValue]) =>
      rules[keyword]?.(keywordValue as never, value, schema as Readonly<Record<string, unknown>>),
    )
  );
}
