import { ApiFailure } from '../kubernetes/api-failure.ts';
import type { Api } from '../kubernetes/api-reader.ts';
import { type AnyFact, type ApiFact, type AskOnHost, isShellFact } from './fact.ts';

/** Reads any fact as a part of a fact of the API. */
export async function readFact<Value>(fact: AnyFact<Value>, api: Api, onHost: AskOnHost): Promise<Value> {
  if (isShellFact(fact)) return onHost(fact);
  try {
    return await fact.read(api, onHost);
  } catch (error) {
    if (error instanceof ApiFailure) return fact.unavailable(error);
    throw error;
  }
}

/** One fact of several that are read at the same time, as a wait needs it. Those of the API must have the same login. */
export function combined<Parts extends object>(
  volatile: ApiFact<Parts>['volatile'],
  parts: { readonly [Name in keyof Parts]: AnyFact<Parts[Name]> },
): ApiFact<Parts> {
  const named = Object.entries<AnyFact<unknown>>(parts);
  return {
    key: named.map(([, { key }]) => key).join('+'),
    volatile,
    kubeconfig: named.flatMap(([, fact]) => (isShellFact(fact) ? [] : (fact.kubeconfig ?? [])))[0],
    read: async (api, onHost) => {
      const values = named.map(async ([name, fact]) => [name, await readFact(fact, api, onHost)]);
      return Object.fromEntries(await Promise.all(values));
    },
    // Each part has handled its own failure.
    unavailable: (failure) => {
      throw failure;
    },
  };
}
