import { type ShellScript, sh } from '../../core/shell.ts';
import { scaled } from '../../core/timeout-factor.ts';
import type { Fact } from '../../engine/fact.ts';

/**
 * Looks up a file in a checksum file (`HEX  NAME` lines, or a single checksum); `undefined` if the URL cannot be read or has
 * no such entry. Source: curl or wget on the host.
 */
export function publishedSum(url: string, name: string): Fact<string | undefined> {
  return {
    key: `download:sums ${url} ${name}`,
    sh: sh`u=${url}
if command -v curl >/dev/null 2>&1; then curl -fsSL --connect-timeout ${scaled(5)} --max-time ${scaled(20)} -- "$u"
elif command -v wget >/dev/null 2>&1; then wget -q -T ${scaled(20)} -O - -- "$u"
fi 2>/dev/null | head -c 262144; true`,
    parse: (answer) => sumFor(answer.stdout, name),
  };
}

export function sumFor(list: string, name: string): string | undefined {
  const rows = list
    .split('\n')
    .map((line) => /^([0-9a-fA-F]{32,128})(?:\s+[*]?(?:\.\/)?(.+?))?\s*$/.exec(line))
    .filter((row) => row !== null);
  const row =
    rows.find((one) => one[2] === name) ??
    (rows.length === 1 && rows[0]?.[2] === undefined ? rows[0] : undefined);
  return row?.[1]?.toLowerCase();
}

/** The header that asks for a version newer than a file, as a shell word. */
export function modifiedSince(file: ShellScript): ShellScript {
  return sh`"If-Modified-Since: $(LC_ALL=C date -u -r ${file} '+%a, %d %b %Y %H:%M:%S GMT')"`;
}
