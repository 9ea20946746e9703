import { Secret } from '../../core/secrets/secret.ts';
import { type ShellScript, sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import { sameContentFunction } from './same-content.ts';

/** An earlier token of the cluster. Snapshots from that time need it. */
export interface OldToken {
  /** The time of its replacement, by the server's clock. */
  readonly until: Date;
  readonly token: Secret;
}

/** One file per rotation or restore, named by its Unix time. Only root can read them. */
export function oldTokensFolder(dataFolder: string): string {
  return `${dataFolder}/server/fleet-old-tokens`;
}

/** Oldest first. */
export function oldTokens(dataFolder: string): Fact<readonly OldToken[]> {
  return {
    key: `k3s:old-tokens:${dataFolder}`,
    sh: sh`for file in ${oldTokensFolder(dataFolder)}/*; do
  if [ -f "$file" ]; then echo "\${file##*/} $(cat "$file")"; fi
done; true`,
    parse: ({ stdout }) =>
      stdout
        .split('\n')
        .flatMap((line): OldToken[] => {
          const match = /^(\d+) (\S+)$/.exec(line);
          return match?.[2] === undefined
            ? []
            : [{ until: new Date(Number(match[1]) * 1000), token: new Secret(match[2]) }];
        })
        .sort((a, b) => a.until.getTime() - b.until.getTime()),
  };
}

/** Sets `$kept` to the newest file. */
export function newestOldToken(dataFolder: string): ShellScript {
  return sh`old=${oldTokensFolder(dataFolder)}; until=
for kept in "$old"/[0-9]*; do
  if [ "\${kept##*/}" -gt "\${until:-0}" ] 2> /dev/null; then until=\${kept##*/}; fi
done
kept=$old/$until`;
}

/** Keeps the present token of the server for the snapshots until now, as the newest file also after the clock was set back. */
export function keepToken(dataFolder: string): ShellScript {
  return sh`${sameContentFunction}
token=${dataFolder}/server/token
if [ -s "$token" ]; then
  ${newestOldToken(dataFolder)}
  now=$(date +%s); [ "$now" -gt "\${until:-0}" ] || now=$((until + 1))
  if [ -f "$kept" ] && same_content "$kept" "$token"; then mv "$kept" "$old/$now" || exit 1
  else (umask 077; mkdir -p "$old" && cat "$token" > "$old/.fleet-token~" && mv "$old/.fleet-token~" "$old/$now") || exit 1; fi
fi`;
}

/** The token that a rotation is about to give the cluster. k3s does not read this file. */
export function nextTokenPath(dataFolder: string): string {
  return `${dataFolder}/server/fleet-next-token`;
}

export interface NextToken {
  readonly token: Secret;
  /** The etcd member of this server has the bootstrap data for it, so the old token opens nothing. */
  readonly isInEtcd: boolean;
}

/** The key is that of `bootstrapKey`. It comes through a pipe, because every user can read arguments. */
export function nextToken(dataFolder: string): Fact<NextToken | undefined> {
  return {
    key: `k3s:next-token:${dataFolder}`,
    sh: sh`read -r next 2> /dev/null < ${nextTokenPath(dataFolder)} || exit 0
echo "$next"
cd ${dataFolder}/server/db/etcd/member 2> /dev/null || exit 0
printf %s "$next" | sha256sum | cut -c 1-12 | sed 's|^|/bootstrap/|' | LC_ALL=C grep -qsFf - snap/db wal/*.wal && echo in etcd; true`,
    parse: ({ stdout }) => {
      const [token, found] = stdout.split('\n');
      return token ? { token: new Secret(token), isInEtcd: Boolean(found) } : undefined;
    },
    volatile: true,
  };
}
