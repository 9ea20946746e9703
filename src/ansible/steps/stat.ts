import { ask } from '../../engine/fact.ts';
import { defineStep, refuse, unchanged } from '../../engine/step.ts';
import { checksumOf } from '../facts/checksum.ts';
import { type FileStat, fileAt } from '../facts/file.ts';
import { fileDetails } from '../facts/file-details.ts';
import { argumentsOf, choice, flag, path } from './arguments.ts';
import { followedPath } from './file-state.ts';

const args = argumentsOf(['path'], {
  path: path('The file, directory or link.', { aliases: ['dest', 'name'] }),
  follow: flag('If path is a link, describes its target.'),
  get_checksum: flag('Whether the result has the checksum of a regular file. Default true.'),
  checksum_algorithm: choice(
    ['md5', 'sha1', 'sha224', 'sha256', 'sha384', 'sha512'],
    'Type of the checksum. Default sha1.',
    { aliases: ['checksum', 'checksum_algo'] },
  ),
  get_mime: flag(
    'Whether the result has mimetype and charset, which are `unknown` on a host without `file`. Default true.',
    { aliases: ['mime', 'mime_type', 'mime-type'] },
  ),
  get_attributes: flag('Whether the result has the attributes that `lsattr` shows. Default true.', {
    aliases: ['attr', 'attributes'],
  }),
});

export const statStep = defineStep({
  name: 'stat',
  summary: 'Reads the type and attributes of a file. Changes nothing.',
  args,
  freeForm: 'path',
  examples: [
    `- stat: path=/etc/rancher/k3s/config.yaml\n  register: config\n- debug: msg="{{ config.stat.exists }}"`,
  ],
  alters: [],
  readsOnly: true,
  look: (args) => ({
    file: ask(fileAt(args.path)),
    details: ask(
      fileDetails(args.path, {
        follow: args.follow === true,
        mime: args.get_mime !== false,
        attributes: args.get_attributes !== false,
      }),
    ),
    ...(args.get_checksum === false
      ? {}
      : { checksum: ask(checksumOf(args.path, args.checksum_algorithm ?? 'sha1')) }),
  }),
  plan({ file, details, checksum }, args) {
    const { path } = args;
    const stat = args.follow === true ? file.followed : file.self;
    if (stat === undefined) {
      return details.obstacle === undefined
        ? unchanged(`${path} does not exist`, { stat: { exists: false } })
        : refuse(`cannot read ${path}: ${details.obstacle}`, 'Correct path, or use become.');
    }
    return unchanged(`${path} is a ${stat.type}`, {
      stat: {
        exists: true,
        path,
        ...fileResult(stat),
        ...details.values,
        ...(stat.type === 'link'
          ? { lnk_target: file.linkTarget, lnk_source: followedPath(path, file) }
          : {}),
        ...(stat.type === 'file' && checksum !== undefined ? { checksum } : {}),
      },
    });
  },
});

const PERMISSIONS = ['rusr', 'wusr', 'xusr', 'rgrp', 'wgrp', 'xgrp', 'roth', 'woth', 'xoth'];

/** The attributes of a file under Ansible's result keys. */
export function fileResult(file: FileStat): Readonly<Record<string, unknown>> {
  const bits = Number.parseInt(file.mode, 8);
  return {
    mode: file.mode,
    isreg: file.type === 'file',
    isdir: file.type === 'directory',
    islnk: file.type === 'link',
    isblk: file.type === 'block',
    ischr: file.type === 'character',
    isfifo: file.type === 'fifo',
    issock: file.type === 'socket',
    isuid: (bits & 0o4000) !== 0,
    isgid: (bits & 0o2000) !== 0,
    uid: file.uid,
    gid: file.gid,
    // An ID without a name has no name key in the result.
    ...(file.owner === String(file.uid) ? {} : { pw_name: file.owner }),
    ...(file.group === String(file.gid) ? {} : { gr_name: file.group }),
    size: file.sizeBytes,
    nlink: file.links,
    inode: file.inode,
    dev: file.device,
    mtime: file.modifiedAtS,
    atime: file.accessedAtS,
    ctime: file.changedAtS,
    ...Object.fromEntries(PERMISSIONS.map((name, index) => [name, (bits & (0o400 >> index)) !== 0])),
  };
}
