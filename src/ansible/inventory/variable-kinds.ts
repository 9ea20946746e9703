import { type SchemaOptions, type TSchema, Type } from '@sinclair/typebox';
import type { SettingValues } from '../../engine/hosts/setting-values.ts';
import { deepFreeze } from './deep-freeze.ts';

/** The machines that use a variable. It is checked only there. */
export type VariableScope = 'connection' | 'node' | 'server' | 'agent' | 'control';

/** @returns `undefined` if the variable is not set @throws FleetError for an invalid value */
type Reader<Value> = (values: SettingValues, name: string) => Value;

/** What the entry of a variable declares, besides its kind. */
export interface About<Value = unknown, Default = unknown, Setting = string | false | undefined> {
  readonly description: string;
  readonly scope: VariableScope;
  readonly default?: Default;
  readonly example?: unknown;
  /** Whether the value must not be shown. */
  readonly secret?: boolean;
  readonly minimum?: number;
  readonly maximum?: number;
  /**
   * Its field in `settingsOf`, if that is not its name in camel case (with an `S` for seconds). With `false` it has none, and only
   * `settingOf` reads it, so that a value which cannot be templated fails only the code that needs it.
   */
  readonly setting?: Setting;
  /** Replaces the reader of the kind, for a value with its own syntax. Inventory validation reports its errors. */
  readonly read?: Reader<Value>;
  /** The key of k3s' configuration that gets its field of `settingsOf`, unless that is the default, which must be that of k3s. */
  readonly k3sKey?: string;
  /** The role whose nodes get `k3sKey`, if it is narrower than `scope`. */
  readonly k3sRole?: 'server' | 'agent';
}

/** An entry in a table of variables. `Unit` ends the name of its setting. */
export interface Variable<
  Value = unknown,
  Default = unknown,
  Setting = string | false | undefined,
  Unit = string,
> extends About<unknown, Default, Setting> {
  /** For validation and editors. `fleet explain --output json` prints it. */
  readonly schema: TSchema;
  /** The values to write, for the reference. The schema also accepts other spellings of them. */
  readonly typeName: string;
  readonly default: Default;
  readonly unit: Unit;
  /** The typed and frozen value, or else the default. */
  readonly valueIn: Reader<Value>;
}

/** Makes the entries of one kind. */
type Kind<OfKind, Unit = ''> = <
  Value = OfKind,
  const Default = undefined,
  const Setting extends string | false | undefined = undefined,
>(
  about: About<Value, Default, Setting>,
) => NoInfer<Variable<undefined extends Default ? Value : Exclude<Value, undefined>, Default, Setting, Unit>>;

function kind<Value, const Unit extends string = ''>(
  typeName: string,
  schemaOf: (annotations: SchemaOptions) => TSchema,
  readKind: Reader<Value>,
  unit?: Unit,
): Kind<Value, Unit> {
  const entry = (about: About): Variable => {
    const { setting: _setting, read = readKind, k3sKey: _key, k3sRole: _role, ...annotations } = about;
    return {
      ...about,
      default: deepFreeze(about.default),
      schema: schemaOf(annotations),
      typeName,
      unit: unit ?? '',
      valueIn: (values, name) => deepFreeze(read(values, name)) ?? about.default,
    };
  };
  return entry as Kind<Value, Unit>;
}

export const scalar = Type.Union([Type.String(), Type.Number(), Type.Boolean(), Type.Null()]);
const anyDict = Type.Record(Type.String(), Type.Unknown());

/** One line of text, or a number. */
export const text = kind(
  'text',
  (about) => Type.Union([Type.String(), Type.Number()], about),
  (values, name) => values.text(name),
);

/** Reads text without the blanks around it. */
export const trimmed: Reader<string | undefined> = (values, name) => values.text(name)?.trim();

/** One of some words. */
export function oneOf<const Word extends string>(choices: readonly Word[]): Kind<Word | undefined> {
  return kind(
    `one of ${choices.join(', ')}`,
    (about) => Type.Union([Type.String({ enum: choices }), Type.Number()], about),
    (values, name) => values.choice(name, choices),
  );
}

/** Text of several lines, or a dict that is converted to YAML. */
export const yamlText = kind(
  'YAML text or mapping',
  (about) => Type.Union([Type.String(), anyDict], about),
  (values, name) => values.yaml(name),
);

/** A whole number, also written as text. */
export const number = kind(
  'whole number',
  ({ minimum, maximum, ...rest }) =>
    Type.Union([Type.Integer({ minimum, maximum }), Type.String({ pattern: '^[0-9]+$' })], rest),
  (values, name) => values.number(name),
);

/** A time in seconds, also written with units: `5m`. */
export const seconds = kind(
  'seconds, or a time such as 5m',
  ({ minimum, ...rest }) =>
    Type.Union([Type.Integer({ minimum }), Type.String({ pattern: '^\\s*(?:[0-9.]+ *[A-Za-z]* *)+$' })], {
      ...rest,
      reading: 'seconds',
    }),
  (values, name) => values.number(name),
  'S',
);

/** A number from 1, or a percentage: `3` or `25%`. */
export const amount = kind(
  'whole number or percentage',
  (about) => Type.Union([Type.Integer({ minimum: 1 }), Type.String({ pattern: '^[1-9][0-9]*%?$' })], about),
  trimmed,
);

const flagForms = [
  Type.Boolean(),
  Type.String({
    pattern: '^(?:[Yy]es|[Nn]o|[Tt]rue|[Ff]alse|[Oo]n|[Oo]ff|YES|NO|TRUE|FALSE|ON|OFF|y|n|0|1)$',
  }),
  Type.Integer({ minimum: 0, maximum: 1 }),
];

/** A boolean in any spelling of Ansible. */
export const flag = kind(
  'true or false',
  (about) => Type.Union(flagForms, about),
  (values, name) => values.flag(name),
);

/** A boolean as for `flag`, or one of some words. */
export function flagOr<const Word extends string>(
  choices: readonly Word[],
): Kind<Word | boolean | undefined> {
  return kind(
    `one of true, false, ${choices.join(', ')}`,
    (about) => Type.Union([...flagForms, Type.String({ enum: choices })], about),
    (values, name) => values.wordOrFlag(name, choices),
  );
}

const listForms = [Type.Array(Type.Union([Type.String(), Type.Number(), Type.Boolean()])), Type.String()];

/** A list of words, or one string with all of them. */
export const list = kind(
  'text or list of text',
  (about) => Type.Union(listForms, about),
  (values, name) => values.list(name),
);

/** Names or addresses: a list, or one string with all of them. */
export const words = kind(
  'text or list of text',
  (about) => Type.Union(listForms, { ...about, reading: 'words' }),
  (values, name) => values.list(name),
);

/** Reads a list as one string with commas. */
export const joined: Reader<string | undefined> = (values, name) => values.list(name)?.join(',');

/** A dict of single values, which are read as strings. */
export function dictOf(value: TSchema): Kind<Readonly<Record<string, string>> | undefined> {
  return kind(
    'mapping',
    (about) => Type.Record(Type.String(), value, { reading: 'dict', ...about }),
    (values, name) => values.dict(name),
  );
}

const scalars = Type.Record(Type.String(), scalar);

/** Environment variables: `NAME=value` strings, or a dict. They are read as such strings. */
export const assignments = kind(
  'list of text, or mapping',
  (about) =>
    Type.Union([Type.Array(Type.Union([Type.String(), scalars])), scalars, Type.String()], {
      ...about,
      reading: 'assignments',
    }),
  (values, name) => values.list(name),
);

const untyped: Reader<unknown> = ({ host }, name) => host.vars.get(name);

/** Labels or taints: one string with all of them, a list of strings or dicts, or a dict. */
export const marks = kind(
  'text, list or mapping',
  (about) =>
    Type.Union(
      [
        Type.Array(Type.Union([Type.String(), Type.Number(), Type.Boolean(), anyDict])),
        anyDict,
        Type.String(),
      ],
      about,
    ),
  untyped,
);

/** A list of dicts. A name may replace a dict. */
export const dicts = kind(
  'list of mappings or names',
  (about) => Type.Array(Type.Union([anyDict, Type.String()]), about),
  untyped,
);

/** Arguments of a command: a string or a list. */
export const args = kind(
  'text or list of text',
  (about) => Type.Union([Type.String(), Type.Number(), Type.Array(Type.String())], about),
  (values, name) => values.args(name),
);

/** Whether and how host keys are checked: a boolean or a word. */
export const hostKeyChecking = kind(
  'one of true, false, accept-new',
  (about) =>
    Type.Union(
      [Type.Boolean(), Type.String({ pattern: '^(?:[Yy]es|[Nn]o|[Tt]rue|[Ff]alse|accept-new|ask|off|on)$' })],
      about,
    ),
  (values, name) => values.text(name),
);
