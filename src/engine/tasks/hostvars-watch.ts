/** Notices when the variables change of a host that templates have read through `hostvars`. */
export class HostvarsWatch {
  /** Grows with each such change. */
  revision = 0;
  readonly #read = new Set<string>();

  read(host: string): void {
    this.#read.add(host);
  }

  changed(host: string): void {
    if (this.#read.has(host)) this.revision += 1;
  }
}
