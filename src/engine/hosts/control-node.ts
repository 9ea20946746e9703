import { readFileSync } from 'node:fs';
import { sh } from '../../core/shell.ts';
import type { Fact } from '../fact.ts';

const bootIdFile = '/proc/sys/kernel/random/boot_id';

/**
 * Whether a host that is reached by SSH runs on the kernel of the control node, so that its tasks may change the files that templates read.
 * False where the control node is not Linux.
 */
export function sharesKernel(): Fact<boolean> {
  const own = ownBootId();
  return {
    key: 'fleet:boot-id',
    sh: sh`read -r id < ${bootIdFile} && echo "$id"`,
    parse: ({ stdout }) => stdout.trim() === own,
  };
}

function ownBootId(): string | undefined {
  try {
    return readFileSync(bootIdFile, 'utf8').trim();
  } catch {
    return undefined;
  }
}
