import { sh } from '../../core/shell.ts';
import { scaled } from '../../core/timeout-factor.ts';
import type { Fact } from '../../engine/fact.ts';
import { linesOf } from './answer-lines.ts';
import { inEnglish } from './english.ts';
import { throwIfFailed } from './package-upgrades.ts';

/** With the names and values of zypper's XML: a switch is `0` or `1`. */
export interface ZypperRepository {
  readonly alias?: string;
  readonly url?: string;
  readonly name?: string;
  readonly priority?: string;
  readonly enabled?: string;
  readonly autorefresh?: string;
  readonly gpgcheck?: string;
}

export interface ZypperRepositories {
  readonly repositories: readonly ZypperRepository[];
  /** The values of `$releasever` and `$basearch`, which zypper expands in the URLs that it prints. */
  readonly releasever: string;
  readonly basearch: string;
}

/** `undefined` if the host has no zypper. Source: `zypper --xmlout repos`, which exits with 6 if there is no repository. */
export const zypperRepositories: Fact<ZypperRepositories | undefined> = {
  key: 'tree:/etc/zypp#repositories',
  sh: sh`${inEnglish}
if command -v zypper >/dev/null; then
  ( . /etc/os-release; echo "releasever $VERSION_ID" ); echo "basearch $(uname -m)"
  out=$(ZYPP_LOCK_TIMEOUT=${scaled(90)} zypper --quiet --non-interactive --xmlout repos 2>&1)
  case $? in 0|6) printf '%s\\n' "$out" ;; *) printf '%s\\n' "$out" | sed 's/<[^>]*>//g; /^$/d; s/^/failed /' ;; esac
fi`,
  parse: ({ stdout }) => {
    if (stdout === '') return undefined;
    throwIfFailed(stdout, 'zypper');
    const repositories = [...stdout.matchAll(/<repo ([^>]*)>([\s\S]*?)<\/repo>/g)].map(
      ([, tag = '', body = '']) => {
        const attributes: Readonly<Record<string, string>> = Object.fromEntries(
          [...tag.matchAll(/(\w+)="([^"]*)"/g)].map(([, name, value = '']) => [name, unescaped(value)]),
        );
        const { alias, name, priority, enabled, autorefresh, gpgcheck } = attributes;
        const url = unescaped(/<url>(.*?)<\/url>/.exec(body)?.[1] ?? '');
        return { alias, url, name, priority, enabled, autorefresh, gpgcheck };
      },
    );
    const [[releasever = ''], [basearch = '']] = [linesOf(stdout, 'releasever'), linesOf(stdout, 'basearch')];
    return { repositories, releasever, basearch };
  },
};

const entities: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"', apos: "'" };

function unescaped(text: string): string {
  return text.replace(/&(\w+);/g, (whole, name: string) => entities[name] ?? whole);
}
