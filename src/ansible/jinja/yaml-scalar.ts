import { falseWords, spellings, trueWords } from '../../core/truth.ts';
import { type WholeNumber, wholeNumber } from '../../core/whole-number.ts';

const BOOLEANS: ReadonlyMap<string, boolean> = new Map(
  [...trueWords, ...falseWords].flatMap((word) =>
    spellings(word).map((form): [string, boolean] => [form, trueWords.includes(word)]),
  ),
);

const FLOAT =
  /^(?:[-+]?\d[\d_]*\.[\d_]*(?:[eE][-+]\d+)?|\.\d[\d_]*(?:[eE][-+]\d+)?|[-+]?\d[\d_]*(?::[0-5]?\d)+\.[\d_]*|[-+]?\.(?:inf|Inf|INF)|\.(?:nan|NaN|NAN))$/;
const INTEGER =
  /^(?:[-+]?0b_*[01][01_]*|[-+]?0[0-7_]+|[-+]?(?:0|[1-9][\d_]*)|[-+]?0x_*[\da-fA-F][\da-fA-F_]*|[-+]?[1-9][\d_]*(?::[0-5]?\d)+)$/;

/**
 * Resolves an unquoted scalar by YAML 1.1, as PyYAML and therefore Ansible do: `yes` is true, `0644` is octal, `1:30` is base
 * 60, `1e3` is a string. Dates stay strings.
 */
export function resolvePlain(text: string): string | WholeNumber | boolean | null {
  const first = text.charCodeAt(0);
  if (Number.isNaN(first) || text === '~' || text === 'null' || text === 'Null' || text === 'NULL')
    return null;
  const boolean = BOOLEANS.get(text);
  if (boolean !== undefined) return boolean;
  // Most scalars are words: skip the patterns unless the text starts like a number.
  if (!((first >= 48 && first <= 57) || first === 43 || first === 45 || first === 46)) return text;
  if (INTEGER.test(text)) return integer(text.replaceAll('_', ''));
  if (FLOAT.test(text)) return float(text.replaceAll('_', '').toLowerCase());
  return text;
}

function integer(text: string): WholeNumber {
  const sign = text.startsWith('-') ? '-' : '';
  const digits = text.replace(/^[-+]/, '');
  if (digits.includes(':'))
    return wholeNumber(sign + String(digits.split(':').reduce((sum, part) => sum * 60n + BigInt(part), 0n)));
  // Octal: PyYAML knows no 0o.
  return wholeNumber(sign + digits.replace(/^0(?=[0-7])/, '0o'));
}

function float(text: string): number {
  const sign = text.startsWith('-') ? -1 : 1;
  const digits = text.replace(/^[-+]/, '');
  if (digits === '.inf') return sign * Number.POSITIVE_INFINITY;
  if (digits === '.nan') return Number.NaN;
  return sign * (digits.includes(':') ? sexagesimal(digits) : Number(digits));
}

function sexagesimal(digits: string): number {
  return digits.split(':').reduce((sum, part) => sum * 60 + Number(part), 0);
}
