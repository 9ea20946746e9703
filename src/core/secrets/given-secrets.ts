import { mapLeaves } from '../dict.ts';
import { Secret } from './secret.ts';
import { formsOf } from './secret-forms.ts';
import { MASK } from './secret-places.ts';
import { byLine, type Origin, WORD_END, wordStartPattern } from './secret-search.ts';

/**
 * Masks a task's secret arguments in its output. A string that contains a secret, such as `requirepass admin`, appears in its masked form.
 * External text may repeat the bare secret: there it is masked as a whole word, however short or common it is.
 */
export function maskSecretArguments(text: string, secrets: readonly Secret[], origin: Origin): string {
  if (secrets.length === 0) return text;
  if (origin === 'error') return byLine(text, (part, from) => maskSecretArguments(part, secrets, from));
  const shown = secrets
    .filter((secret) => secret.isPartial)
    .reduce((masked, secret) => masked.replaceAll(secret.reveal(), () => String(secret)), text);
  const words = secrets.flatMap(({ parts }) => parts).filter((part) => part.trim() !== '');
  if (origin !== 'outside' || words.length === 0) return shown;
  const pattern = wordStartPattern(words.flatMap(formsOf)) + WORD_END;
  return shown.replace(new RegExp(pattern, 'g'), MASK);
}

/** Wraps the strings of a task result that repeat its secret arguments in Secrets. Later tasks can use them, but not print them. */
export function withSecretArgumentsMasked<Result>(result: Result, secrets: readonly Secret[] = []): Result {
  const parts = secrets.flatMap((secret) => secret.parts);
  const hidden = (value: unknown): unknown => {
    if (typeof value !== 'string') return value;
    const shown = maskSecretArguments(value, secrets, 'outside');
    return shown === value ? value : new Secret(value, { shown, parts });
  };
  return secrets.length === 0 ? result : (mapLeaves(result, hidden) as Result);
}
