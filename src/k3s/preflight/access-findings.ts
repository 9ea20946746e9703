import { defineCheck } from './define-check.ts';
import { error } from './finding.ts';

/** Only `fleet check` reports it: in a run, the engine fails the host. */
export const accessCheck = defineCheck({
  name: 'access',
  seen: 'fleet cannot log in to the host, or cannot become root there. The finding contains the code of the error.',
  why: 'fleet does everything as root over SSH.',
  fix: 'Follow the advice of the error. Log in by hand as the same user and run `sudo -v`.',
  onRunningNode: 'error',
  judgeAll: (_hosts, unreachable) =>
    unreachable.map(({ host, error: { code, message, fix } }) =>
      error(host, `${code}: ${message}`, fix ?? 'Log in manually to find the cause.'),
    ),
});
