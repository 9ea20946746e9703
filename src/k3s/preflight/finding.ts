/** The name of a check in the form of an error code: `PATH_MTU` for `path-mtu`. It is not a declared code. */
export type CheckCode = Uppercase<string>;

export function checkCode(check: string): CheckCode {
  return check.toUpperCase().replaceAll('-', '_') as CheckCode;
}

/** A reason why k3s would not start, would hang or would fail later. */
export interface Finding {
  /** An `error` stops `fleet up`, a `warning` does not. */
  readonly severity: 'error' | 'warning';
  readonly check: string;
  readonly host: string;
  readonly evidence: string;
  readonly fix: string;
  /** `fleet up` removes the cause itself when it prepares the host. Always a warning. */
  readonly isMended?: true;
  /** The section of the reference page: `docs/reference/preflight.md#mtu`. */
  readonly docs: string;
}

/** A finding as a check's judgement returns it. */
export interface Problem extends Omit<Finding, 'check' | 'docs'> {
  /** For checks that are listed `byRank`: the position of the subject, such as a setting, among those that they share. */
  readonly rank?: number;
}

export function error(host: string, evidence: string, fix: string): Problem {
  return { severity: 'error', host, evidence, fix };
}

export function warning(host: string, evidence: string, fix: string): Problem {
  return { severity: 'warning', host, evidence, fix };
}

/**
 * A problem that `fleet up` fixes when it prepares the host, because the inventory allows it.
 * @param how a clause: `it starts chronyd (time_sync)`
 */
export function autoFixed(host: string, evidence: string, how: string): Problem {
  return { ...warning(host, evidence, `Nothing to do: fleet up will fix this: ${how}.`), isMended: true };
}

export type FindingTexts = Pick<Finding, 'evidence' | 'fix'>;

export function evidenceOf(findings: readonly FindingTexts[]): string {
  return findings.map(({ evidence }) => evidence).join('; ');
}

export function fixesOf(findings: readonly FindingTexts[]): string {
  return [...new Set(findings.map(({ fix }) => fix))].join(' ');
}
