import { basename, posix } from 'node:path';
import { expandPath } from '../../core/local-system.ts';
import { lines, type ShellScript, sh } from '../../core/shell.ts';
import type { Action } from '../../engine/action.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { ask, askControl } from '../../engine/fact.ts';
import { change, defineStep, type Plan, refuse, unchanged } from '../../engine/step.ts';
import { linesOf } from '../facts/answer-lines.ts';
import { type ControlFile, controlFile } from '../facts/control-file.ts';
import { type Content, digestOf, type FileState, fileAt, sha256Of, touchesOfPath } from '../facts/file.ts';
import { type Identity, identity } from '../facts/identity.ts';
import { type UnpackedArchive, unpackedArchive } from '../facts/unpacked-archive.ts';
import { checksumFileQuery, type DesiredSum, desiredSum, downloadScript, longRun } from './download.ts';
import { downloadUnverified } from './error-codes.ts';
import { pathInfo, withResult } from './file-result.ts';
import { pathIn } from './file-state.ts';
import { isVault, missingSource } from './local-source.ts';
import { run } from './run-action.ts';
import { type UnpackArgs, unarchiveArguments } from './unarchive-arguments.ts';
import { unpackScript } from './unpack-script.ts';

interface Observed {
  readonly dest: FileState;
  readonly creates?: FileState;
  readonly source?: ControlFile;
  readonly remote?: Content;
  /** The checksum from the checksum file; `undefined` if that file could not be read. */
  readonly published?: string;
  readonly unpacked: UnpackedArchive;
  readonly me: Identity;
}

export const unarchiveStep = defineStep<typeof unarchiveArguments, Observed>({
  name: 'unarchive',
  module: { checkMode: { failsWithoutFile: true } },
  summary: 'Unpacks an archive into a directory, and again whenever the archive or an unpacked file changes.',
  args: unarchiveArguments,
  examples: [
    `- unarchive: src=helm-v3.16.2-linux-amd64.tar.gz dest=/opt/helm`,
    `- unarchive:
    src: https://get.helm.sh/helm-v3.16.2-linux-amd64.tar.gz
    remote_src: true
    dest: /opt/helm
    checksum: sha256:9318379b847e333460d33d291d4c088156299a26cd93d570a7f5d0c36e50b5bb`,
  ],
  alters: ['dest', 'creates', 'unpacked'],
  moreHostPaths: (args) => (isOnHost(args) ? ['src'] : []),
  lacksCheckMode: true,
  look(args, host) {
    const { src, creates } = args;
    return {
      dest: ask(fileAt(args.dest)),
      unpacked: ask(unpackedArchive(args.dest, recordPath(args), args.list_files === true)),
      me: ask(identity),
      ...(creates === undefined ? {} : { creates: ask(fileAt(creates)) }),
      ...(isUrl(src)
        ? checksumFileQuery(args.checksum, src)
        : isOnHost(args)
          ? { remote: ask(digestOf(src)) }
          : { source: askControl(controlFile(expandPath(src), host.searchPath, 'files')) }),
    };
  },
  plan(observed, args): Plan<Observed> {
    const { src, dest } = args;
    if (isUrl(src) && !isOnHost(args)) return refuse('src is a URL', 'Add remote_src: true.');
    const sum = desiredSum(args.checksum, src, observed.published);
    if (sum !== undefined && 'verdict' in sum) return sum;
    if (sum !== undefined && !isUrl(src))
      return refuse(
        `checksum is only for URLs, and ${src} is a file`,
        'Remove checksum, or check the file with stat and assert.',
      );
    if (args.include?.length && args.exclude?.length)
      return refuse('both include and exclude are given', 'Remove one of them.');
    if (observed.creates?.followed !== undefined) {
      const msg = `skipped, since ${args.creates} exists`;
      return unchanged(`${args.creates} exists`, { skipped: true, failed: false, msg });
    }
    if (observed.dest.followed?.type !== 'directory')
      return refuse(`${dest} is not a directory`, `Create it first: file: path=${dest} state=directory.`);
    const { source } = observed;
    if (source?.kind === 'missing') return missingSource(src, source);
    if (source?.kind === 'directory')
      return refuse(`${source.path} is a directory`, 'Use copy for directories.');
    if (source !== undefined && isVault(source))
      return refuse(`${source.path} is encrypted by ansible-vault`, 'Decrypt the archive first.');
    const version = isUrl(src)
      ? sum === undefined
        ? src
        : `${sum.algorithm}:${sum.hex}`
      : (source?.sha256 ?? observed.remote?.sha256);
    if (version === undefined)
      return refuse(`${src} does not exist on the host`, 'Copy it there first, or remove remote_src.');
    const { unpacked } = observed;
    const name = basename(src);
    const { extra_opts, include, exclude, keep_newer, owner, group, mode } = args;
    const options = sha256Of(JSON.stringify([extra_opts, include, exclude, keep_newer, owner, group, mode]));
    const isSame = unpacked.version === version && unpacked.options === options;
    const plan: Plan<Observed> =
      isSame && unpacked.isIntact
        ? unchanged(`${name} is already unpacked into ${dest}`)
        : change(
            unpacked.version === undefined
              ? `${name} is not unpacked yet`
              : isSame
                ? `files of ${name} are missing or changed in ${dest}`
                : `${name} or its options changed since it was last unpacked`,
            unpackActions(observed, args, { version, options, sum }),
            {
              after: { unpacked: { ...unpacked, version, options, isIntact: true } },
              touches: touchesOfPath(dest, 'below'),
              // Only root can write the record, so for other users the archive is compared on every run.
              imperative: observed.me.uid === 0 ? undefined : true,
              warning: isUrl(src) && sum === undefined ? downloadUnverified({ url: src }) : undefined,
            },
          );
    const acts = plan.verdict === 'change';
    return withResult(plan, { path: dest, now: observed.dest }, ({ file, stdout }) => ({
      dest,
      src,
      ...pathInfo(file),
      handler: acts ? linesOf(stdout, 'handler')[0] : unpacked.handler,
      ...(args.list_files === true ? { files: acts ? linesOf(stdout, 'member') : unpacked.members } : {}),
      // Without a record, only the script's output shows whether any file changed.
      ...(stdout === '' ? {} : { changed: linesOf(stdout, 'changed').length > 0 }),
    }));
  },
});

function unpackActions(
  { source, unpacked: { record }, me }: Observed,
  args: UnpackArgs,
  { sum, ...recorded }: { readonly version: string; readonly options: string; readonly sum?: DesiredSum },
): readonly [Action, ...Action[]] {
  const { src, dest } = args;
  const what = `unpack ${basename(src)} into ${dest}`;
  const unpack = (archive: string): ShellScript =>
    unpackScript(args, archive, me.uid === 0 ? { record, ...recorded } : undefined);
  if (source?.kind !== 'file' && !isUrl(src))
    return [longRun(me, what, unpack(src), dangerSubject('archive', basename(src), dest))];
  // dest is the only directory that a non-root user is sure to have write access to.
  const path = me.uid === 0 ? `${record}.archive` : pathIn(dest, `.fleet-${posix.basename(record)}.archive`);
  const staged = { path, mode: '0600', owner: me.user, group: me.group };
  const insecure = args.validate_certs === false;
  const directory = posix.dirname(path);
  return [
    run(`make ${directory}`, sh`mkdir -p -m 0755 ${directory}`, dangerSubject('directory', directory)),
    source?.kind === 'file'
      ? { kind: 'upload', source: { from: 'file', path: source.path, sha256: source.sha256 }, ...staged }
      : longRun(
          me,
          `download ${src}`,
          downloadScript({ ...staged, url: src, target: path, sum, insecure }),
          dangerSubject('download', src),
        ),
    {
      ...longRun(me, what, lines(sh`staged=${path}; trap 'rm -f -- "$staged"' EXIT`, unpack(path))),
      danger: 'none',
    },
  ];
}

function isUrl(src: string): boolean {
  return /^(https?|ftp):\/\//.test(src);
}

function isOnHost(args: UnpackArgs): boolean {
  return args.remote_src ?? args.copy === false;
}

function recordPath(args: UnpackArgs): string {
  const place = posix.normalize(args.dest).replace(/\/$/, '');
  return `/var/lib/fleet/unarchived/${sha256Of(`${place} ${posix.basename(args.src)}`).slice(0, 32)}`;
}
