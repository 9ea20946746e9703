import { type Static, Type } from '@sinclair/typebox';
import { isDict } from '../../core/dict.ts';
import { sh } from '../../core/shell.ts';
import type { Run, Write } from '../../engine/action.ts';
import type { Fact } from '../../engine/fact.ts';
import { parseJson } from '../../kubernetes/api-object.ts';
import { commitPattern } from '../checkout/head.ts';
import { schemaProblem } from '../facts/schema-problem.ts';
import { writeJsonRecord } from '../node/json-record.ts';
import { binaryPath, fleetConfigPath, fleetFolder } from '../rules/paths.ts';

/** A file, not an object: it is readable while the API is down, and a restore does not bring back an old one. */
export const historyPath = `${fleetFolder}/k3s-history.json`;

/** Incremented when older versions of fleet would misread the file. */
export const historyFormat = 1;

const maxStringLength = 200;
/** Far more than fleet writes. */
const maxFileBytes = 256 * 1024;

const outcomes = ['pending', 'succeeded', 'failed', 'interrupted'] as const;
const time = Type.String({ pattern: '^\\d{4}-\\d\\d-\\d\\dT\\d\\d:\\d\\d:\\d\\d(\\.\\d+)?Z$' });
/** It becomes an argument of git. */
const commit = Type.String({ pattern: commitPattern.source });

const entrySchema = Type.Object({
  serial: Type.Integer({ minimum: 1 }),
  run: Type.String(),
  startedAt: time,
  endedAt: Type.Optional(time),
  user: Type.String(),
  /** Without flags, which may contain secrets. */
  command: Type.String(),
  k3sVersion: Type.Optional(Type.String()),
  // Literals would make every run compile the schema.
  outcome: Type.Unsafe<(typeof outcomes)[number]>({ enum: outcomes }),
  /** Later checkouts are compared with the commit of the last such entry. */
  setsCommit: Type.Boolean(),
  git: Type.Optional(
    Type.Object({
      repository: Type.Optional(Type.String()),
      rootCommit: Type.Optional(commit),
      commit,
      committedAt: time,
      modified: Type.Boolean(),
      filesDigest: Type.String(),
    }),
  ),
});

const fileSchema = Type.Object({
  format: Type.Integer({ enum: [historyFormat] }),
  entries: Type.Array(entrySchema),
});

export type StoredEntry = Static<typeof entrySchema>;

/** The history on one host. Without k3s, a file is left over from a cluster that no longer exists. */
export type HistoryCopy =
  | { readonly state: 'read'; readonly entries: readonly StoredEntry[] }
  | { readonly state: 'damaged'; readonly problem: string }
  | { readonly state: 'newer'; readonly format: number }
  | { readonly state: 'no-k3s' };

export const historyCopy: Fact<HistoryCopy> = {
  key: 'history:copy',
  sh: sh`if [ ! -e ${binaryPath} ] && [ ! -e ${fleetConfigPath} ]; then echo no-k3s
elif [ -e ${historyPath} ]; then head -c ${maxFileBytes} ${historyPath}
else echo absent; fi`,
  parse: ({ stdout }) => {
    if (stdout === 'no-k3s\n') return { state: 'no-k3s' };
    if (stdout === 'absent\n') return { state: 'read', entries: [] };
    const file = parseJson<unknown>(stdout, undefined);
    if (isDict(file) && typeof file.format === 'number' && file.format > historyFormat)
      return { state: 'newer', format: file.format };
    const problem = file === undefined ? 'it is not JSON' : schemaProblem(fileSchema, file);
    return problem === undefined
      ? { state: 'read', entries: (file as Static<typeof fileSchema>).entries }
      : { state: 'damaged', problem };
  },
};

/** Without entries nothing stays on the host. */
export function writeHistory(entries: readonly StoredEntry[]): readonly (Run | Write)[] {
  if (entries.length === 0) {
    const script = sh`[ ! -e ${historyPath} ] || { rm ${historyPath} && { rmdir ${fleetFolder} 2> /dev/null || true; }; }`;
    return [{ kind: 'run', what: `remove ${historyPath}`, script }];
  }
  const json = JSON.stringify({ format: historyFormat, entries }, (_key, value: unknown) =>
    typeof value === 'string' ? value.slice(0, maxStringLength) : value,
  );
  return writeJsonRecord(historyPath, json);
}
