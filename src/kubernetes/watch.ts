import type { ClientHttp2Stream } from 'node:http2';
import { isDeepStrictEqual } from 'node:util';
import type { ApiConnection } from './api-connection.ts';
import { type ApiObject, withQuery } from './api-object.ts';
import { acceptOf, type Collection, keyOf, type Listing, listInPages } from './collection.ts';

/** A watch ends when nobody has read it for this long. The pause between two waves may have minutes. */
const idleMs = { inWait: 10_000, inRun: 900_000 };

/** The items of a collection: listed once, and then kept up to date until the watch ends. */
export class Watch<Item> {
  readonly begunAtMs = performance.now();
  /** Each is called once, at the next change of an item. */
  readonly listeners = new Set<() => void>();
  hasEnded = false;
  isListed = false;
  readonly #listing: Promise<Listing<Item>>;
  readonly #idle: NodeJS.Timeout;
  #stream: ClientHttp2Stream | undefined;
  #sorted: readonly Item[] | undefined;

  constructor(
    connection: ApiConnection,
    readonly collection: Collection<Item>,
  ) {
    this.#idle = setTimeout(() => this.end(), idleMs[collection.staysWatched ? 'inRun' : 'inWait']).unref();
    this.#listing = listInPages(connection, collection);
    // Whatever ends a watch, such as a version that is too old, the next reading lists again.
    void this.#listing
      .then((listing) => this.#follow(connection, listing))
      .catch(() => {})
      .finally(() => this.end());
  }

  /** @throws as `ApiConnection.send` does */
  async items(): Promise<readonly Item[]> {
    const { items } = await this.#listing;
    this.isListed = true;
    if (!this.hasEnded) this.#idle.refresh();
    this.#sorted ??= [...items.keys()].sort().map((key) => items.get(key) as Item);
    return this.#sorted;
  }

  end(): void {
    this.hasEnded = true;
    clearTimeout(this.#idle);
    this.#stream?.destroy();
    this.listeners.clear();
  }

  async #follow(connection: ApiConnection, { items, resourceVersion }: Listing<Item>): Promise<void> {
    if (this.hasEnded) return;
    const { path, pick, onlyMetadata } = this.collection;
    const stream = await connection.stream({
      method: 'GET',
      path: withQuery(path, { watch: '1', resourceVersion }),
      accept: acceptOf(onlyMetadata),
    });
    this.#stream = stream.on('error', () => {});
    if (this.hasEnded) return;
    for await (const line of linesOf(stream)) {
      const { type, object } = JSON.parse(line) as { readonly type?: string; readonly object: ApiObject };
      if (type !== 'ADDED' && type !== 'MODIFIED' && type !== 'DELETED') return;
      const key = keyOf(object);
      const item = type === 'DELETED' ? undefined : pick(object as never);
      if (isDeepStrictEqual(item, items.get(key))) continue;
      if (item === undefined) items.delete(key);
      else items.set(key, item);
      this.#sorted = undefined;
      for (const listener of this.listeners) listener();
      this.listeners.clear();
    }
  }
}

async function* linesOf(stream: ClientHttp2Stream): AsyncGenerator<string> {
  let begun = '';
  for await (const chunk of stream.setEncoding('utf8')) {
    const lines = `${begun}${chunk}`.split('\n');
    begun = lines.pop() ?? '';
    yield* lines;
  }
}
