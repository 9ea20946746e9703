import type { AnyStep } from '../../engine/step.ts';
import {
  blockKeywords,
  importKeywords,
  type Keywords,
  loopForms,
  playKeywords,
  taskKeywords,
} from './keywords.ts';
import { directiveDescriptions } from './step-of.ts';

type Schema = Readonly<Record<string, unknown>>;

/** The schema of an argument, with fleet's additions to JSON Schema. */
interface Argument extends Schema {
  readonly description?: string;
  /** Its other names in Ansible. */
  readonly aliases?: readonly string[];
  readonly reading?: string;
}

const template: Schema = { type: 'string', pattern: '\\{\\{|\\{%' };

/** The forms in which an argument of each type may be written, such as a template. */
const written: Readonly<Record<string, Schema>> = {
  text: { type: ['string', 'number', 'boolean'] },
  flag: {
    anyOf: [
      { type: 'boolean' },
      { type: 'integer', minimum: 0, maximum: 1 },
      {
        type: 'string',
        pattern: '^([Yy](es|ES)?|[Nn][Oo]?|[Oo](n|ff|N|FF)|[Tt](rue|RUE)?|[Ff](alse|ALSE)?|0|1)$',
      },
      template,
    ],
  },
  // A number or a template, as text.
  numeric: { type: 'string', pattern: '^\\s*-?\\d+(\\.\\d+)?\\s*$|\\{\\{|\\{%' },
  mode: {
    anyOf: [
      { type: 'integer', minimum: 0 },
      { type: 'string', pattern: '^\\s*(0o)?[0-7]{1,5}\\s*$' },
      { type: 'string', pattern: '^[ugoa]*[-+=]|^preserve$' },
      template,
    ],
  },
  list: {
    anyOf: [
      { type: 'array', items: { $ref: '#/definitions/text' } },
      { type: ['string', 'number', 'boolean'] },
    ],
  },
};

const entries: Schema = {
  anyOf: [{ type: 'null' }, { type: 'array', items: { $ref: '#/definitions/entry' } }],
};

const nested = new Set([
  'tasks',
  'steps',
  'pre_tasks',
  'post_tasks',
  'handlers',
  'block',
  'rescue',
  'always',
]);

/**
 * The JSON Schema of playbooks with these steps, for editors, made from the tables that the compiler checks with.
 * schemas/playbook.schema.json has all built-in steps.
 *
 * Each name of a step refers to one definition. Nothing is written beside a `$ref`, because draft 7, the best supported one, ignores it.
 * A task may have other keys: a custom step, or the long name of one in another collection.
 */
export function playbookJsonSchema(steps: readonly AnyStep[]): object {
  return {
    $schema: 'http://json-schema.org/draft-07/schema#',
    title: 'fleet playbook',
    type: 'array',
    items: { anyOf: [{ $ref: '#/definitions/play' }, { $ref: '#/definitions/import' }] },
    definitions: {
      play: closed(playKeywords, ['hosts']),
      import: {
        ...closed({
          ...importKeywords,
          'ansible.builtin.import_playbook': importKeywords.import_playbook as Keywords[string],
        }),
        anyOf: [
          { required: ['import_playbook'] },
          { required: ['ansible.builtin.import_playbook'] },
          { required: ['include'] },
        ],
      },
      entries,
      entry: {
        // An entry that is still being typed is not a mapping yet: it is checked as a task.
        if: { type: 'object', required: ['block'] },
        // biome-ignore lint/suspicious/noThenProperty: `then` is a JSON Schema keyword.
        then: { $ref: '#/definitions/block' },
        else: { $ref: '#/definitions/task' },
      },
      block: closed(blockKeywords, ['block']),
      task: taskSchema(steps),
      ...written,
      template,
      ...Object.fromEntries(steps.map((step) => [definitionOf(step), stepSchema(step)])),
    },
  };
}

function closed(keywords: Keywords, required: readonly string[] = []): Schema {
  return {
    type: 'object',
    properties: propertiesOf(keywords),
    additionalProperties: false,
    ...(required.length === 0 ? {} : { required }),
  };
}

function propertiesOf(keywords: Keywords): Schema {
  return Object.fromEntries(
    Object.entries(keywords).map(([name, { schema, description }]) => [
      name,
      { description, ...(nested.has(name) ? { allOf: [{ $ref: '#/definitions/entries' }] } : schema) },
    ]),
  );
}

function taskSchema(steps: readonly AnyStep[]): Schema {
  return {
    type: 'object',
    properties: {
      // Only for completion: an entry with this key is a block.
      ...propertiesOf({ block: blockKeywords.block as Keywords[string] }),
      ...propertiesOf(taskKeywords),
      ...Object.fromEntries(Object.entries(loopForms).map(([name, description]) => [name, { description }])),
      ...Object.fromEntries(
        Object.entries(directiveDescriptions).flatMap(([name, description]) =>
          asInAnsible(name).map((each) => [each, { type: ['string', 'object', 'null'], description }]),
        ),
      ),
      ...Object.fromEntries(
        steps.flatMap((step) =>
          [step.name, ...(step.aliases ?? [])]
            .flatMap((name) => (step.k3s === undefined ? asInAnsible(name) : name))
            .map((name) => [name, { $ref: `#/definitions/${definitionOf(step)}` }]),
        ),
      ),
    },
  };
}

/** A name and its long form in Ansible. */
function asInAnsible(name: string): readonly string[] {
  return name.includes('.') ? [name] : [name, `ansible.builtin.${name}`];
}

function definitionOf(step: AnyStep): string {
  return `step-${step.name}`;
}

/** The arguments of a step under all their names. They may also be one string, or missing. */
function stepSchema(step: AnyStep): Schema {
  const args = step.args as {
    readonly properties?: Readonly<Record<string, Argument>>;
    readonly required?: readonly string[];
    readonly additionalProperties?: boolean;
  };
  const path = `#/definitions/${definitionOf(step)}/properties`;
  const isFreeForm = step.freeForm !== undefined;
  const needed = (args.required ?? []).map((name) => [
    name,
    ...(args.properties?.[name]?.aliases ?? []),
    ...(name === step.freeForm ? [freeFormName] : []),
  ]);
  return {
    description: step.summary,
    type: ['object', 'string', 'null'],
    properties: Object.fromEntries(
      Object.entries(args.properties ?? {}).flatMap(([name, argument]) => [
        [name, { description: argument.description, ...asWritten(argument) }],
        ...(argument.aliases ?? []).map((other) => [other, { $ref: `${path}/${name}` }]),
      ]),
    ),
    // Accepted, but not offered by completion.
    ...(isFreeForm ? { patternProperties: { [`^${freeFormName}$`]: {} } } : {}),
    ...(needed.length === 0 ? {} : { allOf: needed.map(anyOfThem) }),
    additionalProperties: args.additionalProperties === true,
  };
}

/** Ansible's internal name for a free-form argument. */
const freeFormName = '_raw_params';

function anyOfThem(names: readonly string[]): Schema {
  const [only] = names;
  return names.length === 1 ? { required: [only] } : { anyOf: names.map((name) => ({ required: [name] })) };
}

/** The forms in which an argument may be written. src/ansible/steps/read-arguments.ts reads them. */
function asWritten({ description: _, aliases: __, reading, ...schema }: Argument): Schema {
  const to = (...names: readonly string[]): readonly Schema[] =>
    names.map((name) => ({ $ref: `#/definitions/${name}` }));
  if (schema.type === undefined) return schema;
  if (reading === 'mode') return { anyOf: to('mode') };
  if (reading === 'secret') return { anyOf: [...to('text'), { type: ['object', 'array'] }] };
  if (schema.type === 'string') {
    if (schema.enum !== undefined) return { anyOf: [{ enum: schema.enum }, ...to('template')] };
    if (schema.pattern === undefined) return { anyOf: to('text') };
  }
  if (schema.type === 'boolean') return { anyOf: to('flag') };
  if (schema.type === 'integer' || schema.type === 'number') return { anyOf: [schema, ...to('numeric')] };
  if (schema.type === 'array') return { anyOf: to('list') };
  return { anyOf: [schema, ...to('template')] };
}
