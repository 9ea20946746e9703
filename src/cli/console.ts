import type { FleetError, Problem } from '../core/errors.ts';
import { kept } from '../core/once-per.ts';
import { Redactor, Secret } from '../core/secret.ts';
import { stackOf } from '../core/stack-of.ts';
import { maskProblem } from '../k3s/operation/quoted-secrets.ts';
import { createPalette, type Palette, wantsColor } from '../ui/color.ts';
import { problemsView, problemView } from '../ui/fault-view.ts';
import { safeJson } from '../ui/json.ts';
import type { Renderer, Sink } from '../ui/renderer.ts';
import { askSecret } from './prompt.ts';
import type { Settings } from './settings.ts';

/** A stream of the process, or its replacement in a test. */
export interface Outlet extends Sink {
  readonly isTTY?: boolean;
  readonly columns?: number;
}

/** Where a command speaks: results to stdout, everything else to stderr. Known secrets are masked on both. */
export class Console {
  readonly out: Outlet;
  readonly err: Outlet;
  readonly outPalette: Palette;
  readonly errPalette: Palette;
  /** Masks the secrets known so far in everything that is written. */
  readonly redactor = new Redactor();
  /** Those of the clusters in work, from any of which an unexpected error may come. */
  readonly redactorsInWork = new Set<Redactor>();
  /** Asks for the passphrase of a private key, with the drawing of a run suspended. Always the same function: see `keysOpenedBy`. */
  readonly askPassphrase = (question: string): Promise<Secret> =>
    this.aside(async () => new Secret(await askSecret(question)));
  readonly #quiet: boolean;
  readonly #typed = new Map<string, Promise<Secret>>();
  #renderer: Pick<Renderer, 'print' | 'aside'> | undefined;

  constructor(
    settings: Pick<Settings, 'color' | 'quiet'>,
    process: { readonly stdout: Outlet; readonly stderr: Outlet; readonly env: NodeJS.ProcessEnv },
  ) {
    this.out = process.stdout;
    this.err = process.stderr;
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

  /** Asks the user a question, with the drawing of a run suspended meanwhile. */
  aside<Answer>(ask: () => Promise<Answer>): Promise<Answer> {
    return this.#renderer?.aside === undefined ? ask() : this.#renderer.aside(ask);
  }

  /**
   * A secret that the user types. It is asked once per command, so that a run of hours does not stop later at a question that was
   * answered at its start.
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

  /** The result of the command, to stdout. */
  result(text: string): void {
    this.asIs(this.redactor.mask(text, 'own'));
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

  /** A result in which secrets are hidden in their places already, so that names that look like one stay. */
  asIs(text: string): void {
    this.out.write(`${text}\n`);
  }

  /** A result that is not masked, because the user asked for its secrets (a kubeconfig). */
  revealed(text: string): void {
    this.out.write(text);
  }

  /** A remark, to stderr; left out with --quiet. */
  note(text: string): void {
    if (!this.#quiet) this.#print(text);
  }

  errors(errors: readonly FleetError[]): void {
    if (errors.length === 0) return;
    const problems = errors.map((error) => this.withoutSecrets(error.toFault()));
    this.#print(problemsView(problems, this.errPalette));
  }

  /** An error or warning as it may be shown. */
  withoutSecrets(problem: Problem): Problem {
    return maskProblem(problem, this.redactor, ...this.redactorsInWork);
  }

  /** The stack of an error as it may be shown. */
  stack(thrown: unknown): string {
    return [this.redactor, ...this.redactorsInWork].reduce(
      (masked, redactor) => redactor.mask(masked),
      stackOf(thrown),
    );
  }

  #print(text: string): void {
    const masked = `${[this.redactor, ...this.redactorsInWork].reduce((rest, redactor) => redactor.mask(rest, 'own'), text)}\n`;
    if (this.#renderer?.print === undefined) this.err.write(masked);
    else this.#renderer.print(masked);
  }

  warn(warning: Problem): void {
    this.note(problemView(this.withoutSecrets(warning), this.errPalette, 'warning'));
  }
}
