import { TemplateError } from './error.ts';

const MAX_TEXT_LENGTH = 16 * 1024 * 1024;

export function limitText(text: string): string {
  limitLength(text.length);
  return text;
}

/** Checks the length of a text before it is made. @throws TemplateError `limit` */
export function limitLength(length: number): void {
  if (length > MAX_TEXT_LENGTH)
    throw new TemplateError('limit', 'the template produces more than 16 MiB of text');
}
