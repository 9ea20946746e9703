import type { ApiConnection } from './api-connection.ts';
import { ApiFailure } from './api-failure.ts';
import { type ApiObject, withQuery } from './api-object.ts';

/** Objects of one resource, and what fleet keeps of each. */
export interface Collection<Item> {
  /** With its selectors. */
  readonly path: string;
  /**
   * Returns the fields that fleet uses, or `undefined` to leave the object out. It must be pure, and the same function at each reading:
   * for another, a watch lists again.
   */
  readonly pick: (object: never) => Item | undefined;
  /** The API sends nothing but `metadata`. For Secrets, and for large objects such as CRDs. */
  readonly onlyMetadata?: true;
  /** Its watch serves all readings of the run, which then may lag some milliseconds behind a write. For what is large or often read. */
  readonly staysWatched?: true;
  /** For a reading that decides a deletion: it lists also in a wait, so that it never lags. */
  readonly isNeverWatched?: true;
}

export interface Listing<Item> {
  /** By `keyOf`, in the order of the API. */
  readonly items: Map<string, Item>;
  readonly resourceVersion: string;
}

interface Page {
  readonly metadata: { readonly resourceVersion: string; readonly continue?: string };
  readonly items: readonly ApiObject[] | null;
}

/** As in kubectl. A page of pods has some 4 MB. */
const pageSize = '500';
const pageDeadlineMs = 15_000;

export function keyOf({ metadata: { namespace = '', name } }: ApiObject): string {
  return `${namespace}/${name}`;
}

export function acceptOf(onlyMetadata: boolean | undefined, suffix: 'List' | '' = ''): string | undefined {
  return onlyMetadata ? `application/json;as=PartialObjectMetadata${suffix};g=meta.k8s.io;v=v1` : undefined;
}

/** @throws ApiFailure also for a body that is not JSON */
export async function getJson<Value>(
  connection: ApiConnection,
  path: string,
  accept?: string,
  deadlineMs?: number,
): Promise<Value> {
  const text = await connection.send({ method: 'GET', path, accept, deadlineMs });
  try {
    return JSON.parse(text) as Value;
  } catch {
    throw new ApiFailure(`the answer for ${path} is not JSON`);
  }
}

/** Only one page of whole objects is in memory at a time. */
export async function listInPages<Item>(
  connection: ApiConnection,
  { path, pick, onlyMetadata }: Collection<Item>,
): Promise<Listing<Item>> {
  const items = new Map<string, Item>();
  for (let next: string | undefined; ; ) {
    const pagePath: string = withQuery(path, { limit: pageSize, continue: next });
    const page: Page = await getJson(connection, pagePath, acceptOf(onlyMetadata, 'List'), pageDeadlineMs);
    for (const object of page.items ?? []) {
      const item = pick(object as never);
      if (item !== undefined) items.set(keyOf(object), item);
    }
    next = page.metadata.continue;
    if (!next) return { items, resourceVersion: page.metadata.resourceVersion };
  }
}
