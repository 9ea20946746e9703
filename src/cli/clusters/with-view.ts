import type { ClustersView } from '../../ui/clusters-view.ts';
import type { Console } from '../console.ts';

/** Shows work on clusters. What the console prints or asks meanwhile goes through the view, which may redraw the screen. */
export async function withView<Answer>(
  view: ClustersView,
  console: Console,
  names: readonly string[],
  act: () => Promise<Answer>,
): Promise<Answer> {
  console.drawnBy({
    handle: () => {},
    end: async () => {},
    ...(view.print === undefined ? {} : { print: (text) => view.print?.(text) }),
    ...(view.aside === undefined ? {} : { aside: (ask) => view.aside?.(ask) ?? ask() }),
  });
  view.begin(names);
  try {
    return await act();
  } finally {
    await view.end();
    console.drawnBy(undefined);
  }
}
