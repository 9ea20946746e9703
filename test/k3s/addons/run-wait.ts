import { ShellScript } from '../../../src/core/shell.ts';
import type { Action } from '../../../src/engine/action.ts';
import type { ApiFailure } from '../../../src/kubernetes/api-failure.ts';
import type { ApiWrite } from '../../../src/kubernetes/api-write.ts';
import type { Answer } from '../../../src/ssh/connection.ts';
import { readFrom, type Served } from '../../kubernetes/api-with.ts';

/** Polls as the engine does, an API that no write changes. @param failure of every write @returns the writes */
export async function runWait(
  wait: Action | undefined,
  served: Served,
  failure?: ApiFailure,
  run = (_script: ShellScript): Answer => ({ code: 0, stdout: '', stderr: '' }),
): Promise<readonly ApiWrite[]> {
  if (wait?.kind !== 'wait') throw new Error('no wait');
  const sent: ApiWrite[] = [];
  for (let polls = 0; polls < 5; polls++) {
    const value = await readFrom(served, wait.fact, ({ sh }) => run(sh));
    if (wait.holds(value) === true) return sent;
    const reason = wait.hopeless?.(value, value);
    if (reason !== undefined) throw new Error(reason);
    const work = wait.retry?.(value) ?? [];
    if (work instanceof ShellScript) wait.retried?.(run(work));
    else {
      sent.push(...work.flat());
      wait.written?.(work.flat().map((write) => ({ write, failure })));
    }
  }
  throw new Error('the wait does not end');
}
