import { createHash } from 'node:crypto';
import { readdir, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { type Static, Type } from '@sinclair/typebox';
import { orElse } from '../core/or-else.ts';
import { writeWhole } from '../engine/actions/save.ts';
import { schemaProblem } from '../k3s/facts/schema-problem.ts';
import type { Member } from './member.ts';

/** Relative to the working directory. */
const recordFolder = '.fleet/waves';

/** A pause between waves may take a week. */
const KEPT_MS = 14 * 24 * 3_600_000;

const doneSchema = Type.Object({
  format: Type.Literal(1),
  cluster: Type.String(),
  /** The `inputs` of the member. */
  inputs: Type.String(),
  /** UTC, in ISO 8601. */
  at: Type.String({ pattern: '^\\d{4}-\\d\\d-\\d\\dT\\d\\d:\\d\\d:\\d\\d' }),
});

/**
 * The completed clusters of an unfinished rollout. Each has a separate file, written atomically, so that a killed run
 * leaves no partial file and concurrent runs do not overwrite each other.
 */
export class DoneRecord {
  readonly #folder: string;
  readonly #done = new Map<string, { readonly inputs: string; readonly at: Date }>();

  /** @param rollout distinguishes this rollout from others in the same directory */
  constructor(command: string, rollout: unknown, folder = recordFolder) {
    this.#folder = join(folder, `${command}-${digest(JSON.stringify(rollout))}`);
  }

  /**
   * Reads the record. If nothing was added for two weeks, the rollout starts over. Unreadable files are ignored, so their
   * clusters run again.
   */
  async read(now = new Date()): Promise<void> {
    const names = await readdir(this.#folder).catch((): string[] => []);
    for (const name of names.filter((one) => one.endsWith('.json'))) {
      const text = await readFile(join(this.#folder, name), 'utf8').catch(() => '');
      const found = doneIn(text);
      if (found !== undefined)
        this.#done.set(found.cluster, { inputs: found.inputs, at: new Date(found.at) });
    }
    if (this.#done.size === 0) return;
    const latest = Math.max(...[...this.#done.values()].map(({ at }) => at.getTime()));
    if (now.getTime() - latest <= KEPT_MS) return;
    this.#done.clear();
    await this.remove();
  }

  /** When a cluster was completed; `undefined` if it was not, or if its inputs have changed since. */
  doneAt({ name, inputs }: Member): Date | undefined {
    const known = this.#done.get(name);
    return known !== undefined && known.inputs === inputs ? known.at : undefined;
  }

  /** @throws FleetError FILE_UNWRITABLE */
  async add({ name, inputs = '' }: Member, at = new Date()): Promise<void> {
    const text = `${JSON.stringify({ format: 1, cluster: name, inputs, at: at.toISOString() })}\n`;
    await writeWhole(join(this.#folder, `${digest(name)}.json`), '0600', (file) => file.writeFile(text));
  }

  async remove(): Promise<void> {
    await rm(this.#folder, { recursive: true, force: true });
  }
}

function digest(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, 16);
}

function doneIn(text: string): Static<typeof doneSchema> | undefined {
  const found = orElse((): unknown => JSON.parse(text), undefined);
  return schemaProblem(doneSchema, found) === undefined ? (found as Static<typeof doneSchema>) : undefined;
}
