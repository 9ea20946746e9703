/** An error or a warning. Secrets are masked. */
export interface ErrorDetails {
  /** Stable, and listed in docs/reference/errors.md. */
  readonly code: string;
  readonly message: string;
  /** What to do next. */
  readonly fix?: string;
  readonly host?: string;
  readonly step?: string;
  /** Lines and columns count from 1. */
  readonly where?: { readonly file: string; readonly line?: number; readonly column?: number };
}

/** The reason why a call failed. Its own fields are those of the first error. It has no `cause`, which could hold secrets. */
export class FleetError extends Error implements ErrorDetails {
  override readonly name = 'FleetError';
  readonly code: string;
  readonly fix?: string;
  readonly host?: string;
  readonly step?: string;
  readonly where?: ErrorDetails['where'];

  /** @param errors all errors of the inventory, or one for each failed host */
  constructor(readonly errors: readonly [ErrorDetails, ...ErrorDetails[]]) {
    const [first, ...more] = errors;
    super(more.length === 0 ? first.message : `${first.message} (and ${more.length} more)`);
    this.code = first.code;
    this.fix = first.fix;
    this.host = first.host;
    this.step = first.step;
    this.where = first.where;
  }
}
