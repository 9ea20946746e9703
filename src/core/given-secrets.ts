import { mapLeaves } from './dict.ts';
import { Secret } from './secret.ts';
import { formsOf } from './secret-forms.ts';
import { MASK } from './secret-places.ts';
import { asWords, byLine, ENDS, type Origin } from './secret-search.ts';

/**
 * What a task says of secrets that it was given: a text made with one, such as `requirepass admin`, is shown as it was given.
 * Text from outside may repeat the secret itself: there it is hidden as a word, however short or common it is.
 */
export function withoutGiven(text: string, secrets: readonly Secret[], origin: Origin): string {
  if (secrets.length === 0) return text;
  if (origin === 'error') return byLine(text, (part, from) => withoutGiven(part, secrets, from));
  const shown = secrets
    .filter((secret) => secret.isPartial)
    .reduce((said, secret) => said.replaceAll(secret.reveal(), () => String(secret)), text);
  const words = secrets.flatMap(({ parts }) => parts).filter((part) => part.trim() !== '');
  if (origin !== 'outside' || words.length === 0) return shown;
  const pattern = asWords(words.flatMap(formsOf)) + ENDS;
  return shown.replace(new RegExp(pattern, 'g'), MASK);
}

/** The result of a task in which texts from outside repeat secrets that it was given. Later tasks may use them, but not show them. */
export function withGivenHidden<Result>(result: Result, secrets: readonly Secret[] = []): Result {
  const parts = secrets.flatMap((secret) => secret.parts);
  const hidden = (value: unknown): unknown => {
    if (typeof value !== 'string') return value;
    const shown = withoutGiven(value, secrets, 'outside');
    return shown === value ? value : new Secret(value, { shown, parts });
  };
  return secrets.length === 0 ? result : (mapLeaves(result, hidden) as Result);
}
