/**
 * `undefined`: a name or key does not exist; `syntax`: invalid Jinja; `failed`: a filter, lookup or operator rejected its input;
 * `limit`: too many steps, or too much time or text; `unasked`: a fact has not been gathered yet; `barred`: access outside the
 * project is denied. `default()` must not hide the last two.
 */
export type TemplateErrorKind = 'undefined' | 'syntax' | 'failed' | 'limit' | 'unasked' | 'barred';

/** An error in a template. The caller adds the variable or task and makes a FleetError of it. */
export class TemplateError extends Error {
  override readonly name = 'TemplateError';

  constructor(
    readonly kind: TemplateErrorKind,
    message: string,
    /** The zero-based character offset in the template. */
    readonly offset?: number,
    /** Whether the undefined name is a network interface that the host lacks, or an address of one. */
    readonly isAboutInterface = false,
  ) {
    super(message);
  }
}

/** Adds the offset of an expression to the errors in it that have none. */
export function locate<T>(at: number | undefined, work: () => T): T {
  try {
    return work();
  } catch (error) {
    if (error instanceof TemplateError && error.offset === undefined && at !== undefined) {
      throw new TemplateError(error.kind, error.message, at, error.isAboutInterface);
    }
    throw error;
  }
}
