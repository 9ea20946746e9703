import { TemplateError } from './error.ts';

const MAX_TEXT_LENGTH = 16 * 1024 * 1024;

export function limitText(text: string): string {
  limitLength(text.length);
  return text;
}

/** A function that passes on the parts of one text, and checks their total length. */
export function lengthCounter(): (part: string) => string {
  let length = 0;
  return (part) => {
    length += part.length;
    limitLength(length);
    return part;
  };
}

/** Joins texts, and checks the length of the result before it is made. @throws TemplateError `limit` */
export function joinText(parts: readonly string[], separator: string): string {
  limitLength(parts.reduce((length, part) => length + part.length + separator.length, -separator.length));
  return parts.join(separator);
}

/** Checks the length of a text before it is made. @throws TemplateError `limit` */
export function limitLength(length: number): void {
  if (length > MAX_TEXT_LENGTH)
    throw new TemplateError('limit', 'the template produces more than 16 MiB of text');
}
