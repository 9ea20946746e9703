import type { ErrorObject } from 'ajv';
import { builtinSchemaValidator, undecided } from '../../core/builtin-schemas.ts';
import { isDict } from '../../core/dict.ts';
import { asFleetErrors, FleetError, FleetErrors, type Place } from '../../core/errors.ts';
import { nearest } from '../../core/nearest.ts';
import { jsonOf, Secret, withSecretsAs } from '../../core/secret.ts';
import { isSecretName } from '../../core/secret-places.ts';
import { truthOf } from '../../core/truth.ts';
import { withFloats } from '../../core/whole-float.ts';
import { jsonText } from '../../core/whole-number.ts';
import { commaParts } from '../../core/words.ts';
import type { AnyStep } from '../../engine/step.ts';
import { type FreeForm, parseFreeForm } from '../jinja/free-form.ts';
import { dumpJson } from '../jinja/json.ts';
import { toText } from '../jinja/python-text.ts';
import { hasTemplate } from '../jinja/template-text.ts';
import { WholeFloat } from '../jinja/value.ts';
import { isFloatAt } from '../jinja/written-floats.ts';
import type { ArgumentSchema } from './arguments.ts';

/*
 * Converts the arguments of a playbook to the types that a step declares: a boolean may be written as `yes`, `"true"` or
 * `1`. Steps themselves never convert.
 */

const problemsBy = builtinSchemaValidator({ allErrors: true, verbose: true, logger: false });

interface ObjectSchema {
  readonly properties: Readonly<Record<string, ArgumentSchema>>;
  readonly required?: readonly string[];
  readonly additionalProperties?: boolean;
  readonly description?: string;
}

/**
 * Converts and validates a step's arguments after templating. `null`, `undefined` and Ansible's `omit` count as missing.
 * @throws FleetError or FleetErrors with all errors: UNKNOWN_ARGUMENT, INVALID_ARGUMENT, MISSING_ARGUMENT
 */
export function readArguments<Args>(step: AnyStep, written: unknown, where?: Place): Args {
  return readAll(step, written, where, false) as Args;
}

/** Validates arguments before templating. Values that contain templates are skipped. */
export function checkArguments(step: AnyStep, written: unknown): readonly FleetError[] {
  try {
    readAll(step, written, undefined, true);
    return [];
  } catch (error) {
    if (error instanceof FleetErrors || error instanceof FleetError) return asFleetErrors(error);
    throw error;
  }
}

function readAll(step: AnyStep, written: unknown, where: Place | undefined, untemplated: boolean): unknown {
  const schema = step.args as unknown as ObjectSchema;
  const problems: FleetError[] = [];
  const problem = (code: string, message: string, fix: string, argument?: string) =>
    problems.push(
      new FleetError({ code, message: `${step.name}: ${message}`, fix, argument, blame: 'usage', where }),
    );
  let given: Readonly<Record<string, unknown>>;
  if (written === undefined || written === null) given = {};
  else if (typeof written === 'string' || written instanceof Secret) {
    if (untemplated && hasTemplate(written) && step.freeForm === undefined) return {};
    if (written instanceof Secret) given = step.freeForm === undefined ? {} : { [step.freeForm]: written };
    else {
      const { pairs, rest } = readFreeForm(step, written);
      // Words that belong to no argument are reported as unknown ones.
      const words = rest.split(/\s+/).filter((word) => word !== '');
      given = { ...pairs, ...Object.fromEntries(words.map((word) => [word, ''])) };
    }
  } else if (typeof written === 'object' && !Array.isArray(written)) {
    given = written as Readonly<Record<string, unknown>>;
  } else if (step.freeForm !== undefined) given = { [step.freeForm]: written };
  else {
    problem(
      'INVALID_ARGUMENT',
      `takes a map of arguments, not ${describe(written)}`,
      `Write its arguments as \`name: value\`; see \`fleet doc ${step.name}\`.`,
    );
    given = {};
  }

  const read: Record<string, unknown> = {};
  const templated = new Set<string>();
  const secret = new Set<string>();
  const reported = new Set<string>();
  const writtenAs = new Map<string, string>();
  for (const [key, value] of Object.entries(given)) {
    const name = canonicalName(schema, key);
    if (name === undefined) {
      if (schema.additionalProperties === true) {
        read[key] = value;
        continue;
      }
      const instead = documentedAlternative(schema, key);
      const near = instead === undefined ? nearestName(schema, key) : undefined;
      if (near !== undefined) reported.add(near);
      problem(
        'UNKNOWN_ARGUMENT',
        `has no argument ${key}`,
        near === undefined
          ? (instead ?? `It takes ${Object.keys(schema.properties).join(', ') || 'none'}.`)
          : `Write ${near} instead of ${key}.`,
        key,
      );
      continue;
    }
    if (value === undefined || value === null || isOmitted(value)) continue;
    if (name in read) {
      problem('INVALID_ARGUMENT', `${name} is given twice (${key} is an alias)`, 'Keep one of them.', key);
      continue;
    }
    if (untemplated && hasTemplate(value)) templated.add(name);
    if (value instanceof Secret) secret.add(name);
    writtenAs.set(name, key);
    const property = schema.properties[name];
    const isFloat = property?.type === 'string' && typeof value === 'number' && isFloatAt(given, key);
    read[name] =
      property === undefined ? value : readValue(property, isFloat ? toText(new WholeFloat(value)) : value);
  }
  for (const [name, { reading, default: fallback }] of Object.entries(schema.properties))
    if (reading === 'path' && fallback !== undefined) read[name] ??= fallback;

  const validated = Object.fromEntries(
    Object.entries(read).map(([name, value]) => [
      name,
      templated.has(name) ? undecided : withSecretsAs(value, () => 'secret'),
    ]),
  );
  for (const error of problemsBy(step.args as object, validated)) {
    const name = error.instancePath.split('/')[1];
    if (name !== undefined && templated.has(name)) continue;
    if (name === undefined && ['required', 'dependencies'].includes(error.keyword)) {
      const missing = (error.params as { missingProperty: string }).missingProperty;
      if (reported.has(missing)) continue;
      reported.add(missing);
      problem(
        'MISSING_ARGUMENT',
        `needs ${missing}`,
        `Add ${missing}: ${schema.properties[missing]?.description ?? ''}`,
      );
    } else {
      problem(
        'INVALID_ARGUMENT',
        `${name ?? 'its arguments'} ${violationText(error, secret.has(name ?? '') || isSecretName(name ?? ''))}`,
        hintOf(schema, name),
        writtenAs.get(name ?? ''),
      );
    }
  }
  FleetErrors.throwIfAny(problems);
  return read;
}

export function canonicalName({ properties }: ObjectSchema, key: string): string | undefined {
  if (Object.hasOwn(properties, key)) return key;
  return Object.keys(properties).find((name) => properties[name]?.aliases?.includes(key));
}

/** The sentence of a step's description that lists an argument of Ansible's module as not supported. */
function documentedAlternative({ description = '' }: ObjectSchema, key: string): string | undefined {
  return description
    .split(/(?=Not supported:)/)
    .find((part) => part.startsWith('Not supported:') && part.split(/;|\(use /)[0]?.includes(`\`${key}\``))
    ?.trim();
}

function nearestName({ properties }: ObjectSchema, key: string): string | undefined {
  return nearest(
    key,
    Object.entries(properties).flatMap(([name, { aliases = [] }]) => [name, ...aliases]),
  );
}

function violationText(error: ErrorObject, isSecret: boolean): string {
  const shown = isSecret ? 'a secret' : describe(error.data);
  const params = error.params as Record<string, unknown>;
  switch (error.keyword) {
    case 'enum':
      return `is ${shown}, but must be one of ${(params.allowedValues as string[]).join(', ')}`;
    case 'type':
      return `is ${shown}, but must be ${String(params.type)}`;
    case 'minLength':
      if (params.limit === 1) return 'is empty';
      return `is ${shown}, but must have at least ${String(params.limit)} characters`;
    case 'pattern':
      return `is ${shown}, which is not valid`;
    default:
      return `is ${shown}: ${error.message ?? 'not valid'}`;
  }
}

function hintOf(schema: ObjectSchema, name: string | undefined): string {
  const property = name === undefined ? undefined : schema.properties[name];
  return property?.description === undefined ? 'Correct it.' : `${name}: ${property.description}`;
}

function describe(value: unknown): string {
  if (value instanceof Secret) return 'a secret';
  const shown = jsonText(value) ?? String(value);
  return shown.length > 60 ? `${shown.slice(0, 57)}…` : shown;
}

function readValue(schema: ArgumentSchema, value: unknown): unknown {
  if (schema.reading === 'mode') return readMode(value);
  if (value instanceof Secret) {
    if (schema.reading === 'secret' || schema.type === undefined) return value;
    return readValue(schema, value.reveal());
  }
  if (schema.type === 'boolean') return truthOf(value) ?? value;
  if (schema.type === 'string') {
    // YAML reads the choices `yes` and `on` as booleans.
    const choice =
      typeof value === 'boolean'
        ? (schema.enum as readonly unknown[] | undefined)?.find((one) => truthOf(one) === value)
        : undefined;
    if (choice !== undefined) return choice;
    if (typeof value === 'boolean') return toText(value);
    if (typeof value === 'number' || typeof value === 'bigint') return String(value);
    // Ansible writes a map in `content` as JSON.
    if (schema.reading === 'secret' && typeof value === 'object')
      return jsonOf(value, (data) => dumpJson(withFloats(data)));
    return value;
  }
  if (schema.type === 'integer' || schema.type === 'number') {
    if (typeof value === 'bigint') return Number(value);
    return typeof value === 'string' && /^\s*-?\d+(\.\d+)?\s*$/.test(value) ? Number(value) : value;
  }
  if (schema.type === 'array') {
    const items = typeof value === 'string' ? commaParts(value) : [value].flat();
    return items.map((item: unknown) => readValue((schema.items ?? {}) as ArgumentSchema, item));
  }
  if (schema.properties !== undefined && isDict(value)) {
    const given = Object.entries(value).filter(([, one]) => one !== null && !isOmitted(one));
    return Object.fromEntries(
      given.map(([name, one]) => [name, readValue(schema.properties[name] ?? {}, one)]),
    );
  }
  return value;
}

/** Commonly used modes, without setuid, setgid and sticky bits. */
const COMMON_MODES: ReadonlySet<string> = new Set(
  '000 400 440 444 500 511 550 555 600 610 640 644 660 664 666 700 701 710 711 750 751 755 770 771 774 775 777'.split(
    ' ',
  ),
);

/**
 * Normalizes a mode to octal digits. YAML 1.1 parses an unquoted 0644 as 420, and an unquoted 644 as decimal, which Ansible
 * treats as 01204. If either interpretation is a common mode, that one is used. Other numbers up to 0777 are read as in
 * Ansible, and the schema rejects the rest.
 */
function readMode(value: unknown): unknown {
  if (typeof value === 'number' && Number.isInteger(value) && value >= 0) {
    const readings = [value.toString(8), String(value)].map((digits) => digits.padStart(4, '0'));
    const common = readings.find((mode) => mode.length === 4 && COMMON_MODES.has(mode.slice(1)));
    return common ?? (value <= 0o777 ? readings[0] : `${value} (unclear without quotes)`);
  }
  if (typeof value !== 'string') return value;
  const trimmed = value.trim().replace(/^0o/, '0');
  if (/^[0-7]{1,5}$/.test(trimmed)) return trimmed.slice(-4).padStart(4, '0');
  return trimmed;
}

function isOmitted(value: unknown): boolean {
  return typeof value === 'string' && value.startsWith('__omit_place_holder__');
}

/** Options of commands in free-form text; every other `a=b` belongs to the command. `warn` has no effect. */
const COMMAND_OPTION = /^(?:creates|removes|chdir|executable|warn|stdin|stdin_add_newline|strip_empty_ends)$/;

/**
 * Splits free-form arguments as Ansible does: `uptime chdir=/tmp` for a command, `name=k3s state=restarted` or `/etc/motd` for
 * other steps. `rest` is the text that belongs to no argument.
 */
export function readFreeForm(step: AnyStep, written: string): FreeForm {
  const { freeForm } = step;
  const schema = step.args as unknown as ObjectSchema;
  if (freeForm === 'cmd') {
    const isOption = (key: string): boolean =>
      COMMAND_OPTION.test(key) && (key === 'warn' || Object.hasOwn(schema.properties, key));
    const { pairs, rest } = parseFreeForm(written, isOption);
    const { warn: _, ...options } = pairs;
    return { pairs: rest === '' ? options : { cmd: rest, ...options }, rest: '' };
  }
  // `path=/etc/motd` is an argument, and `a=b` is text for a step without an argument `a`.
  const first = /^\s*([\w-]+)=/.exec(written)?.[1];
  const isText = first === undefined || canonicalName(schema, first) === undefined;
  return freeForm !== undefined && isText
    ? { pairs: { [freeForm]: written.trim() }, rest: '' }
    : parseFreeForm(written);
}
