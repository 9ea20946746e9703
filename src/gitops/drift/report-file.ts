import { access } from 'node:fs/promises';
import { type Static, Type } from '@sinclair/typebox';
import type { DeclaredProblem } from '../../core/declare-error.ts';
import { isDict } from '../../core/dict.ts';
import { type FleetError, usageError } from '../../core/errors.ts';
import { readNamedFile } from '../../core/readable.ts';
import { newSalt } from '../../core/secrets/keyed-digest.ts';
import { writeWhole } from '../../engine/actions/save.ts';
import { schemaProblem } from '../../k3s/facts/schema-problem.ts';
import { inCurrentPlay } from '../moved-tasks.ts';
import {
  driftReportInvalid,
  driftReportOfOtherClusters,
  driftReportTooNew,
  driftReportUnusable,
} from './error-codes.ts';

/** The default without `--report`, relative to the working directory. */
export const driftFolder = '.fleet/drift';

/** Incremented when older versions of fleet can no longer read the file. */
const format = 1;

const time = Type.String({ pattern: '^\\d{4}-\\d\\d-\\d\\dT\\d\\d:\\d\\d:\\d\\d' });

const knownItem = Type.Object({
  /** Empty for cluster-wide drift. */
  host: Type.String(),
  play: Type.String(),
  task: Type.String(),
  item: Type.Optional(Type.String()),
  digest: Type.Optional(Type.String()),
  since: time,
});

export const baselineSchema = Type.Object({
  name: Type.String(),
  /** The fleet version of the check: another version may describe the same change differently. */
  fleet: Type.String(),
  at: time,
  /** Digests of its token and of its settings. Empty if no token was known: the other digests then cover no secret. */
  key: Type.String(),
  settings: Type.String(),
  /** A digest for each machine, which identifies the cluster. */
  machines: Type.Array(Type.String()),
  drift: Type.Array(knownItem),
});

const reportSchema = Type.Object({
  kind: Type.Literal('drift'),
  format: Type.Literal(format),
  /** For `KeyedDigests`. */
  salt: Type.String({ minLength: 1 }),
  clusters: Type.Array(baselineSchema),
});

export type KnownItem = Static<typeof knownItem>;
/** The stored result of the last check of a cluster. */
export type Baseline = Static<typeof baselineSchema>;
export type DriftReport = Pick<Static<typeof reportSchema>, 'salt' | 'clusters'>;

/**
 * The report in a file, or an empty one if there is no file.
 * @throws FleetError FILE_UNREADABLE, DRIFT_REPORT or DRIFT_REPORT_FORMAT
 */
export async function readReport(path: string): Promise<DriftReport> {
  if (!(await exists(path))) return { salt: newSalt(), clusters: [] };
  const found = parsed(path, await readNamedFile(path));
  if (!isDict(found) || found.kind !== 'drift')
    throw unusableReport(path, driftReportUnusable({ path, state: 'other kind' }));
  if (typeof found.format === 'number' && found.format > format)
    throw usageError({
      ...driftReportTooNew({ path, format: found.format, known: format }),
      where: { file: path },
    });
  const problem = schemaProblem(reportSchema, found);
  if (problem !== undefined) throw unusableReport(path, driftReportInvalid({ path, reason: problem }));
  const { salt, clusters } = found as Static<typeof reportSchema>;
  return { salt, clusters: clusters.map((one) => ({ ...one, drift: one.drift.map(inCurrentPlay) })) };
}

/** Replaces the file atomically. @throws FleetError FILE_UNWRITABLE */
export async function writeReport(path: string, { salt, clusters }: DriftReport): Promise<void> {
  const text = `${JSON.stringify({ kind: 'drift', format, salt, clusters }, null, 1)}\n`;
  await writeWhole(path, '0600', (file) => file.writeFile(text), { keepsAccess: true });
}

/** The report belongs to other clusters, whose drift must not be lost. */
export function foreignReportError(
  path: string,
  { clusters }: DriftReport,
  checked: readonly string[],
  isAlone = false,
): FleetError {
  const reported = clusters.map(({ name }) => name);
  return usageError({
    ...driftReportOfOtherClusters({ path, reported, checked, isAlone }),
    where: { file: path },
  });
}

async function exists(path: string): Promise<boolean> {
  return access(path).then(
    () => true,
    (error: NodeJS.ErrnoException) => error.code !== 'ENOENT',
  );
}

function parsed(path: string, text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    throw unusableReport(
      path,
      driftReportUnusable({ path, state: text.trim() === '' ? 'empty' : 'not JSON' }),
    );
  }
}

function unusableReport(path: string, problem: DeclaredProblem): FleetError {
  return usageError({ ...problem, where: { file: path } });
}
