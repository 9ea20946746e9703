import { Secret } from '../../../core/secret.ts';
import { sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';

/** An earlier token of the cluster. Snapshots from that time need it. */
export interface OldToken {
  /** The time of its replacement, by the server's clock. */
  readonly until: Date;
  readonly token: Secret;
}

/** One file per rotation, named by its Unix time. Only root can read them. */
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

/** The token of the cluster at a certain time; `undefined` if it is still the present one. */
export function tokenAt(tokens: readonly OldToken[], moment: Date): Secret | undefined {
  return tokens.find(({ until }) => until.getTime() >= moment.getTime())?.token;
}
