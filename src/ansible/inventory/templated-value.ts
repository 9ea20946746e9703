import { isDict } from '../../core/dict.ts';
import { Secret } from '../../core/secrets/secret.ts';
import { floatAt } from '../../core/whole-float.ts';
import { UnsafeText } from '../../engine/written-value.ts';
import { TemplateError } from '../jinja/error.ts';
import type { TemplateScope } from '../jinja/scope.ts';
import { templatedSecret } from '../jinja/secretly.ts';
import { renderFile, renderTemplate, renderValue } from '../jinja/template.ts';
import { TemplateFile } from '../jinja/template-file.ts';
import { isTemplate } from '../jinja/template-text.ts';
import { LazyMap } from '../jinja/value.ts';
import { ValueSize } from '../jinja/value-limit.ts';
import { setPlain } from '../jinja/written-floats.ts';
import { VaultText } from './vault-text.ts';

/** Renders all templates in a value, recursing into lists and dicts. Undefined items are omitted. */
export function templatedValue(value: unknown, scope: TemplateScope): unknown {
  return templatedPart(value, scope, 0, new ValueSize());
}

/** @param size of the results of all templates in the value, each of which may copy a large variable */
function templatedPart(value: unknown, scope: TemplateScope, depth: number, size: ValueSize): unknown {
  if (typeof value === 'string') {
    if (!isTemplate(value)) return value;
    const result = renderValue(value, scope);
    if (depth > 0) size.addResult(result);
    return result;
  }
  if (value === null || typeof value !== 'object') return value;
  if (value instanceof VaultText) return value.decrypt();
  if (value instanceof UnsafeText) return value.text;
  if (value instanceof TemplateFile) return renderFile(value, scope);
  if (value instanceof LazyMap) return value;
  if (value instanceof Secret) return templatedSecret(value, (text) => renderTemplate(text, scope));
  if (depth > 100) throw new TemplateError('limit', 'the value is nested more than 100 levels deep');
  if (Array.isArray(value)) {
    const items: unknown[] = [];
    for (const [index, item] of value.entries()) {
      const templated = templatedPart(item, scope, depth + 1, size);
      if (templated !== undefined) setPlain(items, items.length, floatAt(value, index, templated));
    }
    return items;
  }
  if (!isDict(value)) return value;
  const result: Record<string, unknown> = {};
  for (const [key, item] of Object.entries(value)) {
    const templated = templatedPart(item, scope, depth + 1, size);
    if (templated !== undefined) setPlain(result, key, floatAt(value, key, templated));
  }
  return result;
}
