import type { DeclaredProblem } from '../../core/declare-error.ts';
import { type FleetError, type Place, usageError } from '../../core/errors.ts';
import { placeBelow } from '../../core/object-path.ts';
import { placeOf, type WrittenValue } from '../../engine/written-value.ts';
import { TemplateError, type TemplateErrorKind } from '../jinja/error.ts';
import { keysOfFailure } from '../jinja/failed-template.ts';
import { quotable } from '../jinja/secretly.ts';
import type { TemplateFailure } from './error-codes.ts';
import {
  templateFailed,
  templateInterfaceMissing,
  templateLimit,
  templateNeedsFacts,
  templateNeedsMachine,
  templateSyntax,
  templateUndefined,
} from './error-codes.ts';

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
  const neededBy =
    inner !== undefined && about.variable !== undefined && about.variable !== inner.variable
      ? { variable: about.variable, where: about.where }
      : undefined;
  const declaration = error.isAboutInterface ? templateInterfaceMissing : declarationByKind[error.kind];
  const problem = declaration({
    reason: inner?.reason ?? error.message,
    variable: inner?.variable ?? about.variable,
    neededBy,
    expression: inner?.expression ?? about.expression,
  });
  return usageError({ ...problem, host, where });
}

/** A template error with the variable that has the template. */
class VariableError extends TemplateError {
  readonly reason: string;

  constructor(
    { kind, message, offset, isAboutInterface }: TemplateError,
    readonly variable: string,
    readonly expression: string | undefined,
    readonly where: Place | undefined,
  ) {
    super(kind, `variable "${variable}": ${message}`, offset, isAboutInterface);
    this.reason = message;
  }
}

export function insideVariable(error: TemplateError, name: string, written: WrittenValue): VariableError {
  if (error instanceof VariableError) return error;
  const expression = quotable(name, written.value);
  const where = placeOf(written);
  const keys = where?.path === undefined ? [] : keysOfFailure(error, written.value);
  return new VariableError(error, name, expression, placeBelow(where, keys));
}

const declarationByKind: Readonly<Record<TemplateErrorKind, (failure: TemplateFailure) => DeclaredProblem>> =
  {
    undefined: templateUndefined,
    syntax: templateSyntax,
    failed: templateFailed,
    limit: templateLimit,
    unasked: templateNeedsFacts,
    barred: templateNeedsMachine,
  };
