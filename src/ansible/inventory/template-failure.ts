import { type FleetError, formatPlace, type Place, usageError } from '../../core/errors.ts';
import { placeOf, type WrittenValue } from '../../engine/written-value.ts';
import { TemplateError } from '../jinja/error.ts';
import { interfaceFix } from '../jinja/missing-interface.ts';
import { quotable } from '../jinja/secretly.ts';

/** The variable or playbook expression that was being templated. */
export interface TemplatePlace {
  readonly variable?: string;
  readonly expression?: string | undefined;
  readonly where?: Place | undefined;
}

/** The user-facing error. It names the variable whose template failed, and the variable that depends on it. */
export function templateFailure(
  error: TemplateError,
  about: TemplatePlace,
  host: string | undefined,
): FleetError {
  const inner = error instanceof VariableError ? error : undefined;
  const where = inner?.where ?? about.where;
  const variable = inner?.variable ?? about.variable;
  const expression = inner?.expression ?? about.expression;
  const subject = variable === undefined ? '' : `variable "${variable}"`;
  const through =
    inner !== undefined && about.variable !== undefined && about.variable !== inner.variable
      ? ` (needed by "${about.variable}"${about.where === undefined ? '' : ` at ${formatPlace(about.where)}`})`
      : '';
  const shown = expression === undefined ? '' : ` in ${shorten(expression)}`;
  return usageError({
    code: CODES[error.kind],
    message: `${subject}${subject === '' ? '' : `${through}: `}${inner?.reason ?? error.message}${shown}`,
    fix: interfaceFix(error.message) ?? FIXES[error.kind],
    host,
    where,
  });
}

/** A template error with the variable that has the template. */
class VariableError extends TemplateError {
  constructor(
    kind: TemplateError['kind'],
    readonly reason: string,
    readonly variable: string,
    readonly expression: string | undefined,
    readonly where: Place | undefined,
    offset: number | undefined,
  ) {
    super(kind, `variable "${variable}": ${reason}`, offset);
  }
}

export function insideVariable(error: TemplateError, name: string, written: WrittenValue): VariableError {
  if (error instanceof VariableError) return error;
  const expression = quotable(name, written.value);
  return new VariableError(error.kind, error.message, name, expression, placeOf(written), error.offset);
}

const CODES = {
  undefined: 'TEMPLATE_UNDEFINED',
  syntax: 'TEMPLATE_SYNTAX',
  failed: 'TEMPLATE_FAILED',
  limit: 'TEMPLATE_LIMIT',
  unasked: 'TEMPLATE_NEEDS_FACTS',
  barred: 'TEMPLATE_NEEDS_MACHINE',
} as const;

const FIXES = {
  undefined: 'Define it, correct the name, or write "| default(…)" after it.',
  syntax: 'Correct the template. In YAML, !unsafe before a value keeps its braces: !unsafe "a{{b".',
  failed: 'Correct the template or the value it is given.',
  limit: 'Make the template smaller.',
  unasked:
    'fleet gathers facts when it connects to the nodes of the cluster (`fleet facts`). For other hosts, write a literal value.',
  barred: 'To check it, run `fleet validate` without --no-programs where you trust the inventory.',
} as const;

function shorten(expression: string): string {
  const line = expression.replace(/\s+/g, ' ').trim();
  return line.length > 200 ? `${line.slice(0, 197)}...` : line;
}
