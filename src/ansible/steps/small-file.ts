import { withHiddenParts } from '../../core/secrets/secret.ts';
import { lines, raw, type ShellScript, sh } from '../../core/shell.ts';
import { scaled } from '../../core/timeout-factor.ts';
import type { Fact } from '../../engine/fact.ts';
import { type HostView, type Refuse, refuse } from '../../engine/step.ts';
import { sha256Of } from '../facts/file.ts';
import { flag } from './arguments.ts';
import { curlQuote } from './download.ts';

/** The content of a file, or why it cannot be read. */
export type SmallFile = Buffer | Refuse;

const LARGEST_BYTES = 4 * 1024 * 1024;

export const validateCertsArgument = flag('Whether the certificate of a URL must be valid. Default true.');

export function isUrl(location: string): boolean {
  return /^[a-z][a-z\d+]*:\/\//i.test(location);
}

/**
 * A file that a step must read before it can decide, such as a signing key. Source: curl or wget on the host.
 * @param location a URL, or an absolute path on the host
 */
export function smallFile(location: string, host: HostView, validatesCerts = true): Fact<SmallFile> {
  const read = isUrl(location) ? downloadScript(location, host, validatesCerts) : sh`cat -- ${location}`;
  return {
    // A URL may hold a password.
    key: isUrl(location) ? `download:small ${sha256Of(read.text)}` : `content:${location}#bytes`,
    sh: sh`{ (\n${read}\n) || echo "failed with exit code $?" >&2; } | head -c ${LARGEST_BYTES + 1} | base64`,
    parse: ({ stdout, stderr }) => {
      const bytes = Buffer.from(stdout, 'base64');
      const hasFailed = /^failed with exit code/m.test(stderr);
      if (!hasFailed && bytes.length <= LARGEST_BYTES) return bytes;
      const reason = bytes.length > LARGEST_BYTES ? 'it is larger than 4 MiB' : stderr.split('\n')[0];
      return refuse(
        `cannot read ${withHiddenParts(location)}: ${reason}`,
        isUrl(location) ? 'Check the URL, and that the host can reach it.' : 'Check the path on the host.',
      );
    },
  };
}

function downloadScript(url: string, host: HostView, validatesCerts: boolean): ShellScript {
  const proxies = Object.entries(host.environment?.() ?? {})
    .filter(([name]) => /^(?:https?|all|no)_proxy$/i.test(name))
    .map(([name, value]) => sh`export ${raw(name)}=${value}`);
  return lines(
    ...proxies,
    sh`if command -v curl >/dev/null 2>&1; then
  printf 'url = %s\\n' ${curlQuote(url)} | curl -fsSL ${validatesCerts ? [] : ['-k']} --connect-timeout ${scaled(10)} --max-time ${scaled(40)} -K -
elif command -v wget >/dev/null 2>&1; then
  wget -q -t 1 ${validatesCerts ? [] : ['--no-check-certificate']} -T ${scaled(20)} -O - -- ${url}
else echo 'the host has neither curl nor wget' >&2; exit 127; fi`,
  );
}
