import { isDict } from '../../core/dict.ts';
import { Secret, withHiddenParts, withMoreHidden } from '../../core/secrets/secret.ts';
import {
  isReference,
  isSecretKey,
  isSecretName,
  MASK,
  type Span,
  secretKeysOf,
  secretSpans,
} from '../../core/secrets/secret-places.ts';
import { floatAt, keepingFloats, WholeFloat } from '../../core/whole-float.ts';
import { UnsafeText } from '../../engine/written-value.ts';
import { TemplateError } from './error.ts';
import { renderingOf } from './failed-template.ts';
import { isTemplate } from './template-text.ts';

/** A copy of plain data in which every string is a Secret. */
export function asSecrets(value: unknown): unknown {
  if (typeof value === 'string') return new Secret(value);
  if (value instanceof Secret) return fullyMasked(value);
  if (Array.isArray(value)) return Object.freeze(keepingFloats(value, value.map(asSecrets)));
  if (!isDict(value)) return value;
  const copy = Object.fromEntries(Object.entries(value).map(([key, item]) => [key, asSecrets(item)]));
  return Object.freeze(keepingFloats(value, copy));
}

/** The same secret, fully masked. */
function fullyMasked(secret: Secret): Secret {
  return secret.isPartial ? new Secret(secret.reveal(), { plain: secret.plain }) : secret;
}

/**
 * Wraps the sensitive parts of a variable in Secrets: values under secret-like names (`db_password`), and secrets inside file
 * contents, arguments or URLs.
 */
export function withSecretPlaces(name: string, value: unknown): unknown {
  return marked(value, isSecretKey(name, value), 0);
}

function marked(value: unknown, isSecret: boolean, depth: number): unknown {
  if (typeof value === 'string') return isSecret ? hidden(value, value) : withHiddenParts(value);
  if (typeof value === 'number' || typeof value === 'bigint' || typeof value === 'boolean')
    return isSecret ? hidden(String(value), value) : value;
  if (value instanceof WholeFloat) return isSecret ? hidden(String(value), value.value) : value;
  if (value instanceof UnsafeText) {
    if (!isSecret) return withHiddenParts(value.text, value);
    // It is never rendered, so `{{ my_password }}` is the secret itself and no reference.
    return value.text === '' ? value : new Secret(value.text, { plain: value });
  }
  if (value instanceof Secret)
    return isSecret ? fullyMasked(value) : value.isPartial ? withMoreHidden(value) : value;
  if (depth > 100) return value;
  if (Array.isArray(value)) {
    const items = value.map((item, index) => {
      const flag: unknown = value[index - 1];
      const follows = typeof flag === 'string' && /^--?[\w-]+$/.test(flag) && isSecretName(flag);
      return (
        (isSecret ? undefined : assignment(item)) ??
        itemMarked(value, index, item, isSecret || follows, depth)
      );
    });
    return items.some((item, index) => item !== value[index]) ? keepingFloats(value, items) : value;
  }
  if (!isDict(value)) return value;
  const more = secretKeysOf(value);
  // In a task result registered as `join_token`, only the strings are secret, not `changed` and `rc`.
  const isResult = typeof value.changed === 'boolean';
  const entries = Object.entries(value).map(([key, item]) => {
    const inherits = isSecret && !(isResult && (typeof item === 'number' || typeof item === 'boolean'));
    const isHidden = inherits || isSecretKey(key, item) || more.includes(key);
    return [key, itemMarked(value, key, item, isHidden, depth)] as const;
  });
  return entries.some(([key, item]) => item !== value[key])
    ? keepingFloats(value, Object.fromEntries(entries))
    : value;
}

function itemMarked(
  container: object,
  key: string | number,
  item: unknown,
  isSecret: boolean,
  depth: number,
): unknown {
  return marked(isSecret ? floatAt(container, key, item) : item, isSecret, depth + 1);
}

/** `K3S_TOKEN=…` as an item of a list: all that follows is the secret, over several lines too. */
function assignment(item: unknown): Secret | undefined {
  const isUnsafe = item instanceof UnsafeText;
  if (!isUnsafe && typeof item !== 'string') return undefined;
  const [, name = '', value = ''] = /^([\w.-]+)=([\s\S]+)$/.exec(String(item)) ?? [];
  if (!isSecretName(name) || (!isUnsafe && isReference(value))) return undefined;
  return new Secret(String(item), { plain: item, shown: `${name}=${MASK}`, parts: [value] });
}

/** An empty string (a cleared variable) and a reference to a secret are not sensitive. */
function hidden(text: string, plain: unknown): unknown {
  return text === '' || isReference(text) ? plain : new Secret(text, { plain });
}

/** The template text to quote in an error; `undefined` if it is secret. */
export function quotable(name: string, value: unknown): string | undefined {
  if (typeof value !== 'string') return undefined;
  const shown = withSecretPlaces(name, value);
  return shown instanceof Secret && !shown.isPartial ? undefined : String(shown);
}

/** Renders the template inside a Secret. Errors do not quote the secret. */
export function templatedSecret(secret: Secret, render: (template: string) => unknown): unknown {
  const text = secret.reveal();
  if (secret.plain instanceof UnsafeText) return secret.standingFor(text);
  return isTemplate(text) ? renderingOf(text, () => renderedSecret(secret, render)) : secret;
}

function renderedSecret(secret: Secret, render: (template: string) => unknown): unknown {
  const text = secret.reveal();
  try {
    const rendered = render(text);
    return secret.isPartial ? withSecretPlaces('', rendered) : asSecrets(rendered);
  } catch (error) {
    // An error from another variable has already been redacted.
    if (!(error instanceof TemplateError) || error.constructor !== TemplateError) throw error;
    const { offset } = error;
    const isInside = ([from, to]: Span): boolean => offset === undefined || (offset >= from && offset < to);
    if (secret.isPartial && !secretSpans(text).some(isInside)) throw error;
    throw new TemplateError(error.kind, REASONS[error.kind] ?? error.message, error.offset);
  }
}

const REASONS: Readonly<Partial<Record<TemplateError['kind'], string>>> = {
  syntax: 'a secret in it looks like a template, and cannot be read as one',
  undefined: 'a secret in it is read as a template, and uses an undefined variable or key',
  failed: 'a secret in it is read as a template, which fails',
};
