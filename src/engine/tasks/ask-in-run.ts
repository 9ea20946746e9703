import type { FactReader } from '../fact.ts';
import { valueIn } from '../hosts/fact-store.ts';
import type { TaskBecome } from '../play.ts';
import type { RunContext } from './run-context.ts';

/** Queries only hosts that take part in the run and have not failed, so that nothing connects to a host outside of `--limit`. */
export function askInRun(
  { knownStateOf, sessionOf }: Pick<RunContext, 'knownStateOf' | 'sessionOf'>,
  become: TaskBecome | undefined,
): FactReader['askAgain'] {
  return async (host, fact) => {
    const state = knownStateOf(host);
    if (state === undefined || state.failed !== undefined) return undefined;
    const session = sessionOf(host, become);
    session.facts.forget([fact.key]);
    return valueIn((await session.ask([fact])).get(fact.key));
  };
}
