import { errorCodes } from '../../src/ui/error-codes/error-codes.ts';
import { cell, code, page, table } from './markdown.ts';

/** docs/reference/errors.md */
export function errorsPage(): string {
  const rows = errorCodes.map(({ code: name, meaning, messages, fixes }) => [
    `<a id="${name.toLowerCase()}"></a>${code(name)}`,
    [meaning ?? [], messages].flat().map(cell).join('<br>'),
    fixes.map(cell).join('<br>'),
  ]);
  return page('Errors', 'the errors in src/', [
    'Codes are stable; texts are not. `…` is a placeholder for a value. `fleet explain CODE` prints one row. ' +
      '`fleet check --all` also reports the name of a [preflight check](preflight.md) as a code: `PATH_MTU`.',
    table(['Code', 'Message', 'What to do'], rows),
  ]);
}
