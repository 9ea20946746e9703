import { parse } from 'yaml';
import { playbookText } from './generator/playbook.ts';
import type { Mapping } from './generator/scene.ts';

const taskLists: readonly string[] = ['tasks', 'block', 'rescue', 'always'];

/** Removes tasks from a generated playbook, one at a time, as long as it still shows a difference. */
export async function shrink(
  playbook: string,
  stillDiffers: (playbook: string) => Promise<boolean>,
): Promise<string> {
  let [play = {}] = parse(playbook, { version: '1.1' }) as readonly Mapping[];
  for (let index = 0; ; ) {
    const smaller = withOneTaskLess(play)[index];
    if (smaller === undefined) return playbookText(play);
    if (await stillDiffers(playbookText(smaller))) play = smaller;
    else index += 1;
  }
}

function withOneTaskLess(parent: Mapping): readonly Mapping[] {
  return taskLists.flatMap((key) => {
    const tasks = (parent[key] ?? []) as readonly Mapping[];
    return tasks.flatMap((task, index) => [
      ...(tasks.length > 1 ? [{ ...parent, [key]: tasks.toSpliced(index, 1) }] : []),
      ...withOneTaskLess(task).map((smaller) => ({ ...parent, [key]: tasks.with(index, smaller) })),
    ]);
  });
}
