import type { Static, TSchema } from '@sinclair/typebox';
import { sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import { parseJson } from '../../kubernetes/api-object.ts';
import { fleetFolder } from '../rules/paths.ts';
import { schemaProblem } from './schema-problem.ts';

/** A JSON file that a backup leaves on each server, so that any control node knows of it. A server that was down has an older one. */
export interface ServerNote<Value> extends Fact<Value | undefined> {
  readonly path: string;
}

/** One that does not fit the schema counts as missing. */
export function serverNote<Schema extends TSchema>(name: string, schema: Schema): ServerNote<Static<Schema>> {
  const path = `${fleetFolder}/k3s-${name}.json`;
  return {
    path,
    key: `k3s:${name}`,
    sh: sh`cat ${path} 2> /dev/null; true`,
    parse: ({ stdout }) => {
      const note = parseJson<unknown>(stdout, undefined);
      return note && schemaProblem(schema, note) === undefined ? (note as Static<Schema>) : undefined;
    },
  };
}
