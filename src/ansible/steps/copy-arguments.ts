import type { Static } from '@sinclair/typebox';
import type { ControlFile } from '../facts/control-file.ts';
import type { Content, FileState } from '../facts/file.ts';
import type { Tree } from '../facts/file-tree.ts';
import { argumentsOf, flag, mode, path, secretText, text } from './arguments.ts';
import type { CopyTarget } from './copied-file.ts';
import { extendedArguments } from './extended-attributes.ts';
import { attributeArguments } from './file-attributes.ts';
import { writeArguments } from './file-write.ts';

export const copyArguments = argumentsOf(
  ['dest'],
  {
    dest: path('The destination. If it is a directory or ends with a slash, src is copied into it.'),
    src: text(
      'A file or directory on the control node, looked up next to the playbook and in files/. With a trailing slash, only the contents of the directory are copied.',
    ),
    content: secretText('The content itself, instead of src. A map or list is written as JSON.'),
    ...attributeArguments,
    ...extendedArguments,
    directory_mode: mode('Permission bits of created directories and of subdirectories in a recursive copy.'),
    ...writeArguments,
    remote_src: flag('src is a file on the host itself.'),
    checksum: text('The SHA-1 that the source must have.'),
    local_follow: flag(
      'Whether links in a copied directory are replaced by their targets. Default true, but false with remote_src.',
    ),
    decrypt: flag('Whether to decrypt files encrypted with ansible-vault. Default true.'),
  },
  '`attributes` and the SELinux arguments apply to a file, not to a copied directory.',
);

export type CopyArgs = Static<typeof copyArguments>;

/** The `src` of a copy with `remote_src`. */
export interface RemoteSource {
  readonly remote: FileState | undefined;
  readonly remoteDigest: Content | undefined;
  readonly remoteSha1: string | undefined;
  readonly remoteMd5: string | undefined;
  readonly remoteTree: Tree | undefined;
}

export interface ObservedCopy extends CopyTarget, Partial<RemoteSource> {
  readonly source?: ControlFile;
  readonly sourceSha1?: string;
  /** The current contents of the destination, for a directory copy. */
  readonly tree?: Tree;
}
