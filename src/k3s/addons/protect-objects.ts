import { type Action, type Wait, waitUntil } from '../../engine/action.ts';
import type { ApiFact } from '../../engine/fact.ts';
import { ApiFailure } from '../../kubernetes/api-failure.ts';
import type { Api } from '../../kubernetes/api-reader.ts';
import { type ApiWrite, hasFailed, mergePatch } from '../../kubernetes/api-write.ts';
import { protectedLabel, pruneLabel } from '../facts/deletion-evidence.ts';
import { type CheckedObject, isOfHelmController, keepInUpgrade } from '../facts/deletion-verdicts.ts';
import {
  type Addon,
  addonPath,
  addonsNamed,
  checkAddons,
  dataKinds,
  earlierKindsAnnotation,
} from './facts/owned-objects.ts';

/**
 * k3s and Helm delete objects by themselves as soon as a manifest changes. The protection is a wait, so that it judges the objects that
 * exist just before the change, and not those of the plan.
 */

/** The writes that are still needed, or why the objects are unknown. */
export type Protection = { readonly writes: readonly ApiWrite[] } | { readonly unavailable: string };

/**
 * Keeps k3s from deleting the objects of add-ons that have data or that another tool manages, and Helm from deleting the data of their
 * HelmCharts in an upgrade.
 * @param applied finds the Addons
 */
export function protectionOf(
  names: readonly string[],
  applied = (api: Api): Promise<readonly Addon[] | undefined> => addonsNamed(api, names),
): ApiFact<Protection> {
  return {
    key: `kubernetes:protection:${names.join(':')}`,
    read: async (api) => {
      const addons = await applied(api);
      if (addons === undefined) return { writes: [] };
      const check = await checkAddons(api, names, addons);
      const releases = new Set(check.candidates.filter(isOfHelmController).map(({ name }) => name));
      return {
        writes: [
          ...addons.filter(({ areKindsRecorded }) => !areKindsRecorded).map(recordKinds),
          ...check.candidates.filter((object) => !object.isKeptByK3s && mustStay(object)).map(keepInPruning),
          ...[...releases].flatMap((release) => keepInUpgrade(check, release)),
        ],
      };
    },
    unavailable: ({ message }) => ({ unavailable: message }),
    volatile: true,
  };
}

function mustStay({ kind, dataReason, manager, releaseManager }: CheckedObject): boolean {
  return dataKinds.includes(kind) || [dataReason, manager, releaseManager].some((reason) => reason !== '');
}

function recordKinds({ name, kinds }: Addon): ApiWrite {
  return mergePatch(addonPath(name), {
    metadata: { annotations: { [earlierKindsAnnotation]: kinds.join(';') } },
  });
}

function keepInPruning({ path }: CheckedObject): ApiWrite {
  const labels = { [pruneLabel]: 'false', [protectedLabel]: 'true' };
  return { ...mergePatch(path, { metadata: { labels } }), tolerates: [404] };
}

/** The writes of one wait. Each is sent once, because a tool that manages the object may take it back at once. */
export class SentWrites {
  /** The message of the refusal, if any. */
  readonly #results = new Map<string, string | undefined>();

  readonly written: NonNullable<Wait['written']> = (results) => {
    for (const result of results)
      this.#results.set(
        JSON.stringify(result.write),
        hasFailed(result) ? result.failure?.message : undefined,
      );
  };

  unsent(protection: Protection): readonly ApiWrite[] {
    return writesOf(protection).filter((write) => !this.#results.has(JSON.stringify(write)));
  }

  refusal(protection: Protection): string | undefined {
    return writesOf(protection)
      .map((write) => this.#results.get(JSON.stringify(write)))
      .find((message) => message !== undefined);
  }

  isComplete(protection: Protection): boolean {
    return (
      'writes' in protection && this.unsent(protection).length === 0 && this.refusal(protection) === undefined
    );
  }
}

function writesOf(protection: Protection): readonly ApiWrite[] {
  return 'writes' in protection ? protection.writes : [];
}

/** What all waits that protect objects have in common. */
export function protecting(names: readonly string[]): Pick<Wait, 'what' | 'does' | 'deadlineMs' | 'everyMs'> {
  return {
    what: `the data of ${names.join(', ')} to be protected`,
    does: `protect data of ${names.join(', ')}`,
    deadlineMs: 300_000,
    everyMs: 100,
  };
}

/** To be run before the files of these add-ons change: k3s deletes the objects that a file no longer contains. */
export function protectAddons(addons: readonly string[]): readonly Action[] {
  return addons.map((addon) => protectionWait([addon], protectionOf([addon])));
}

/** The same before files that are new on this server. The cluster can have their add-ons from another server, with more objects. */
export function protectExistingAddons(addons: readonly string[]): readonly Action[] {
  if (addons.length === 0) return [];
  const existing = async (api: Api): Promise<readonly Addon[] | undefined> => {
    // A new server gets its files before k3s starts.
    const applied = await addonsNamed(api, addons).catch((error: unknown) => {
      if (error instanceof ApiFailure && !isOfRunningApi(error)) return [];
      throw error;
    });
    return applied.some(({ kinds }) => kinds.length > 0) ? applied : undefined;
  };
  return [protectionWait(addons, protectionOf(addons, existing))];
}

/** A k3s that is starting answers 404 or 503. */
function isOfRunningApi({ status = 0, reasons }: ApiFailure): boolean {
  return [429, 500, 504].includes(status) || reasons.includes('Timeout');
}

function protectionWait(addons: readonly string[], fact: ApiFact<Protection>): Wait {
  const sent = new SentWrites();
  let refusal: string | undefined;
  return waitUntil({
    ...protecting(addons),
    fact,
    holds: (now) => (refusal === undefined && sent.isComplete(now)) || 'some objects are not marked yet',
    hopeless: (now) =>
      refusal ??
      ('unavailable' in now
        ? `cannot list the objects of ${addons.join(', ')}, so k3s might delete some that have data: ${now.unavailable}. If the new manifest repairs that, apply it first on a server: sudo k3s kubectl apply -f FILE`
        : undefined),
    retry: (now) => [sent.unsent(now)],
    written: (results) => {
      sent.written(results);
      refusal = results.find(hasFailed)?.failure?.message;
    },
  });
}
