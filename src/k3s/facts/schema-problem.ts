import { builtinSchemaValidator } from '../../core/builtin-schemas.ts';

const problemsBy = builtinSchemaValidator();

/** The first schema violation: `/files/0/sha256 must be string`. */
export function schemaProblem(schema: object, value: unknown): string | undefined {
  const [first] = problemsBy(schema, value);
  return first && `${first.instancePath || 'it'} ${first.message ?? 'is invalid'}`;
}
