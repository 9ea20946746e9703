import { Secret } from '../../core/secrets/secret.ts';

/** Whether a text has a Jinja template or comment. */
export function isTemplate(text: string): boolean {
  return text.includes('{{') || text.includes('{%') || text.includes('{#');
}

/** Whether a value has a Jinja template anywhere in it. */
export function hasTemplate(value: unknown): boolean {
  if (typeof value === 'string') return isTemplate(value);
  if (Array.isArray(value)) return value.some(hasTemplate);
  if (value !== null && typeof value === 'object' && !(value instanceof Secret)) {
    return Object.entries(value).some(([key, item]) => hasTemplate(key) || hasTemplate(item));
  }
  return false;
}

/** The expression of a text that is only one `{{ … }}`. */
export function soleExpression(text: string): string | undefined {
  const match = /^\s*\{\{-?([\s\S]*?)-?\}\}\s*$/.exec(text);
  const inner = match?.[1];
  return inner === undefined || /\{\{|\}\}/.test(inner) ? undefined : inner.trim();
}

/** Whether Ansible 2.18 renders None as '' for this value, which it does for any template but a single variable name. */
export function isRenderedEmpty(written: unknown): boolean {
  return (
    typeof written === 'string' && isTemplate(written) && !/^\{\{\s*(?![Nn]one\b)\w+\s*\}\}$/.test(written)
  );
}
