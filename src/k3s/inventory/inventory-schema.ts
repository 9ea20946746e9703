import { allVariables } from './variables.ts';

type Schema = Readonly<Record<string, unknown>>;

/** Every value can be a template instead. */
const TEMPLATE: Schema = { type: 'string', pattern: '\\{\\{|\\{%' };

/**
 * The JSON Schema of YAML inventories for editors, written to `schemas/inventory.schema.json`: groups with hosts, children and
 * vars, and every variable of fleet with its description.
 */
export function inventorySchema(): Schema {
  const variables = Object.fromEntries(allVariables().map((info) => [info.name, editorSchema(info.schema)]));
  return {
    $schema: 'http://json-schema.org/draft-07/schema#',
    title: 'fleet inventory',
    description: "Hosts and groups in Ansible's inventory format, with fleet's variables.",
    type: 'object',
    not: { required: ['plugin'] },
    additionalProperties: { $ref: '#/definitions/group' },
    definitions: {
      group: {
        type: ['object', 'null'],
        additionalProperties: false,
        properties: {
          hosts: {
            description: 'The hosts of the group; a name may hold ranges: node[1:3].',
            anyOf: [
              { type: ['object', 'null'], additionalProperties: { $ref: '#/definitions/hostVars' } },
              { type: 'string' },
            ],
          },
          children: {
            description: 'Groups that belong to this group.',
            anyOf: [
              { type: ['object', 'null'], additionalProperties: { $ref: '#/definitions/group' } },
              { type: 'string' },
            ],
          },
          vars: { description: 'Variables of all hosts of the group.', $ref: '#/definitions/hostVars' },
        },
      },
      hostVars: { type: ['object', 'null'], properties: variables, additionalProperties: true },
    },
  };
}

function editorSchema(schema: Readonly<Record<string, unknown>>): Schema {
  const plain = JSON.parse(JSON.stringify(schema)) as Record<string, unknown>;
  const { description, default: fallback, example, ...more } = plain;
  const { scope: _scope, secret: _secret, reading: _reading, ...rest } = more;
  return {
    description,
    default: fallback,
    examples: example === undefined ? undefined : [example],
    anyOf: [...(Array.isArray(rest.anyOf) ? (rest.anyOf as unknown[]) : [rest]), TEMPLATE, { type: 'null' }],
  };
}
