import { lines } from '../../core/shell.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { type Plan, refuse } from '../../engine/step.ts';
import { touchesOfPath } from '../facts/file.ts';
import { directoryScript, touchesOfParents } from './directory-script.ts';
import type { FileArgs, ObservedFile } from './file-arguments.ts';
import { defaultMode } from './file-attributes.ts';
import { created, planFileChange } from './file-change.ts';
import { followedPath, stateOf, withStat } from './file-state.ts';
import { treeChange } from './tree-attributes.ts';

/** Plans a directory with its parents, and with `recurse` the attributes of everything in it. */
export function planDirectory(observed: ObservedFile, args: FileArgs): Plan<ObservedFile> {
  const { file, me } = observed;
  const { follow = true } = args;
  const path = follow ? followedPath(args.path, file) : args.path;
  const now = follow ? file.followed : file.self;
  const common = { names: { path }, pairs: { state: [stateOf(now), 'directory'] } } as const;
  if (now === undefined) {
    return planFileChange(observed, args, {
      ...common,
      work: {
        because: `${path} does not exist`,
        what: `make directory ${path}`,
        subject: dangerSubject('directory', path),
        script: directoryScript(path, args, me),
        leaves: withStat(file, created('directory', defaultMode(me, true), observed), true),
        setsAttributes: true,
      },
      more: { touches: [...touchesOfPath(path), ...touchesOfParents(args.path)] },
    });
  }
  if (now.type !== 'directory') {
    return refuse(`${path} is a ${now.type}, not a directory`, 'Remove it first, with state: absent.');
  }
  const below = [
    treeChange(path, observed.tree, args, me.umask),
    treeChange(path, observed.followedTree, args, me.umask, true),
  ];
  const names = [...new Set(below.flatMap((one) => one.names))];
  if (names.length === 0) return planFileChange(observed, args, common);
  const hasLinks = [...(observed.tree?.values() ?? [])].some(({ type }) => type === 'link');
  return planFileChange(observed, args, {
    ...common,
    work: {
      because: `${path}: attributes of ${names.length === 1 ? `${names[0]} differ` : `${names.length} entries differ, starting with ${names[0]}`}`,
      what: `set attributes of everything in ${path}`,
      subject: dangerSubject('tree-attributes', path),
      script: lines(...below.slice(0, hasLinks ? 2 : 1).flatMap(({ scripts }) => scripts)),
    },
    more: {
      touches: touchesOfPath(path, 'below'),
      imperative: below.some(({ repeats }) => repeats) ? true : undefined,
    },
  });
}
