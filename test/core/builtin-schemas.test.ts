import { Ajv } from 'ajv';
import { expect, test } from 'vitest';
import { blockKeywords, playKeywords, taskKeywords } from '../../src/ansible/playbook/keywords.ts';
import { builtinSchemaValidator } from '../../src/core/builtin-schemas.ts';
import { allSteps } from '../../src/k3s/all-steps/step-library.ts';
import { allVariables } from '../../src/k3s/inventory/variables.ts';
import { fc } from './fast-check.ts';

const one = fc.constantFrom<unknown>(
  ...['', 'present', 'started', '/srv', '0644', 'u=rwx', 'yes', '5', 0, 1, -1, 1.5, 1e9, Number.NaN],
  ...[true, null, [], ['a'], [1], ['/a', 'b'], {}, { a: 1 }, { a: 'b' }],
);

/** A map of some of the arguments that a schema names, sometimes with one that it does not. */
function mapFor(schema: object): fc.Arbitrary<unknown> {
  const names = Object.keys((schema as { properties?: object }).properties ?? {});
  return fc.dictionary(fc.constantFrom('unknown', ...names), one, { maxKeys: 4 });
}

test('ajv accepts all values that the fast checks accept', () => {
  const schemas = [
    ...allVariables().map(({ schema }) => schema as object),
    ...allSteps.map(({ args }) => args as object),
    ...[playKeywords, blockKeywords, taskKeywords].flatMap((all) =>
      Object.values(all).map((one) => one.schema),
    ),
  ];
  const problemsBy = builtinSchemaValidator({ allowUnionTypes: true });
  const ajv = new Ajv({ strict: false, validateSchema: false, allowUnionTypes: true });
  for (const schema of schemas) {
    const fits = ajv.compile(schema);
    fc.assert(
      fc.property(fc.oneof(one, mapFor(schema)), (value) => {
        expect(problemsBy(schema, value).length === 0).toBe(fits(value));
      }),
      { numRuns: 60 },
    );
  }
});
