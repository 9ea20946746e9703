import { type Static, Type } from '@sinclair/typebox';
import { sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';
import { parseJson } from '../../../kubernetes/api-object.ts';
import { schemaProblem } from '../../facts/schema-problem.ts';
import { fetchedSettingsPath, firstSettingsPath, type Role } from '../../rules/paths.ts';

const settingsSchema = Type.Record(Type.String(), Type.String());

const recordSchema = Type.Object({
  format: Type.Literal(1),
  settings: settingsSchema,
  /** On an agent: what k3s runs with as long as the record is newer than its start. */
  previous: Type.Optional(settingsSchema),
});

/** Values of the settings that agents fetch. A node has no record until one of these settings changes. */
export type SettingsRecord = Static<typeof recordSchema>;

export const settingsRecordPaths: Readonly<Record<Role, string>> = {
  server: firstSettingsPath,
  agent: fetchedSettingsPath,
};

/** `undefined` if there is none, or it cannot be read: the next change writes it again. */
export function settingsRecord(role: Role): Fact<SettingsRecord | undefined> {
  const path = settingsRecordPaths[role];
  return {
    key: `k3s:settings-record:${role}`,
    sh: sh`[ ! -e ${path} ] || cat ${path}`,
    parse: ({ stdout }) => {
      const record = parseJson<SettingsRecord | undefined>(stdout, undefined);
      return record && schemaProblem(recordSchema, record) === undefined ? record : undefined;
    },
  };
}
