import { commaParts } from '../../../core/words.ts';
import { containsNetwork } from './network-needs.ts';

type Environment = ReadonlyMap<string, string>;

const proxyNames = ['HTTP_PROXY', 'http_proxy', 'HTTPS_PROXY', 'https_proxy'];
export const noProxyNames: readonly string[] = ['NO_PROXY', 'no_proxy'];
/** The variables that Go's HTTP client reads. */
export const proxyVariables: readonly string[] = [...proxyNames, ...noProxyNames];

export function usesProxy(env: Environment): boolean {
  return proxyNames.some((name) => env.get(name));
}

/** Whether a list in the format of NO_PROXY has an entry, or a network that contains it. */
export function exempts(list: string, entry: string): boolean {
  return commaParts(list).some((one) => one === '*' || one === entry || containsNetwork(one, entry));
}

/** The NO_PROXY variables of an environment, with the entries that they lack appended. */
export function extendedNoProxy(env: Environment, entries: readonly string[]): Environment {
  // Go reads only one of the two spellings, so a new variable could hide the user's.
  const written = noProxyNames.filter((name) => env.get(name));
  return new Map(
    (written.length > 0 ? written : ['NO_PROXY']).map((name) => {
      const list = env.get(name) ?? '';
      return [name, [list, ...entries.filter((entry) => !exempts(list, entry))].filter(Boolean).join(',')];
    }),
  );
}
