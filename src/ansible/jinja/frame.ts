/** The local names of a template, from `for`, `set`, `with` and macros. */
export class Frame {
  readonly #values = new Map<string, unknown>();

  constructor(
    readonly outer?: Frame,
    /** Whether variables are visible: not in a file that is imported or included without context. */
    readonly hasContext: boolean = outer?.hasContext ?? true,
  ) {}

  /** The names that a file exports to `import`. */
  exported(): Map<unknown, unknown> {
    return new Map([...this.#values].filter(([name]) => !name.startsWith('_')));
  }

  find(name: string): { readonly value: unknown } | undefined {
    for (let frame: Frame | undefined = this; frame !== undefined; frame = frame.outer) {
      if (frame.#values.has(name)) return { value: frame.#values.get(name) };
    }
    return undefined;
  }

  set(name: string, value: unknown): void {
    this.#values.set(name, value);
  }
}
