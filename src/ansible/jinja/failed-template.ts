import { isDict } from '../../core/dict.ts';
import type { PathKey } from '../../core/object-path.ts';
import { TemplateError } from './error.ts';

/** Kept outside of the errors, because a template may be a secret. */
const failedTemplates = new WeakMap<TemplateError, string>();

/** Runs `render`, and records that its error belongs to this template. */
export function renderingOf<Result>(template: string, render: () => Result): Result {
  try {
    return render();
  } catch (error) {
    if (error instanceof TemplateError) failedTemplates.set(error, template);
    throw error;
  }
}

/** The keys that lead from a list or dict to the template that failed. */
export function keysOfFailure(error: TemplateError, value: unknown): readonly PathKey[] {
  const template = failedTemplates.get(error);
  return template === undefined ? [] : (keysOf(template, value) ?? []);
}

function keysOf(template: string, value: unknown): readonly PathKey[] | undefined {
  if (value === template) return [];
  for (const [key, item] of Array.isArray(value)
    ? value.entries()
    : isDict(value)
      ? Object.entries(value)
      : []) {
    const below = keysOf(template, item);
    if (below !== undefined) return [key, ...below];
  }
  return undefined;
}
