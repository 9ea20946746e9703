import type { FleetError, Problem } from '../core/errors.ts';
import { kept } from '../core/once-per.ts';
import { Redactor, Secret } from '../core/secrets/secret.ts';
import { stackOf } from '../core/stack-of.ts';
import { maskProblem } from '../k3s/operation/quoted-secrets.ts';
import { createPalette, type Palette, visibleWithStyles, wantsColor } from '../ui/color.ts';
import { safeJson } from '../ui/json.ts';
import { problemsView, problemView } from '../ui/problem-view.ts';
import type { Renderer, Sink } from '../ui/renderer.ts';
import { mapCells, type Table, tableText } from '../ui/table.ts';
import { terminalColumns, wrapProse } from '../ui/wrap.ts';
import { askSecret } from './prompt.ts';
import type { Settings } from './settings.ts';

/** A stream of the process, or its replacement in a test. */
export interface Outlet extends Sink {
  readonly isTTY?: boolean;
  readonly columns?: number;
}

/** The stream with long lines wrapped, if it is a terminal. */
function wrapping(stream: Outlet): Outlet {
  return {
    isTTY: stream.isTTY,
    get columns() {
      return stream.columns;
    },
    write: (text) => stream.write(wrapProse(text, terminalColumns(stream))),
  };
}

/** The output of a command: results to stdout, everything else to stderr. Known secrets are masked on both. */
export class Console {
  /** Writes what it is given: JSON, YAML and the output of hosts. */
  readonly out: Outlet;
  /** Has only text for people, which it wraps. */
  readonly err: Outlet;
  readonly outPalette: Palette;
  readonly errPalette: Palette;
  /** Masks the secrets known so far in everything that is written. */
  readonly redactor = new Redactor();
  /** The redactors of running clusters: an unexpected error may come from any of them. */
  readonly redactorsInWork = new Set<Redactor>();
  /** Prompts for the passphrase of a private key while the live display is paused. Must stay one function object: see `keysOpenedBy`. */
  readonly askPassphrase = (question: string): Promise<Secret> =>
    this.aside(async () => new Secret(await askSecret(question)));
  /** Also with --quiet and --all: for a command that cron runs, and whose warnings announce a loss. */
  showsAllWarnings = false;
  readonly #quiet: boolean;
  readonly #typed = new Map<string, Promise<Secret>>();
  #renderer: Pick<Renderer, 'print' | 'aside'> | undefined;

  constructor(
    settings: Pick<Settings, 'color' | 'quiet'>,
    process: { readonly stdout: Outlet; readonly stderr: Outlet; readonly env: NodeJS.ProcessEnv },
  ) {
    this.out = process.stdout;
    this.err = wrapping(process.stderr);
    const { env } = process;
    this.outPalette = createPalette(
      wantsColor({ choice: settings.color, env, isTerminal: this.out.isTTY === true }),
    );
    this.errPalette = createPalette(
      wantsColor({ choice: settings.color, env, isTerminal: this.err.isTTY === true }),
    );
    this.#quiet = settings.quiet;
  }

  /** Sets the renderer of the current run; `undefined` after the run. */
  drawnBy(renderer: Pick<Renderer, 'print' | 'aside'> | undefined): void {
    this.#renderer = renderer;
  }

  /** Pauses the live display during a prompt. */
  aside<Answer>(ask: () => Promise<Answer>): Promise<Answer> {
    return this.#renderer?.aside === undefined ? ask() : this.#renderer.aside(ask);
  }

  /**
   * Prompts for a secret once per command, so that a long run does not block later on the same prompt.
   * @throws FleetError NOBODY_TO_ASK
   */
  async secretOnce(
    question: string,
    ask: (question: string) => Promise<string> = askSecret,
  ): Promise<Secret> {
    const secret = await kept(this.#typed, question, async () => new Secret(await ask(question)));
    this.redactor.add(secret);
    return secret;
  }

  /** The result of the command as text for people, to stdout. */
  result(text: string): void {
    this.maskedResult(this.redactor.mask(text, 'own'));
  }

  /** Like `result`, for text whose secrets are already masked by field, so that names which resemble a secret stay readable. */
  maskedResult(text: string): void {
    this.asIs(wrapProse(visibleWithStyles(text), terminalColumns(this.out)));
  }

  /** Masks the cells first: a secret that is wrapped would no longer be found. */
  table(table: Table): void {
    this.maskedTable(mapCells(table, (text) => this.redactor.mask(text, 'own')));
  }

  maskedTable(table: Table): void {
    this.asIs(tableText(table, this.outPalette, terminalColumns(this.out)));
  }

  /** The result of the command as JSON. Its keys stay as they are. */
  json(data: unknown): void {
    this.asIs(
      safeJson(
        this.redactor.maskDeep(data, () => 'own'),
        2,
      ),
    );
  }

  /** Prints a result for programs, whose secrets are already masked. It is never wrapped. */
  asIs(text: string): void {
    this.out.write(`${text}\n`);
  }

  /** A result that is not masked, because the user asked for its secrets (a kubeconfig). */
  revealed(text: string): void {
    this.out.write(text);
  }

  /** Prints to stderr, unless --quiet is set. */
  note(text: string): void {
    if (!this.#quiet) this.alert(text);
  }

  errors(errors: readonly FleetError[]): void {
    if (errors.length === 0) return;
    const problems = errors.map((error) => this.withoutSecrets(error.toFault()));
    this.alert(problemsView(problems, this.errPalette));
  }

  withoutSecrets(problem: Problem): Problem {
    return maskProblem(problem, this.redactor, ...this.redactorsInWork);
  }

  /** The stack trace with secrets masked. */
  stack(thrown: unknown): string {
    return [this.redactor, ...this.redactorsInWork].reduce(
      (masked, redactor) => redactor.mask(masked),
      stackOf(thrown),
    );
  }

  /** Prints to stderr, also with --quiet. */
  alert(text: string): void {
    const masked = `${[this.redactor, ...this.redactorsInWork].reduce((rest, redactor) => redactor.mask(rest, 'own'), text)}\n`;
    const shown = visibleWithStyles(masked);
    if (this.#renderer?.print === undefined) this.err.write(shown);
    else this.#renderer.print(shown);
  }

  /** @param isUrgent prints it also with --quiet */
  warn(warning: Problem, isUrgent = false): void {
    if (this.#quiet && !this.showsAllWarnings && !isUrgent) return;
    this.alert(problemView(this.withoutSecrets(warning), this.errPalette, 'warning'));
  }
}
