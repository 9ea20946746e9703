import { sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import type { Answer } from '../../ssh/connection.ts';

/** Entries of a name service database. Source: getent, whose exit codes are in getent(1). */
export function databaseEntries(database: string, key?: string, service?: string): Fact<Answer> {
  const words = [
    database,
    ...(key === undefined ? [] : [key]),
    ...(service === undefined ? [] : ['-s', service]),
  ];
  return {
    key: `account:getent ${JSON.stringify(words)}`,
    sh: sh`getent ${words}`,
    parse: (answer) => answer,
  };
}
