import { Type } from '@sinclair/typebox';

/** The machines that use a variable. It is checked only there. */
export type VariableScope = 'connection' | 'node' | 'server' | 'agent' | 'control';

export interface About {
  readonly description: string;
  readonly scope: VariableScope;
  readonly default?: unknown;
  readonly example?: unknown;
  /** Whether the value must not be shown. */
  readonly secret?: boolean;
  readonly minimum?: number;
  readonly maximum?: number;
}

/** One line of text, or a number. */
export function text(about: About & { readonly choices?: readonly string[] }) {
  const { choices, ...rest } = about;
  return Type.Union([Type.String(choices === undefined ? {} : { enum: [...choices] }), Type.Number()], rest);
}

/** Text of several lines, or a dict that is converted to YAML. */
export function yamlText(about: About) {
  return Type.Union([Type.String(), Type.Record(Type.String(), Type.Unknown())], about);
}

/** A whole number, also written as text. */
export function number(about: About) {
  const { minimum, maximum, ...rest } = about;
  const bounds = {
    minimum,
    maximum,
  };
  return Type.Union([Type.Integer(bounds), Type.String({ pattern: '^[0-9]+$' })], rest);
}

/** A time in seconds, also written with units: `5m`. */
export function seconds(about: About) {
  const { minimum, ...rest } = about;
  return Type.Union(
    [Type.Integer({ minimum }), Type.String({ pattern: '^\\s*(?:[0-9.]+ *[A-Za-z]* *)+$' })],
    { ...rest, reading: 'seconds' },
  );
}

/** A number from 1, or a percentage. */
export function amount(about: About) {
  return Type.Union([Type.Integer({ minimum: 1 }), Type.String({ pattern: '^[1-9][0-9]*%?$' })], about);
}

/** A boolean in any spelling of Ansible. */
export function flag(about: About) {
  return Type.Union(
    [
      Type.Boolean(),
      Type.String({
        pattern: '^(?:[Yy]es|[Nn]o|[Tt]rue|[Ff]alse|[Oo]n|[Oo]ff|YES|NO|TRUE|FALSE|ON|OFF|y|n|0|1)$',
      }),
      Type.Integer({ minimum: 0, maximum: 1 }),
    ],
    about,
  );
}

/** A boolean as for `flag`, or one of some words. */
export function flagOr(words: readonly string[], about: About) {
  return Type.Union([...flag(about).anyOf, Type.String({ enum: [...words] })], about);
}

/** A list of words, or one string with all of them. */
export function list(about: About) {
  return Type.Union(
    [Type.Array(Type.Union([Type.String(), Type.Number(), Type.Boolean()])), Type.String()],
    about,
  );
}

/** Names or addresses: a list, or one string with all of them. */
export function words(about: About) {
  return Type.Union(list(about).anyOf, { ...about, reading: 'words' });
}

/** Environment variables: `NAME=value` strings, or a dict. */
export function assignments(about: About) {
  const dict = Type.Record(Type.String(), scalar);
  return Type.Union([Type.Array(Type.Union([Type.String(), dict])), dict, Type.String()], {
    ...about,
    reading: 'assignments',
  });
}

/** Labels or taints: one string with all of them, a list of strings or dicts, or a dict. */
export function marks(about: About) {
  const dict = Type.Record(Type.String(), Type.Unknown());
  return Type.Union(
    [Type.Array(Type.Union([Type.String(), Type.Number(), Type.Boolean(), dict])), dict, Type.String()],
    about,
  );
}

/** Arguments of a command: a string or a list. */
export function args(about: About) {
  return Type.Union([Type.String(), Type.Number(), Type.Array(Type.String())], about);
}

export const scalar = Type.Union([Type.String(), Type.Number(), Type.Boolean(), Type.Null()]);

/** Whether and how host keys are checked: a boolean or a word. */
export function hostKeyChecking() {
  return Type.Union([
    Type.Boolean(),
    Type.String({ pattern: '^(?:[Yy]es|[Nn]o|[Tt]rue|[Ff]alse|accept-new|ask|off|on)$' }),
  ]);
}
