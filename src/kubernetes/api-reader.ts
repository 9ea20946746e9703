import type { ApiConnection } from './api-connection.ts';
import { ApiFailure } from './api-failure.ts';
import { apiPath } from './api-object.ts';
import { type ApiWrite, asDryRun, sendWrite } from './api-write.ts';
import { acceptOf, type Collection, getJson, listInPages } from './collection.ts';
import { Watch } from './watch.ts';

/** What a fact can ask of the API. Nothing here changes the cluster. All methods throw an `ApiFailure` if the API refuses or is away. */
export interface Api {
  /** In the order of the API. In a wait only the first reading lists, and the later ones follow a watch. */
  list<Item>(collection: Collection<Item>): Promise<readonly Item[]>;
  /** `undefined` if the cluster has no such resource. */
  listIfServed<Item>(collection: Collection<Item>): Promise<readonly Item[] | undefined>;
  /** `undefined` if it does not exist. */
  get<Value>(path: string, options?: { readonly onlyMetadata?: true }): Promise<Value | undefined>;
  /** For what is not JSON: /readyz, /metrics, a pod's log. */
  text(path: string, deadlineMs?: number): Promise<string>;
  /** Sends a write with `dryRun=All`. @returns its refusal */
  dryRun(write: ApiWrite): Promise<ApiFailure | undefined>;
  /** The server's clock at its last answer, in Unix time. */
  nowS(): number;
  /** The name in the node's certificate: `system:admin`, `system:node:NAME`. */
  userName(): Promise<string>;
}

/** The wait that a reading belongs to. */
export interface Watcher {
  /** By `performance.now()`. A watch that has begun earlier may not show the last action yet. */
  readonly sinceMs: number;
  /** Called when an item that it has read changes. */
  readonly onChange: () => void;
}

/** Each occupies a stream, and the API may allow only 100 on a connection. Further collections are listed at each reading. */
const mostWatches = 32;

/** An object that a kubelet may read too. It comes from the datastore; after any write, a list waits up to 1 s for the API's cache. */
const probePath = apiPath('v1', 'services', { namespace: 'default', name: 'kubernetes' });

/** The readings of one node's API with one login, and their watches. */
export class ApiReader {
  readonly #watches = new Map<string, Watch<unknown>>();
  #probe: Promise<unknown> | undefined;

  constructor(private readonly connection: ApiConnection) {}

  for(watcher?: Watcher): Api {
    const { connection } = this;
    return {
      list: (collection) => this.#list(collection, watcher),
      listIfServed: (collection) => this.#list(collection, watcher).catch(unlessNotFound),
      get: <Value>(path: string, { onlyMetadata }: { readonly onlyMetadata?: true } = {}) =>
        getJson<Value>(connection, path, acceptOf(onlyMetadata)).catch(unlessNotFound),
      text: (path, deadlineMs) => connection.send({ method: 'GET', path, deadlineMs }),
      dryRun: (write) => sendWrite(connection, asDryRun(write)),
      nowS: () => connection.nowS,
      userName: () => connection.userName(),
    };
  }

  close(): Promise<void> {
    for (const watch of this.#watches.values()) watch.end();
    this.#watches.clear();
    return this.connection.close();
  }

  async #list<Item>(collection: Collection<Item>, watcher: Watcher | undefined): Promise<readonly Item[]> {
    const { path, pick, staysWatched } = collection;
    const key = `${staysWatched} ${path}`;
    const isWatched = staysWatched || (watcher !== undefined && this.#hasRoomFor(key));
    if (!isWatched || collection.isNeverWatched)
      return [...(await listInPages(this.connection, collection)).items.values()];
    const current = (): Watch<Item> | undefined => {
      const watch = this.#watches.get(key);
      if (watch === undefined || watch.hasEnded || watch.collection.pick !== pick) return undefined;
      return staysWatched || watch.begunAtMs >= (watcher?.sinceMs ?? 0) ? (watch as Watch<Item>) : undefined;
    };
    if (current()?.isListed) await this.#answers();
    let watch = current();
    if (watch === undefined) {
      this.#watches.get(key)?.end();
      watch = new Watch(this.connection, collection);
      this.#watches.set(key, watch);
    }
    if (watcher !== undefined) watch.listeners.add(watcher.onChange);
    return watch.items();
  }

  #hasRoomFor(key: string): boolean {
    for (const [other, { hasEnded }] of this.#watches) if (hasEnded) this.#watches.delete(other);
    return this.#watches.has(key) || this.#watches.size < mostWatches;
  }

  /** The watch of an API that hangs, or has lost its quorum, is only silent. So each reading makes one request, for all its collections. */
  #answers(): Promise<unknown> {
    this.#probe ??= getJson(this.connection, probePath, acceptOf(true))
      .catch(unlessNotFound)
      .finally(() => {
        this.#probe = undefined;
      });
    return this.#probe;
  }
}

function unlessNotFound(error: unknown): undefined {
  if (error instanceof ApiFailure && error.status === 404) return undefined;
  throw error;
}
