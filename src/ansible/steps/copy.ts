import { basename } from 'node:path';
import { expandPath } from '../../core/local-system.ts';
import { Secret } from '../../core/secrets/secret.ts';
import { ask, askControl, type Queries } from '../../engine/fact.ts';
import { defineStep, type HostView, type Plan, refuse } from '../../engine/step.ts';
import { controlFile, largeFileSha1 } from '../facts/control-file.ts';
import { touchesOfPath } from '../facts/file.ts';
import { treeOf } from '../facts/file-tree.ts';
import { copiedTarget, copyQueries, planCopiedFile } from './copied-file.ts';
import { type CopyArgs, copyArguments, type ObservedCopy } from './copy-arguments.ts';
import { planDirectoryCopy } from './copy-directory.ts';
import { planCopyOnHost, remoteSourceQueries } from './copy-on-host.ts';
import { hasExtendedArguments, withExtendedAttributes } from './extended-attributes.ts';
import { pathIn } from './file-state.ts';
import { isPrivateMode } from './file-write.ts';
import { decryptedVault, missingSource } from './local-source.ts';

const plainCopyStep = defineStep<typeof copyArguments, ObservedCopy>({
  name: 'copy',
  summary:
    'Copies a file or directory from the control node to the host, or writes the given text to a file.',
  args: copyArguments,
  examples: [
    `- copy:
    dest: /etc/motd
    content: |
      This host belongs to {{ cluster_context }}.
    mode: '0644'`,
    `- copy: src=sshd.conf dest=/etc/ssh/sshd_config.d/10-fleet.conf validate='sshd -t -f %s'`,
  ],
  alters: ['file', 'content', 'inner', 'innerContent', 'tree'],
  mayTouch: ({ dest }) => touchesOfPath(dest),
  moreHostPaths: ({ remote_src }) => (remote_src === true ? ['src'] : []),
  look: queriesOf,
  plan: planCopy,
});

export const copyStep = withExtendedAttributes(plainCopyStep, (args) => copiedTarget(args, sourceOf(args)));

function sourceOf({ src, remote_src }: CopyArgs): string | undefined {
  return src === undefined || remote_src === true ? src : expandPath(src);
}

function queriesOf(args: CopyArgs, host: HostView): Queries<ObservedCopy> {
  const { dest } = args;
  const src = sourceOf(args);
  const isSecret = args.content instanceof Secret && !args.content.isPartial;
  const isHidden = isSecret || isPrivateMode(args.mode);
  if (!src) return copyQueries(dest, undefined, isHidden);
  const site = {
    ...copyQueries(dest, src.endsWith('/') ? undefined : basename(src), isHidden),
    tree: ask(treeOf(directoryRoot(src, dest))),
  };
  if (args.remote_src === true) return { ...site, ...remoteSourceQueries(src, args.local_follow === true) };
  return {
    ...site,
    source: askControl(controlFile(src, host.searchPath, 'files')),
    sourceSha1: askControl(largeFileSha1(src, host.searchPath)),
  };
}

function planCopy(observed: ObservedCopy, args: CopyArgs, host: HostView): Plan<ObservedCopy> {
  const { content, dest } = args;
  const src = sourceOf(args);
  if (src && content !== undefined) return refuse('both src and content are given', 'Remove one of them.');
  if (content !== undefined) {
    if (dest.endsWith('/')) return refuse(`${dest} is a directory`, 'Give the path of a file in it.');
    return planCopiedFile(observed, args, { content, mode: '0600' });
  }
  if (!src) return refuse('neither src nor content is given', 'Add one of them.');
  if (
    (observed.source?.kind === 'directory' || observed.remoteTree !== undefined) &&
    hasExtendedArguments(args)
  )
    return refuse(
      `${src} is a directory, and attributes and the SELinux context are set only for a file`,
      'Move them to a file step after this one.',
    );
  if (args.remote_src === true) return planCopyOnHost(observed, args, src, directoryRoot(src, dest));
  const { source } = observed;
  if (source === undefined || source.kind === 'missing') return missingSource(src, source);
  if (source.kind === 'directory')
    return planDirectoryCopy(observed, args, source, directoryRoot(src, dest), host);
  const { path, sha256, bytes, mode } = source;
  const opened = args.decrypt === false ? undefined : decryptedVault(source, host);
  return planCopiedFile(observed, args, {
    name: basename(src),
    path,
    content: opened ?? bytes ?? { upload: { from: 'file', path, sha256 }, sha256 },
    mode,
    sha1: observed.sourceSha1,
  });
}

/** The destination directory of a directory copy. */
function directoryRoot(src: string, dest: string): string {
  return src.endsWith('/') ? dest.replace(/(.)\/+$/, '$1') : pathIn(dest, basename(src));
}
