import {
  type Static,
  type TObject,
  type TOptional,
  type TProperties,
  type TSchema,
  type TUnsafe,
  Type,
} from '@sinclair/typebox';
import type { Secret } from '../../core/secrets/secret.ts';
import { listed } from '../../core/words.ts';
import type { PathReading } from '../../engine/tasks/host-paths.ts';

/** Symbols as keys, as TypeBox has them: they survive a spread, and stay out of validation and of the JSON Schema. */
export const isIgnored = Symbol('isIgnored');
export const unsupportedArguments = Symbol('unsupportedArguments');

/** The schema of one argument, with fleet's additions to JSON Schema. */
export interface ArgumentSchema extends TSchema {
  readonly aliases?: readonly string[];
  /** Only for a path: the engine must see it to expand it. Steps fill in other defaults themselves. */
  readonly default?: unknown;
  /** A conversion that JSON Schema cannot describe. */
  readonly reading?: 'mode' | 'secret' | PathReading;
  readonly [isIgnored]?: boolean;
}

/** Optional properties of an argument. `minimum` and `maximum` apply to numbers. */
type ArgumentOptions = Pick<ArgumentSchema, 'aliases'> & {
  readonly minimum?: number;
  readonly maximum?: number;
};

function kindOf<Value>(schema: object) {
  return (description: string, more: ArgumentOptions = {}): TUnsafe<Value> =>
    Type.Unsafe<Value>({ ...schema, description, ...more });
}

/** A string. Numbers and booleans are converted. */
export const text = kindOf<string>({ type: 'string' });

/** A string that may be a `Secret`. */
export const secretText = kindOf<string | Secret>({ type: 'string', reading: 'secret' });

/** A boolean, in any spelling that Ansible accepts. */
export const flag = kindOf<boolean>({ type: 'boolean' });

/** An integer, or a string that contains one. */
export const whole = kindOf<number>({ type: 'integer' });

/** A list of strings, or one comma-separated string. */
export const list = kindOf<readonly string[]>({ type: 'array', items: { type: 'string' } });

export const anything = kindOf<unknown>({});

export const dictionary = kindOf<Readonly<Record<string, unknown>>>({
  type: 'object',
  additionalProperties: true,
});

/** A path on the host. The engine expands it, so the step gets an absolute path. A URL stays as it is. */
export function path(
  description: string,
  more: ArgumentOptions & { readonly default?: string } = {},
): TUnsafe<string> {
  return kindOf<string>({ type: 'string', minLength: 1, reading: 'path' })(
    `${description} A path on the host; \`~\`, \`~user\` and \`$HOME\` are expanded.`,
    more,
  );
}

/** Expanded as a `path`, but a relative path stays relative, as the target of a link or the name of a program must. */
export const linkTarget = kindOf<string>({ type: 'string', reading: 'relative-path' });

/** A string from a fixed set. */
export function choice<const Word extends string>(
  words: readonly Word[],
  description: string,
  more: ArgumentOptions = {},
): TUnsafe<Word> {
  return kindOf<Word>({ type: 'string', enum: [...words] })(description, more);
}

/** Permission bits as text: octal (`'0644'`) or symbolic (`u=rw,g=r,o=r`). */
export function mode(description: string): TUnsafe<string> {
  return kindOf<string>({
    type: 'string',
    reading: 'mode',
    pattern: '^([0-7]{3,4}|[ugoa]*[-+=][rwxXstugo]*([-+=,][ugoa]*[-+=]?[rwxXstugo]*)*|preserve)$',
  })(`${description} Octal in quotes ('0644') or symbolic (u=rw,g=r,o=r).`);
}

export function optional<Value>(schema: TUnsafe<Value>): TOptional<TUnsafe<Value>> {
  return Type.Optional(schema) as TOptional<TUnsafe<Value>>;
}

/** Marks an argument that is accepted and has no effect. A task that sets it gets a warning with its description. */
export function ignored<Value>(schema: TUnsafe<Value>): TUnsafe<Value> {
  return { ...schema, [isIgnored]: true };
}

/** Arguments of Ansible's module that a step lacks. The error for one of the `names` quotes the `text`. */
export interface UnsupportedArguments {
  readonly names: readonly string[];
  readonly text: string;
}

/** @param instead the alternative, as a lower-case clause */
export function notSupported(names: readonly string[], instead?: string): UnsupportedArguments {
  const quoted = listed(names.map((name) => `\`${name}\``));
  return { names, text: `Not supported: ${quoted}${instead === undefined ? '' : `; ${instead}`}.` };
}

/** The values of a shared group of arguments, all optional. */
export type Given<Properties extends TProperties> = {
  readonly [Name in keyof Properties]?: Static<Properties[Name]>;
};

type Schema<RequiredName, Properties extends TProperties> = TObject<{
  [Name in keyof Properties]: Name extends RequiredName ? Properties[Name] : TOptional<Properties[Name]>;
}>;

/**
 * The schema of a step's arguments. An unknown argument is an error that suggests the closest name.
 * @param required the arguments that the step always gets. One with a `default` may be left out
 * @param notes the sentences of the description: requirements, and the features of Ansible's module that this step lacks
 */
export function argumentsOf<const RequiredName extends string, Properties extends TProperties>(
  required: readonly (RequiredName & keyof Properties)[],
  properties: Properties,
  ...notes: readonly (string | UnsupportedArguments)[]
): Schema<RequiredName, Properties> {
  const names: readonly string[] = required;
  const schemas = Object.entries(properties).map(([name, schema]) => [
    name,
    names.includes(name) && schema.default === undefined ? schema : Type.Optional(schema),
  ]);
  return Type.Object(Object.fromEntries(schemas), {
    additionalProperties: false,
    description: notes.map((note) => (typeof note === 'string' ? note : note.text)).join(' ') || undefined,
    [unsupportedArguments]: notes.filter((note) => typeof note !== 'string'),
  }) as unknown as Schema<RequiredName, Properties>;
}
