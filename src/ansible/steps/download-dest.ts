import { posix } from 'node:path';
import { ask, type HostQuery } from '../../engine/fact.ts';
import { type Refuse, refuse } from '../../engine/step.ts';
import { type FileState, fileAt, noFile } from '../facts/file.ts';
import { type Identity, identity } from '../facts/identity.ts';
import { fileNameInUrl } from './download.ts';
import { pathIn } from './file-state.ts';

/** The observed state of the `dest` of `get_url` or `uri`. */
export interface ObservedDest {
  readonly me: Identity;
  readonly parent?: FileState;
  readonly file: FileState;
  /** The state of `dest/NAME`, with NAME from the URL. It is the target if dest is a directory. */
  readonly inner?: FileState;
}

interface DestArgs {
  readonly url: string;
  readonly dest: string;
}

/** The file that a download writes. */
export interface DownloadTarget {
  readonly path: string;
  readonly file: FileState;
  readonly parent: FileState;
  readonly isInDirectory: boolean;
}

export function destQueries(args: DestArgs): {
  readonly [Name in keyof ObservedDest]-?: HostQuery<NonNullable<ObservedDest[Name]>>;
} {
  return {
    me: ask(identity),
    parent: ask(fileAt(posix.dirname(args.dest))),
    file: ask(fileAt(args.dest)),
    inner: ask(fileAt(innerPath(args))),
  };
}

export function downloadTarget(observed: ObservedDest, args: DestArgs): DownloadTarget | Refuse {
  const isInDirectory = observed.file.followed?.type === 'directory';
  const path = isInDirectory ? innerPath(args) : args.dest;
  const file = (isInDirectory ? observed.inner : observed.file) ?? noFile;
  const parent = (isInDirectory ? observed.file : observed.parent) ?? noFile;
  if (file.followed?.type === 'directory')
    return refuse(`${path} is a directory`, 'Give the path of a file.');
  if (path.endsWith('/')) return refuse(`${path} does not exist`, 'Create the directory first.');
  return { path, file, parent, isInDirectory };
}

export function innerPath({ url, dest }: DestArgs): string {
  return pathIn(dest, (URL.canParse(url) && fileNameInUrl(url)) || 'index.html');
}
