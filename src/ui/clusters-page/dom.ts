/** The subset of the DOM that the clusters page uses. The project compiles with Node's types, which have no DOM. */
export interface PageElement {
  textContent: string | null;
  className: string;
  value: string;
  hidden: boolean;
  readonly firstElementChild: PageElement | null;
  readonly nextElementSibling: PageElement | null;
  readonly style: { top: string; height: string; setProperty(name: string, value: string): void };
  setAttribute(name: string, value: string): void;
  append(...children: readonly (PageElement | string)[]): void;
  replaceChildren(...children: readonly (PageElement | string)[]): void;
  insertBefore(child: PageElement, before: PageElement | null): void;
  contains(other: PageElement | null): boolean;
  remove(): void;
  focus(options?: { readonly preventScroll: boolean }): void;
  getBoundingClientRect(): { readonly top: number; readonly height: number };
  addEventListener(kind: string, listener: (event: PageEvent) => void): void;
}

export interface PageEvent {
  readonly key: string;
  preventDefault(): void;
}

export interface PageWindow {
  readonly innerHeight: number;
  readonly location: { readonly hash: string };
  readonly history: { replaceState(state: null, title: string, url: string): void };
  readonly document: {
    readonly activeElement: PageElement | null;
    createElement(tag: string): PageElement;
    getElementById(id: string): PageElement | null;
  };
  scrollBy(x: number, y: number): void;
  requestAnimationFrame(draw: () => void): void;
  setTimeout(act: () => void, ms: number): number;
  clearTimeout(timer: number): void;
  addEventListener(kind: string, listener: () => void): void;
}
