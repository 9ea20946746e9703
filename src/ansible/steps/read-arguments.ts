import { builtinSchemaValidator, undecided } from '../../core/builtin-schemas.ts';
import type { DeclaredProblem } from '../../core/declare-error.ts';
import { isDict } from '../../core/dict.ts';
import { asFleetErrors, FleetError, FleetErrors, type Place } from '../../core/errors.ts';
import { nearest } from '../../core/nearest.ts';
import { jsonOf, Secret, withSecretsAs } from '../../core/secrets/secret.ts';
import { isSecretName } from '../../core/secrets/secret-places.ts';
import { truthOf } from '../../core/truth.ts';
import { isFloatAt, WholeFloat, withFloats } from '../../core/whole-float.ts';
import { commaParts } from '../../core/words.ts';
import type { AnyStep } from '../../engine/step.ts';
import { type FreeForm, parseFreeForm } from '../jinja/free-form.ts';
import { dumpJson } from '../jinja/json.ts';
import { toText } from '../jinja/python-text.ts';
import { hasTemplate } from '../jinja/template-text.ts';
import { type ArgumentSchema, type UnsupportedArguments, unsupportedArguments } from './arguments.ts';
import {
  argumentGivenTwice,
  argumentsNotMapping,
  invalidArgument,
  missingArgument,
  unknownArgument,
  unsupportedArgument,
} from './error-codes.ts';

/*
 * Converts the arguments of a playbook to the types that a step declares: a boolean may be written as `yes`, `"true"` or
 * `1`. Steps themselves never convert.
 */

const problemsBy = builtinSchemaValidator({ allErrors: true, verbose: true, logger: false });

interface ObjectSchema {
  readonly properties: Readonly<Record<string, ArgumentSchema>>;
  readonly required?: readonly string[];
  readonly additionalProperties?: boolean;
  readonly [unsupportedArguments]?: readonly UnsupportedArguments[];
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
  const report = (problem: DeclaredProblem, argument?: string) =>
    problems.push(new FleetError({ ...problem, argument, blame: 'usage', where }));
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
    report(argumentsNotMapping({ step: step.name, value: written }));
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
      const documentation = schema[unsupportedArguments]?.find(({ names }) => names.includes(key))?.text;
      const near = documentation === undefined ? nearestName(schema, key) : undefined;
      if (near !== undefined) reported.add(near);
      report(
        documentation === undefined
          ? unknownArgument({ step: step.name, argument: key, near, known: Object.keys(schema.properties) })
          : unsupportedArgument({ step: step.name, argument: key, documentation }),
        key,
      );
      continue;
    }
    if (value === undefined || value === null || isOmitted(value)) continue;
    if (name in read) {
      report(argumentGivenTwice({ step: step.name, argument: name, alias: key }), key);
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
      report(
        missingArgument({
          step: step.name,
          argument: missing,
          description: schema.properties[missing]?.description,
        }),
      );
    } else {
      report(
        invalidArgument({
          step: step.name,
          argument: name,
          description: name === undefined ? undefined : schema.properties[name]?.description,
          violation: error,
          isSecret: secret.has(name ?? '') || isSecretName(name ?? ''),
        }),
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

function nearestName({ properties }: ObjectSchema, key: string): string | undefined {
  return nearest(
    key,
    Object.entries(properties).flatMap(([name, { aliases = [] }]) => [name, ...aliases]),
  );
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
