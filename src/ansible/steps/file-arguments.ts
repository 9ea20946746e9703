import type { Static } from '@sinclair/typebox';
import type { FileState } from '../facts/file.ts';
import type { Tree } from '../facts/file-tree.ts';
import type { Identity } from '../facts/identity.ts';
import { argumentsOf, choice, flag, linkTarget, path } from './arguments.ts';
import { extendedArguments } from './extended-attributes.ts';
import { attributeArguments } from './file-attributes.ts';

const time = (which: string) =>
  choice(['preserve', 'now'], `The new ${which} time. Default now with state: touch, else preserve.`);

export const pathArgument = path('The file, directory or link.', { aliases: ['dest', 'name'] });

export const force = flag(
  'Lets a link replace a file or an empty directory, and lets its target be missing.',
);

export const directoryArguments = {
  ...attributeArguments,
  recurse: flag('Also sets owner, group and mode of everything in a directory.'),
  follow: flag('If path is a link, sets the attributes of its target. Default true.'),
  force,
};

export const fileArguments = argumentsOf(
  ['path'],
  {
    path: pathArgument,
    state: choice(
      ['file', 'directory', 'absent', 'touch', 'link', 'hard'],
      'The desired type of the path. Default: its current type. `file` only changes attributes of an existing file. `directory` also creates missing parents, with the same attributes. `absent` removes a directory with its content.',
    ),
    src: linkTarget('The target of a link. A symbolic link stores a relative path as it is written.'),
    ...directoryArguments,
    ...extendedArguments,
    access_time: time('access'),
    modification_time: time('modification'),
  },
  {
    names: ['now', 'preserve'],
    text: 'Not supported: times other than `now` and `preserve`; use `command: touch -d …`.',
  },
);

export type FileArgs = Static<typeof fileArguments>;

export interface ObservedFile {
  readonly file: FileState;
  readonly me: Identity;
  /** With `recurse`: the entries themselves, and with `follow` the targets of links. */
  readonly tree?: Tree;
  readonly followedTree?: Tree;
  /** `src` of a link. */
  readonly source?: FileState;
  /** `path/NAME`, where NAME is the base name of `src`: the location of a hard link if `path` is a directory. */
  readonly inner?: FileState;
}
