type Named = Readonly<Record<string, unknown>>;

/** The variables that a host has gathered during the run. */
export interface GatheredVariables {
  /** Gathered facts. They override inventory variables, and play variables override them. */
  facts: Named;
  /** From `include_vars`. They override play and task variables. */
  readonly included: Record<string, unknown>;
  /** From `register` and `set_fact`. They override `facts` and `included`. */
  readonly variables: Record<string, unknown>;
  /** All three, as `hostvars` shows them. */
  inHostvars: Named;
}

/** Decides when `hostvars` shows the new variables of a host, and notices it if templates have read that host. */
export class HostvarsWatch {
  /** Grows whenever a host that was read shows other variables. */
  revision = 0;
  readonly #read = new Set<string>();
  /** The hosts whose changes are held back. Absent if changes show at once. */
  #held: Map<string, GatheredVariables> | undefined;

  read(host: string): void {
    this.#read.add(host);
  }

  changed(host: string, state: GatheredVariables): void {
    if (this.#held === undefined) this.#show(host, state);
    else this.#held.set(host, state);
  }

  /** While `act` runs, changes show only at `publish`: a task sees all hosts as they were before it. */
  async holding(act: () => Promise<unknown>): Promise<void> {
    this.#held = new Map();
    try {
      await act();
    } finally {
      this.publish();
      this.#held = undefined;
    }
  }

  publish(): void {
    for (const [host, state] of this.#held ?? []) this.#show(host, state);
    this.#held?.clear();
  }

  #show(host: string, state: GatheredVariables): void {
    state.inHostvars = { ...state.facts, ...state.included, ...state.variables };
    if (this.#read.has(host)) this.revision += 1;
  }
}
