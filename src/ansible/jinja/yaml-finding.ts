import { amended, type DeclaredProblem } from '../../core/declare-error.ts';

/** Why a text cannot be used as one YAML document. The offset counts characters from 0. */
export interface SyntaxFinding {
  readonly kind: 'syntax' | 'documents' | 'look-alike' | 'depth' | 'size';
  readonly message: string;
  /** Set if the cause is known. The message is then complete, and the same for every kind of file. */
  readonly fix?: string;
  readonly offset: number;
}

/** The error of a kind of file, with the texts of a finding whose cause is known. */
export function withKnownCause(
  problem: DeclaredProblem,
  finding: Pick<SyntaxFinding, 'message' | 'fix'> | undefined,
): DeclaredProblem {
  if (finding?.fix === undefined) return problem;
  const { message, fix } = finding;
  return amended(problem, () => ({ message, fix }));
}
