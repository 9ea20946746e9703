import type { Static } from '@sinclair/typebox';
import { argumentsOf, flag, list, path, text } from './arguments.ts';
import { attributeArguments, missingAttributes } from './file-attributes.ts';

export const unarchiveArguments = argumentsOf(
  ['src', 'dest'],
  {
    src: text(
      'An archive: tar (also compressed by gzip, bzip2, xz or zstd) or zip. It is a file on the control node, or with remote_src a file on the host or a URL.',
    ),
    dest: path('The directory to unpack into. It must exist.'),
    checksum: text(
      'Only for a URL: ALGORITHM:HEX, or ALGORITHM:URL of a checksum file, checked before unpacking. Without it fleet prints a warning. Ansible does not have this argument.',
    ),
    remote_src: flag('src is a file on the host or a URL.', { aliases: ['copy_remote'] }),
    copy: flag('The opposite of remote_src, for older playbooks.'),
    creates: path('Does nothing if this path exists.'),
    extra_opts: list('Extra arguments for tar or unzip.'),
    exclude: list('Names in the archive that are not unpacked.'),
    include: list('Names in the archive; only these are unpacked.'),
    keep_newer: flag('Keeps files that are newer than those in the archive.'),
    list_files: flag('The result has the names of the unpacked files in `files`.'),
    validate_certs: flag('Whether the certificate of the server must be valid. Default true.'),
    decrypt: flag('No effect: archives encrypted with ansible-vault are refused.'),
    ...attributeArguments,
  },
  'A URL needs curl or wget on the host. fleet stores the checksum or URL of the archive and the state of its files on the host, and compares the archive again only if one of them changes.',
  missingAttributes,
);

export type UnpackArgs = Static<typeof unarchiveArguments>;
