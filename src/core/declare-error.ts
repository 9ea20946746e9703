/**
 * Errors and warnings are declared in the `error-codes.ts` of their feature: a code, typed details, and the texts that are drawn from
 * them. See "Add an error" in CONTRIBUTING.md.
 */

/** `cli/error-catalogue.ts`, which may import every feature, adds the property `code`. */
// biome-ignore lint/suspicious/noEmptyInterface: it is filled by declaration merging.
export interface ErrorRegistry {}

/** A declared code. In the published types it is any string, because custom steps have codes of their own. */
export type ErrorCode = ErrorRegistry extends { readonly code: infer Code } ? Code : string;

/** Who reads a text, and what the run has found out since the problem was made. */
export interface TextContext {
  readonly audience?: 'command line' | 'library';
  /** The command to repeat, if it needs no arguments: `fleet up`. */
  readonly command?: string;
  /** The inventory variable that caused the problem. */
  readonly variable?: string;
}

/** The part of the user's inventory that a problem is about, so that its line can be found. */
export interface Subject {
  /** Keys, flags or values of k3s settings. */
  readonly settings?: readonly string[];
  /** A k3s version that cannot be installed. */
  readonly version?: string;
  /** A URL whose file is missing or incomplete. Those of a k3s release contain its version. */
  readonly url?: string;
}

type Text<Details> = string | ((details: Details, context: TextContext) => string);

/** The texts of an error. The first function that names the type of its parameter sets `Details` for all. */
type Wording<Details> = {
  /** One lower-case sentence that names the wrong value. */
  readonly message: Text<Details>;
  /** The next action: an imperative sentence or a command. */
  readonly fix?: string | ((details: Details, context: TextContext) => string | undefined);
  /** Replaces the texts that name a flag, for users of the library, who set options. */
  readonly library?: { readonly message?: Text<Details>; readonly fix?: Text<Details> };
  readonly about?: (details: Details) => Subject | undefined;
} & Example<NoInfer<Details>>;

/** What `fleet explain` and the reference say about a code. */
interface Explained {
  /** What the code means, in one or two sentences that hold for all of its variants. */
  readonly explanation: string;
  /** What to do, for a routine warning that is printed without a fix. */
  readonly advice?: string;
}

/** Details for `fleet explain` and the reference. */
type Example<Details> = [Details] extends [NoDetails] ? unknown : { readonly example: Details };

// biome-ignore lint/suspicious/noConfusingVoidType: a parameter of this type may be left out.
type NoDetails = void;

interface Texts {
  readonly message: string;
  readonly fix?: string;
}

type Amendment = (texts: Texts, context: TextContext) => Texts;

/** The key of a problem's details. As a symbol it survives a spread, and stays out of JSON, where details could reveal secrets. */
export const declared = Symbol('declared');

/** A problem without its code. The type for a problem among the details of another: `ErrorCode` is derived from their declarations. */
export interface ProblemTexts extends Texts {
  readonly [declared]?: Occurrence;
}

/** The part of a problem that its declaration makes. The caller adds host, step and position. */
export interface DeclaredProblem extends ProblemTexts {
  readonly code: ErrorCode;
}

interface ProblemWith<Code> extends ProblemTexts {
  readonly code: Code;
}

/** One wording of a code. Calling it makes a problem. */
export interface Declaration<Code, Details> {
  (details: Details): ProblemWith<Code>;
  readonly code: Code;
  readonly explanation: string;
  readonly advice: string | undefined;
  /** False for the declaration of the code itself. */
  readonly isVariant: boolean;
  example(): ProblemWith<Code>;
  /** `undefined` unless this very wording made the problem, in this process. */
  detailsOf(problem: { readonly [declared]?: Occurrence }): Details | undefined;
  /** Declares another situation with the same code. */
  variant<Other = NoDetails>(wording: Wording<Other>): Declaration<Code, Other>;
}

/** The details of one problem. They are private, so that printing a problem does not show them. */
export class Occurrence {
  readonly #wording: Wording<never>;
  readonly #details: unknown;
  readonly #context: TextContext;
  readonly #amendments: readonly Amendment[];

  constructor(
    wording: Wording<never>,
    details: unknown,
    context: TextContext = {},
    amendments: readonly Amendment[] = [],
  ) {
    this.#wording = wording;
    this.#details = details;
    this.#context = context;
    this.#amendments = amendments;
  }

  detailsFor(wording: object): unknown {
    return wording === this.#wording ? this.#details : undefined;
  }

  subject(): Subject | undefined {
    return this.#wording.about?.(this.#details as never);
  }

  within(context: TextContext): Occurrence {
    return new Occurrence(this.#wording, this.#details, { ...this.#context, ...context }, this.#amendments);
  }

  amended(amend: Amendment): Occurrence {
    return new Occurrence(this.#wording, this.#details, this.#context, [...this.#amendments, amend]);
  }

  texts(): Texts {
    const context = this.#context;
    const { message, fix } = {
      ...this.#wording,
      ...(context.audience === 'library' && this.#wording.library),
    };
    const details = this.#details as never;
    const advice = typeof fix === 'function' ? fix(details, context) : fix;
    return this.#amendments.reduce((texts: Texts, amend) => amend(texts, context), {
      message: typeof message === 'function' ? message(details, context) : message,
      ...(advice === undefined ? {} : { fix: advice }),
    });
  }
}

export function declareError<const Code extends string, Details = NoDetails>(
  code: Code,
  declaration: Explained & Wording<Details>,
): Declaration<Code, Details> {
  return declarationOf(code, declaration, declaration, false);
}

function declarationOf<Code, Details>(
  code: Code,
  explained: Explained,
  wording: Wording<Details>,
  isVariant: boolean,
): Declaration<Code, Details> {
  const make = (details: Details): ProblemWith<Code> => {
    const occurrence = new Occurrence(wording, details);
    return { code, ...occurrence.texts(), [declared]: occurrence };
  };
  return Object.assign(make, {
    code,
    explanation: explained.explanation,
    advice: explained.advice,
    isVariant,
    example: () => make((wording as { readonly example?: Details }).example as Details),
    detailsOf: (problem: { readonly [declared]?: Occurrence }) =>
      problem[declared]?.detailsFor(wording) as Details | undefined,
    variant: <Other>(other: Wording<Other>) => declarationOf(code, explained, other, true),
  });
}

/** The problem with its texts drawn again. A text that was replaced or masked after it was made stays, and is not masked again. */
export function wordedFor<Shown extends ProblemTexts>(problem: Shown, context: TextContext): Shown {
  const before = problem[declared];
  if (before === undefined) return problem;
  const after = before.within(context);
  const [usual, own] = [before.texts(), after.texts()];
  return {
    ...problem,
    message: problem.message === usual.message ? own.message : problem.message,
    ...(problem.fix === usual.fix && own.fix !== undefined && { fix: own.fix }),
    [declared]: after,
  };
}

/** The problem with options in place of flags. */
export function wordedForLibrary<Shown extends ProblemTexts>(problem: Shown): Shown {
  return wordedFor(problem, { audience: 'library' });
}

/** Adds to the texts of a problem of any code. Unlike a spread with new texts, it keeps the wording for the library. */
export function amended(
  { code, message, fix, [declared]: made }: DeclaredProblem,
  amend: Amendment,
): DeclaredProblem {
  const occurrence = made ?? new Occurrence({ message, fix }, undefined);
  return { code, ...amend({ message, fix }, {}), [declared]: occurrence.amended(amend) };
}

/** The problem with one more line in its fix. */
export function withFixLine(problem: DeclaredProblem, line: string): DeclaredProblem {
  return amended(problem, ({ message, fix = '' }) => ({ message, fix: `${fix}\n${line}`.trim() }));
}

export function subjectOf(problem: { readonly [declared]?: Occurrence }): Subject | undefined {
  return problem[declared]?.subject();
}

/** For a fix: `run the same command again`, or `run fleet up again`. */
export function runAgain({ command = 'the same command' }: TextContext): string {
  return `run ${command} again`;
}
