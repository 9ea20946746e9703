import { type TLiteral, type TOptional, type TProperties, Type } from '@sinclair/typebox';
import type { ErrorCode } from '../core/declare-error.ts';
import { Secret } from '../core/secrets/secret.ts';
import { jsonText } from '../core/whole-number.ts';

/** Building blocks of the event schemas. */

export const host = Type.String({ description: 'Inventory name of the host.' });
export const names = Type.Array(Type.String());
/** Counts from 1. */
export const position = Type.Integer({ minimum: 1 });
export const durationMs = Type.Number({ description: 'Milliseconds.' });

/** A field that is `true` or absent. */
export function flag(description: string): TOptional<TLiteral<true>> {
  return Type.Optional(Type.Literal(true, { description }));
}

const place = Type.Object(
  {
    file: Type.String(),
    line: Type.Optional(position),
    column: Type.Optional(position),
  },
  { description: 'A position in a file; line and column count from 1.' },
);

export const errorSchema = Type.Object(
  {
    code: Type.Unsafe<ErrorCode>(
      Type.String({ description: 'Stable identifier, see docs/reference/errors.md.' }),
    ),
    message: Type.String(),
    fix: Type.Optional(Type.String({ description: 'What to do next.' })),
    host: Type.Optional(host),
    step: Type.Optional(Type.String()),
    where: Type.Optional(place),
  },
  { description: 'An error, with its location and a suggested fix.' },
);

/** The schema of a kind of event. */
export function event<Kind extends string, Properties extends TProperties>(
  kind: Kind,
  description: string,
  properties: Properties,
) {
  return Type.Object(
    { kind: Type.Literal(kind), ...properties },
    { description, additionalProperties: false },
  );
}

/** Formats any value as text for an event. */
export function textOf(value: unknown): string {
  return typeof value === 'string' || value instanceof Secret
    ? String(value)
    : (jsonText(value) ?? String(value));
}
