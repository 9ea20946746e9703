import { posix, relative, resolve, sep } from 'node:path';
import type { Static } from '@sinclair/typebox';
import { expandPath } from '../../core/local-system.ts';
import { ask, askControl } from '../../engine/fact.ts';
import { impactCheck } from '../../engine/impact.ts';
import { change, defineStep, type HostView, refuse, refuseWith, unchanged } from '../../engine/step.ts';
import { checksumOf } from '../facts/checksum.ts';
import { controlFile } from '../facts/control-file.ts';
import { digestOf, fileAt } from '../facts/file.ts';
import { isOutOfReach } from '../facts/file-details.ts';
import { argumentsOf, flag, path, text } from './arguments.ts';
import { fetchLeavesDest } from './error-codes.ts';
import { worldReadable } from './file-write.ts';

const args = argumentsOf(['src', 'dest'], {
  src: path('The file, of any size.'),
  dest: text(
    'A directory on the control node; a relative path starts at the playbook. The file is saved as DEST/HOST/SRC, or as DEST with flat. A src whose `..` would lead out of DEST/HOST is refused.',
  ),
  flat: flag('Does not append the host name and path to dest. With a trailing slash, dest is a directory.'),
  fail_on_missing: flag('Whether a missing file is a failure. Default true.'),
  validate_checksum: flag('No effect: fleet always verifies the copy.'),
});

export const fetchStep = defineStep({
  name: 'fetch',
  writesLocally: true,
  summary: 'Copies a file from the host to the control node.',
  args,
  examples: [`- fetch: src=/etc/rancher/k3s/k3s.yaml dest=kubeconfigs/`],
  alters: [],
  lacksCheckMode: true,
  mayImpact: (args, host) => [impactCheck({}, () => ({ localFiles: [targetOf(args, host)] }))],
  look: (args, host) => ({
    source: ask(fileAt(args.src)),
    isOutOfReach: ask(isOutOfReach(args.src)),
    digest: ask(digestOf(args.src)),
    sha1: ask(checksumOf(args.src, 'sha1')),
    md5: ask(checksumOf(args.src, 'md5')),
    target: askControl(controlFile(targetOf(args, host), [], undefined)),
  }),
  plan(observed, args, host) {
    const source = observed.source.followed;
    const { sha256 } = observed.digest;
    const target = targetOf(args, host);
    const directory = destinationOf(args, host);
    // src often comes from the host, for example from the result of `find`.
    if (relative(directory, target).split(sep)[0] === '..')
      return refuseWith(fetchLeavesDest({ src: args.src, directory }));
    const missing = `${args.src} does not exist on the host`;
    const isOptional = args.fail_on_missing === false;
    if (observed.isOutOfReach && !isOptional)
      return refuse(`file is not readable: ${args.src}`, 'Use become, or change the mode of its directory.');
    if (source === undefined) {
      const msg = 'the remote file does not exist, not transferring, ignored';
      return isOptional
        ? unchanged(missing, { msg, file: args.src })
        : refuse(missing, 'Correct src, or set fail_on_missing: false.');
    }
    if (source.type === 'directory' && isOptional) {
      const msg = 'remote file is a directory, fetch cannot work on directories, not transferring, ignored';
      return unchanged(`${args.src} is a directory`, { msg });
    }
    if (source.type !== 'file' || sha256 === undefined)
      return refuse(`${args.src} is not a readable file`, 'Use become, or archive the directory first.');
    const result = {
      dest: target,
      checksum: observed.sha1,
      md5sum: observed.md5 ?? null,
      checksum_sha256: sha256,
    };
    const local = observed.target.kind === 'missing' ? undefined : observed.target;
    if (local?.kind === 'directory')
      return refuse(`${target} is a directory on the control node`, 'End dest with a slash.');
    if (local?.kind === 'file' && local.sha256 === sha256)
      return unchanged(`${target} is up to date`, { ...result, file: args.src });
    return change(
      local === undefined ? `${target} does not exist` : `${target} differs`,
      [
        {
          kind: 'collect',
          source: args.src,
          path: target,
          mode: local?.mode ?? (worldReadable(source.mode) ? '0644' : '0600'),
          sizeBytes: source.sizeBytes ?? 0,
          sha256,
        },
      ],
      // The engine verifies the copy. A convergence check would fail for files that change constantly, such as logs.
      {
        imperative: true,
        touches: [],
        result: () => ({ ...result, remote_checksum: observed.sha1, remote_md5sum: null }),
      },
    );
  },
});

function destinationOf({ dest, flat }: Static<typeof args>, host: HostView): string {
  const playbookDirectory = host.vars.has('playbook_dir') ? String(host.vars.get('playbook_dir')) : '.';
  const base = resolve(playbookDirectory, expandPath(dest));
  return flat === true ? base : posix.join(base, host.name);
}

function targetOf(given: Static<typeof args>, host: HostView): string {
  const { src, dest, flat } = given;
  const base = destinationOf(given, host);
  if (flat !== true) return posix.join(base, src);
  return dest.endsWith('/') ? posix.join(base, posix.basename(src)) : base;
}
