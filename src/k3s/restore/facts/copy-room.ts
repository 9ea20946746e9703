import { linesOf } from '../../../ansible/facts/answer-lines.ts';
import { sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';
import { asideFolder } from '../../facts/aside-folders.ts';

export interface CopyRoom {
  /** For a copy of the etcd data, and a snapshot. */
  readonly neededBytes: number;
}

/** `undefined` without a database and a write-ahead log, from which a reset would make an empty cluster. */
export function copyRoom(dataFolder: string, stamp: string): Fact<CopyRoom | undefined> {
  return {
    key: `k3s:copy-room:${dataFolder}:${stamp}`,
    volatile: true,
    sh: sh`cd ${asideFolder(dataFolder, stamp)}/etcd/member 2> /dev/null || cd ${dataFolder}/server/db/etcd/member 2> /dev/null || exit 0
[ -s snap/db ] && [ -n "$(ls -A wal)" ] || exit 0
stat -L -c 'needed %s' wal/* snap/* snap/db`,
    parse: ({ stdout }) => {
      const sizes = linesOf(stdout, 'needed').map(Number);
      return sizes.length === 0 ? undefined : { neededBytes: sizes.reduce((sum, size) => sum + size) };
    },
  };
}
