import { readFact } from '../../src/engine/combined-facts.ts';
import { type AnyFact, type Fact, isShellFact } from '../../src/engine/fact.ts';
import { ApiFailure } from '../../src/kubernetes/api-failure.ts';
import type { Api } from '../../src/kubernetes/api-reader.ts';
import type { Collection } from '../../src/kubernetes/collection.ts';
import type { Answer } from '../../src/ssh/connection.ts';

/**
 * What the API has at each path: the objects of a list, one object, a text, or a failure. A path is looked up with its decoded query
 * first, and then without. No selector is applied, and any other path is not found.
 */
export type Served = Readonly<Record<string, unknown>>;

/** An API for the tests of what facts make of objects. It notes the paths that it is asked for. */
export function apiWith(served: Served, nowS = 1_800_000_000): Api & { readonly asked: string[] } {
  const asked: string[] = [];
  const at = async (path: string): Promise<unknown> => {
    asked.push(decodeURIComponent(path));
    const found = served[decodeURIComponent(path)] ?? served[path.replace(/\?.*/, '')];
    if (found instanceof ApiFailure) throw found;
    return found;
  };
  const notFound = (): never => {
    throw new ApiFailure('the server could not find the requested resource', { status: 404 });
  };
  const listIfServed = async <Item>({ path, pick, onlyMetadata }: Collection<Item>) =>
    ((await at(path)) as readonly { metadata: unknown }[] | undefined)
      ?.map((object) => pick((onlyMetadata ? { metadata: object.metadata } : object) as never))
      .filter((item) => item !== undefined);
  return {
    asked,
    listIfServed,
    list: async (collection) => (await listIfServed(collection)) ?? notFound(),
    get: (path) => at(path) as Promise<never>,
    text: async (path) => String((await at(path)) ?? notFound()),
    dryRun: ({ path }) =>
      at(path).then(
        () => undefined,
        (failure) => failure,
      ),
    nowS: () => nowS,
    userName: async () => String(served.userName),
  };
}

/** The value of a fact of the API. @param onHost answers its shell queries */
export async function readFrom<Value>(
  api: Api | Served,
  fact: AnyFact<Value>,
  onHost: (fact: Fact<unknown>) => Partial<Answer> = () => ({}),
): Promise<Value> {
  const source = typeof api.list === 'function' ? (api as Api) : apiWith(api as Served);
  return readFact(fact, source, async (part) =>
    part.parse({ stdout: '', stderr: '', code: 0, ...onHost(part) }),
  );
}

/** A fact that the test knows to be a script. */
export function inShell<Value>(fact: AnyFact<Value>): Fact<Value> {
  if (!isShellFact(fact)) throw new Error(`${fact.key} is a fact of the API`);
  return fact;
}
