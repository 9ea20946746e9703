import { withSbin } from '../../../ansible/facts/sbin.ts';
import { sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';
import { nodePrograms, occasionalPrograms, relayPrograms } from '../rules/node-programs.ts';

/** The programs that fleet may need and that are neither in root's PATH nor in sbin. Starts no program. */
export const missingPrograms: Fact<readonly string[]> = {
  key: 'host:missing-programs',
  sh: sh`${withSbin}
for program in ${[...Object.values(nodePrograms).flat(), ...relayPrograms, ...occasionalPrograms]}; do
  command -v "$program" > /dev/null || echo "$program"
done`,
  parse: ({ stdout }) => stdout.split('\n').filter((name) => name !== ''),
};
