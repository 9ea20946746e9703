import { readFile } from 'node:fs/promises';
import { FleetError } from '../../core/errors.ts';
import { Secret } from '../../core/secrets/secret.ts';
import { whyFailed } from '../../core/system-failure.ts';
import type { ControlFact } from '../../engine/fact.ts';
import { localTextUnreadable } from './error-codes.ts';

/** The text of a file on the control node that may hold secrets; `undefined` if there is none. */
export function localSecretText(path: string): ControlFact<Secret | undefined> {
  return {
    key: `local-text:${path}`,
    read: async () => {
      try {
        return new Secret(await readFile(path, 'utf8'));
      } catch (cause) {
        if ((cause as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
        throw new FleetError({
          ...localTextUnreadable({ path, reason: whyFailed(cause) }),
          where: { file: path },
          cause,
        });
      }
    },
  };
}
