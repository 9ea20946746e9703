import type { PageElement, PageWindow } from './dom.ts';

/** A virtual list: rows have equal height, and only the visible ones are in the DOM. */
export interface PageList<Item> {
  /** @param open the item whose details are shown below its row */
  show(items: readonly Item[], open: Item | undefined): void;
  /** Opens or closes the details of one item, which stays where it is on the screen. */
  open(item: Item | undefined, clicked: Item): void;
  /** Scrolls to an item and gives it the focus. */
  focus(at: number): void;
}

/**
 * Renders a virtual list that scrolls with the window.
 * @param draw the focusable element of a row must be the first child of its first child
 */
export function pageList<Item>(
  window: PageWindow,
  box: PageElement,
  draw: {
    readonly row: (item: Item, at: number, isOpen: boolean) => PageElement;
    readonly details: (item: Item) => PageElement;
  },
): PageList<Item> {
  /** Rows above and below the visible ones, so that Tab finds a next one. */
  const SPARE = 8;
  const { document } = window;
  const drawn = new Map<number, PageElement>();
  let items: readonly Item[] = [];
  let openAt = -1;
  let details: PageElement | undefined;
  let detailsHeight = 0;
  let rowHeight = 40;
  let isPrinted = false;
  let isAwaited = false;

  const topOf = (at: number): number => at * rowHeight + (openAt >= 0 && at > openAt ? detailsHeight : 0);

  /** The row at this distance from the top of the list. */
  function rowAt(y: number): number {
    const isBelowDetails = openAt >= 0 && y > topOf(openAt) + rowHeight;
    const above = isBelowDetails ? Math.max((openAt + 1) * rowHeight, y - detailsHeight) : y;
    return Math.floor(above / rowHeight);
  }

  function visibleIndexes(): readonly number[] {
    const top = -box.getBoundingClientRect().top;
    const first = isPrinted ? 0 : Math.max(0, rowAt(top) - SPARE);
    const last = isPrinted
      ? items.length - 1
      : Math.min(items.length - 1, rowAt(top + window.innerHeight) + SPARE);
    const all = new Set<number>();
    for (let at = first; at <= last; at += 1) all.add(at);
    // The row with the focus stays, or the next Tab would begin at the top of the page.
    for (const [at, row] of drawn) if (row.contains(document.activeElement)) all.add(at);
    return [...all].sort((a, b) => a - b);
  }

  function paint(): void {
    isAwaited = false;
    const numbers = visibleIndexes();
    const kept = new Set(numbers);
    for (const [at, row] of drawn) {
      if (kept.has(at)) continue;
      row.remove();
      drawn.delete(at);
    }
    let next = box.firstElementChild;
    for (const at of numbers) {
      const item = items[at];
      if (item === undefined) continue;
      const known = drawn.get(at);
      const row = known ?? draw.row(item, at, at === openAt);
      if (known === undefined) {
        drawn.set(at, row);
        box.insertBefore(row, next);
      } else next = known.nextElementSibling;
      row.style.top = `${topOf(at)}px`;
      if (at !== openAt || details === undefined) continue;
      if (next === details) next = details.nextElementSibling;
      else box.insertBefore(details, next);
      details.style.top = `${topOf(at) + rowHeight}px`;
    }
    box.style.height = `${items.length * rowHeight + (openAt >= 0 ? detailsHeight : 0)}px`;
  }

  /** Reads the real heights, which depend on the width of the window and the size of its text. */
  function measure(): void {
    const [row] = drawn.values();
    const height = row?.getBoundingClientRect().height ?? rowHeight;
    const below = details?.getBoundingClientRect().height ?? 0;
    if (height === rowHeight && below === detailsHeight) return;
    rowHeight = height;
    detailsHeight = below;
    paint();
  }

  function later(): void {
    if (isAwaited) return;
    isAwaited = true;
    window.requestAnimationFrame(paint);
  }

  function redraw(open: Item | undefined): void {
    openAt = open === undefined ? -1 : items.indexOf(open);
    details = open === undefined || openAt < 0 ? undefined : draw.details(open);
    drawn.clear();
    box.replaceChildren();
    paint();
    measure();
  }

  function focus(at: number): void {
    const item = items[at];
    if (item === undefined) return;
    const y = topOf(at) + box.getBoundingClientRect().top;
    // Room for the heading, which stays at the top of the window.
    const above = y - 2 * rowHeight;
    const below = y + 2 * rowHeight + (at === openAt ? detailsHeight : 0) - window.innerHeight;
    if (above < 0) window.scrollBy(0, above);
    else if (below > 0) window.scrollBy(0, Math.min(above, below));
    paint();
    drawn.get(at)?.firstElementChild?.firstElementChild?.focus({ preventScroll: true });
  }

  const printed = (isNow: boolean) => (): void => {
    isPrinted = isNow;
    paint();
  };
  window.addEventListener('scroll', later);
  window.addEventListener('resize', () => {
    paint();
    measure();
  });
  window.addEventListener('beforeprint', printed(true));
  window.addEventListener('afterprint', printed(false));

  return {
    show(shown, open) {
      items = shown;
      redraw(open);
    },
    open(item, clicked) {
      const at = items.indexOf(clicked);
      const before = topOf(at);
      redraw(item);
      window.scrollBy(0, topOf(at) - before);
      focus(at);
    },
    focus,
  };
}
