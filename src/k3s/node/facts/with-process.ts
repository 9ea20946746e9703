import { sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';
import { type StartState, startQueries, startStateIn } from '../../facts/start.ts';
import type { Role } from '../../rules/paths.ts';

/** The k3s process state and a cluster query result, taken at the same time. */
export interface WithProcess<Value> {
  readonly process: StartState;
  readonly value: Value;
}

const between = '--- and the cluster';
const ended = '--- ended with ';

/**
 * Queries a fact together with the k3s process state, so that a wait for the API detects that k3s has exited. Both run at the
 * same time, because an API server on SQLite takes half a second to list objects, without using the processor.
 */
export function withProcess<Value>(role: Role, fact: Fact<Value>): Fact<WithProcess<Value>> {
  return {
    key: `k3s:process+${fact.key}`,
    sh: sh`{ ( ${fact.sh}
); code=$?; printf '\n%s\n' ${ended}"$code"; } | { {
${startQueries(role)}
} < /dev/null; echo ${between}; cat; }`,
    parse: (answer) => {
      const [process = '', rest = ''] = answer.stdout.split(`${between}\n`);
      const end = rest.lastIndexOf(`\n${ended}`);
      const code = Number.parseInt(rest.slice(end + 1 + ended.length), 10);
      const stdout = rest.slice(0, Math.max(0, end));
      return {
        process: startStateIn(process),
        value: fact.parse({ ...answer, stdout, code: end < 0 ? 1 : code }),
      };
    },
    volatile: 'cluster',
  };
}
