import { lookupOf } from './inspect.ts';
import { withoutCollection } from './signatures.ts';
import type { Expression, Statement } from './syntax.ts';
import { isTrue } from './value.ts';

type Node = Expression | Statement;

/** Evaluates a part of a template; `undefined` if that is not possible, as with a loop variable. */
export type Evaluate = (expression: Expression) => unknown;

/** A variable or an environment variable that a template reads. */
export interface Read {
  readonly kind: 'variable' | 'environment';
  readonly name: string;
  /** Whether the template tests the value, or has a fallback for an empty one. */
  readonly isGuarded: boolean;
  /** The name that `{% set %}` gives to the value. */
  readonly local?: string | undefined;
}

/** The reads of a template, without those in branches and fallbacks that it does not use. */
export function readsOf(part: unknown, evaluate: Evaluate, isGuarded = false): readonly Read[] {
  if (typeof part !== 'object' || part === null) return [];
  const used = (inner: unknown): readonly Read[] => readsOf(inner, evaluate, isGuarded);
  const tested = (inner: unknown): readonly Read[] => readsOf(inner, evaluate, true);
  const choose = (condition: Expression, yes: unknown, no: unknown): readonly Read[] => {
    const value = evaluate(condition);
    return [...tested(condition), ...used(value === undefined ? [yes, no] : isTrue(value) ? yes : no)];
  };
  const node = part as Node;
  switch (node.kind) {
    case 'literal':
      return [];
    case 'name':
      return [{ kind: 'variable', name: node.name, isGuarded }];
    case 'choice':
      return choose(node.condition, node.yes, node.no);
    case 'if': {
      const [first, ...branches] = node.branches;
      return first === undefined
        ? used(node.otherwise)
        : choose(first.condition, first.body, { ...node, branches });
    }
    case 'logic': {
      const [first, ...operands] = node.operands;
      if (first === undefined || operands.length === 0) return used(first);
      const rest = { ...node, operands };
      return node.operator === 'or' ? choose(first, undefined, rest) : choose(first, rest, undefined);
    }
    case 'test':
      // These tests do not detect an empty string.
      return ['defined', 'undefined', 'none'].includes(node.name) ? [] : tested([node.of, node.args]);
    case 'compare':
      return tested(Object.values(node));
    case 'filter': {
      if (node.of === undefined) break;
      const name = withoutCollection(node.name);
      if (name === 'bool' || name === 'ternary') return [...tested(node.of), ...used(node.args)];
      if (name !== 'default' && name !== 'd') break;
      const { positional, named } = node.args;
      const boolean = positional[1]?.value ?? named.find((one) => one.name === 'boolean')?.value;
      if (boolean !== undefined && isTrue(evaluate(boolean) ?? false))
        return choose(node.of, undefined, node.args);
      // An unset environment variable is an empty string, which a plain `default` does not replace.
      return used([node.of, evaluate(node.of) === undefined ? node.args : undefined]);
    }
    case 'call': {
      if (lookupOf(node) !== 'env') break;
      const { positional, named } = node.args;
      const fallback = named.find(({ name }) => name === 'default');
      const terms = positional.slice(1).flatMap(({ value }) => evaluate(value));
      const reads = terms
        .filter((term) => typeof term === 'string')
        .map(
          (term): Read => ({
            kind: 'environment',
            name: term.split(' ')[0] ?? '',
            isGuarded: isGuarded || fallback !== undefined,
          }),
        );
      return isTrue(evaluate(node) ?? false) ? reads : [...reads, ...used(fallback)];
    }
    case 'set': {
      const { target, value } = node;
      const local = target.kind === 'name' ? target.name : undefined;
      return used(value).map((read) => ({ ...read, local }));
    }
  }
  return Object.values(node).flatMap(used);
}
