import { errorCodes } from '../../src/cli/error-catalogue.ts';
import { cell, code, page, table } from './markdown.ts';

/** docs/reference/errors.md */
export function errorsPage(): string {
  const rows = errorCodes.map(({ code: name, meaning, messages, fixes }) => [
    `<a id="${name.toLowerCase()}"></a>${code(name)}`,
    cell(meaning),
    messages.map(cell).join('<br>'),
    fixes.map(cell).join('<br>'),
  ]);
  return page('Errors', 'the files error-codes.ts in src/', [
    'Codes are stable; texts are not. The values in messages and fixes are examples. `fleet explain CODE` prints one row. ' +
      '`fleet check --all` also reports the name of a [preflight check](preflight.md) as a code: `PATH_MTU`.',
    table(['Code', 'Meaning', 'Message', 'What to do'], rows),
  ]);
}
