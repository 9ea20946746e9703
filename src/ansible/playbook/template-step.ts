import type { Loop } from '../../engine/play.ts';
import { candidatesFor } from '../facts/control-file.ts';
import { isFile } from '../inventory/control-machine.ts';
import { whyNoEncoding } from '../jinja/encodings.ts';
import { hasTemplate } from '../jinja/template-text.ts';
import { type Context, report, searchPathOf } from './context.ts';
import { guessedValues } from './guessed-values.ts';
import type { FoundStep } from './step-of.ts';
import { checkTemplateFile } from './syntax.ts';

/**
 * Checks the files of a `template` task, as far as the playbook alone names them. A file that is missing may still be created.
 * @returns their text
 */
export function checkTemplateStep(
  context: Context,
  found: FoundStep,
  loop: Loop | undefined,
): readonly string[] {
  const { src, output_encoding: encoding } = found.args as Readonly<Record<string, unknown>>;
  const message =
    typeof encoding === 'string' && !hasTemplate(encoding) ? whyNoEncoding(encoding) : undefined;
  if (message !== undefined)
    report(context, {
      code: 'INVALID_ARGUMENT',
      message,
      fix: 'Name one of these.',
      where: found.placeOf('output_encoding'),
    });
  if (typeof src !== 'string') return [];
  const seen = new Set<string>();
  const searchPath = searchPathOf(context, 'templates');
  return (hasTemplate(src) ? guessedValues(context, src, loop) : [src])
    .flatMap((name) => candidatesFor(name, searchPath, 'templates').find(isFile) ?? [])
    .flatMap((path) => checkTemplateFile(context, path, seen));
}
