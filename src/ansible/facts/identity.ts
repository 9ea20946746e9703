import { sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';

/** The user that runs the steps on a host. */
export interface Identity {
  readonly user: string;
  readonly group: string;
  readonly uid: number;
  readonly home: string;
  readonly gid?: number;
  /** The primary and supplementary GIDs. */
  readonly gids?: readonly number[];
  readonly umask?: number;
}

/** root with `become`, else the login user. New files belong to this user. Source: `id`, `$HOME`, `umask`. */
export const identity: Fact<Identity> = {
  key: 'identity:self',
  sh: sh`LC_ALL=C id; printf '%s\\n' "$HOME"; umask`,
  parse: (answer) => {
    const [ids = '', home = '', umask = ''] = answer.stdout.split('\n');
    // uid=1000(debian) gid=1000(debian) groups=1000(debian),27(sudo). A number without a name has no (…).
    const [, uid, user, gid, group] =
      /^uid=(\d+)(?:\((.*?)\))? gid=(\d+)(?:\((.*?)\))?(?: |$)/.exec(ids) ?? [];
    if (uid === undefined || gid === undefined)
      throw new Error(`unexpected output from id: ${JSON.stringify(answer.stdout + answer.stderr)}`);
    return {
      user: user ?? uid,
      group: group ?? gid,
      uid: Number(uid),
      home: home || '/',
      gid: Number(gid),
      gids: [...new Set([...ids.matchAll(/(?: gid=| groups=|,)(\d+)/g)].map(([, id]) => Number(id)))],
      umask: umask === '' ? undefined : Number.parseInt(umask, 8),
    };
  },
};
