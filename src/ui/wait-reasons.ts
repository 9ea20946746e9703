/** A reason that passes sooner is part of a normal start, and gets no line. */
export const NEW_REASON_MS = 2_000;
/** A service that crashes in a loop alternates between reasons. One that was printed before must last longer. */
export const REPEATED_REASON_MS = 15_000;

/** Decides when one wait prints its reason: whenever another reason than the last printed one has lasted for a moment. */
export class WaitReasons {
  readonly #printed = new Set<string>();
  #lastPrinted: string | undefined;
  #present = '';
  #timer: NodeJS.Timeout | undefined;

  constructor(private readonly print: (text: string) => void) {}

  update(text: string): void {
    const [before, now] = [withoutCounters(this.#present), withoutCounters(text)];
    this.#present = text;
    if (now === before) return;
    this.stop();
    if (now === this.#lastPrinted) return;
    this.#timer = setTimeout(
      () => {
        this.#printed.add(now);
        this.#lastPrinted = now;
        this.print(this.#present);
      },
      this.#printed.has(now) ? REPEATED_REASON_MS : NEW_REASON_MS,
    ).unref();
  }

  stop(): void {
    clearTimeout(this.#timer);
  }
}

/** Numbers in names, versions and addresses stay, and so do exit codes and HTTP statuses: they make another reason. */
export function withoutCounters(text: string): string {
  return text
    .replace(/\b(?:\d{4}-\d\d-\d\d[T ])?\d\d:\d\d:\d\d(?:\.\d+)?Z?/g, '#')
    .replace(
      /(?<!\b(?:code|status|HTTP|error|signal|port):? )(?<=^|[\s(])(?:\d+[hm])*\d+(?:[./]\d+)?(?:ms|[smhd%])?(?=$|[\s),;]|[.:](?!\d))/gi,
      '#',
    )
    .replace(/#(?: #)*(?: (\w+?)s?\b)?/g, '# $1');
}
