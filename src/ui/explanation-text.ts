import type { Explanation } from '../k3s/preflight/define-check.ts';
import type { Palette } from './color.ts';
import { paragraph } from './paragraphs.ts';

export interface ExplainedCode {
  readonly code: string;
  readonly meaning: string;
  /** With example values. */
  readonly messages: readonly string[];
  readonly fixes: readonly string[];
}

/** The output of `fleet explain CODE`. */
export function errorText({ code, meaning, messages, fixes }: ExplainedCode, palette: Palette): string {
  const list = (title: string, texts: readonly string[]): string[] =>
    texts.length === 0
      ? []
      : [
          '',
          `  ${title}:`,
          ...texts.flatMap((text) =>
            paragraph(text, '    ').map((line, index) => (index === 0 ? `  - ${line.trimStart()}` : line)),
          ),
        ];
  return [
    `${palette.bold(code)} ${palette.dim('(the code of an error or a warning)')}`,
    ...paragraph(meaning, '  '),
    ...list('Reported, for example, as', messages),
    ...list('What to do', fixes),
  ].join('\n');
}

/** The output of `fleet explain CHECK`. */
export function checkText(name: string, { seen, why, fix }: Explanation, palette: Palette): string {
  return [
    `${palette.bold(name)} ${palette.dim('(a check of fleet check)')}`,
    ...paragraph(seen, '  '),
    '',
    ...paragraph(`Why it matters: ${why}`, '  '),
    '',
    ...paragraph(`What to do: ${fix}`, '  '),
  ].join('\n');
}
