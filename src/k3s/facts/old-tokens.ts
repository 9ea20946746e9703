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
