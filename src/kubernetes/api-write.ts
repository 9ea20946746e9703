import { jsonOf, Redactor, reveal, secretsIn } from '../core/secrets/secret.ts';
import type { ApiConnection } from './api-connection.ts';
import { ApiFailure } from './api-failure.ts';
import { withQuery } from './api-object.ts';

/** One request that changes the cluster. It is data, so that a plan can hold it. */
export interface ApiWrite {
  readonly method: 'POST' | 'PUT' | 'PATCH' | 'DELETE';
  readonly path: string;
  /** A `Secret` in it is sent as its text, and masked in a refusal. */
  readonly body: object;
  readonly contentType?: string;
  /** The HTTP statuses of refusals that are no failure. `any` also bears an API that does not answer. */
  readonly tolerates?: readonly number[] | 'any';
  /** Sent instead after a tolerated refusal. */
  readonly orElse?: ApiWrite;
  /** Default: 10 s. */
  readonly deadlineMs?: number;
}

/** The entries are sent in order, and the writes of one entry together. After a failure no further entry is sent. */
export type ApiWrites = readonly (ApiWrite | readonly ApiWrite[])[];

export interface WriteResult {
  readonly write: ApiWrite;
  /** Also set if it is tolerated. */
  readonly failure: ApiFailure | undefined;
}

export function create(path: string, object: object): ApiWrite {
  return { method: 'POST', path, body: object };
}

export function replace(path: string, object: object): ApiWrite {
  return { method: 'PUT', path, body: object };
}

/** `null` removes a field, and a list replaces the whole list. A `resourceVersion` in `metadata` is a precondition (409), and so is a `uid` (422). */
export function mergePatch(path: string, patch: object): ApiWrite {
  return { method: 'PATCH', path, body: patch, contentType: 'application/merge-patch+json' };
}

/** Merges lists such as `conditions` and `ownerReferences` by their key. Only for built-in kinds. */
export function strategicPatch(path: string, patch: object): ApiWrite {
  return { method: 'PATCH', path, body: patch, contentType: 'application/strategic-merge-patch+json' };
}

/** Does not wait for finalizers. A missing object is no failure. Dependents go too, as with kubectl: the API would orphan a Job's pods. */
export function deletion(
  path: string,
  preconditions?: { readonly uid?: string; readonly resourceVersion?: string },
): ApiWrite {
  const body = { apiVersion: 'v1', kind: 'DeleteOptions', propagationPolicy: 'Background', preconditions };
  return { method: 'DELETE', path, body, tolerates: [404] };
}

/** With DeleteOptions in its body, the API ignores the query of a deletion. */
export function asDryRun(write: ApiWrite): ApiWrite {
  const body = write.method === 'DELETE' ? { ...write.body, dryRun: ['All'] } : write.body;
  return { ...write, path: withQuery(write.path, { dryRun: 'All' }), body };
}

export function hasFailed({ write: { tolerates = [] }, failure }: WriteResult): boolean {
  return failure !== undefined && tolerates !== 'any' && !tolerates.includes(failure.status ?? 0);
}

/** @returns why the API has not made it @throws FleetError if SSH fails */
export async function sendWrite(connection: ApiConnection, write: ApiWrite): Promise<ApiFailure | undefined> {
  const { method, path, contentType = 'application/json', deadlineMs } = write;
  const body = reveal(jsonOf(write.body));
  try {
    await connection.send({ method, path, contentType, body, deadlineMs });
    return undefined;
  } catch (error) {
    if (!(error instanceof ApiFailure)) throw error;
    // The API quotes the values that it refuses.
    const redactor = new Redactor();
    for (const secret of secretsIn(write.body)) redactor.add(secret);
    return new ApiFailure(redactor.mask(error.message), error);
  }
}
