/**
 * Environment files of the k3s service (`k3s.service.env`). systemd reads them, and with OpenRC sh sources them, so fleet writes
 * only what both understand in the same way.
 * @see https://www.freedesktop.org/software/systemd/man/latest/systemd.exec.html#EnvironmentFile=
 */

import { splitWords } from '../../core/words.ts';

/** The text of an environment file. Sorted by name, so that equal settings give equal files. */
export function renderEnvFile(variables: ReadonlyMap<string, string>): string {
  return [...variables]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, value]) => `${name}=${renderValue(value)}\n`)
    .join('');
}

function renderValue(value: string): string {
  if (/^[A-Za-z0-9_/:.,@%+=-]*$/.test(value)) return value;
  return `"${value.replaceAll(/["\\$`]/g, '\\$&')}"`;
}

/** A comment, an assignment, or another line. Quotes count only before the first other character of a value. */
const systemdLine =
  /[#;][^\r\n]*|([^ \t\r\n][^=\r\n]*)=((?:[ \t]*(?:'[^']*'?|"(?:[^"\\]|\\.?)*"?))*)[ \t]*((?:[^\\\r\n]|\\.?)*)|[^ \t\r\n][^\r\n]*/gs;

/**
 * Reads an environment file as systemd does, which knows no `export`, and no comment after a value. Before systemd 254, a backslash
 * at the end of a comment also hid the next line; here that line counts.
 */
export function parseEnvFile(text: string): Map<string, string> {
  const variables = new Map<string, string>();
  for (const [, key = '', quoted = '', rest = ''] of text.matchAll(systemdLine)) {
    const first = quoted.replace(
      /[ \t]*(?:'([^']*)'?|"((?:[^"\\]|\\.?)*)"?)/gs,
      (_all, single?: string, double: string = '') => single ?? double.replace(/\\(?:(["\\$`])|\n|$)/g, '$1'),
    );
    const last = rest.replace(/\\(?:[\r\n]|(.?))|[ \t]+$/gs, '$1');
    const name = key.replace(/[ \t]+$/, '');
    if (/^[A-Za-z_]\w*$/.test(name)) variables.set(name, first + last);
  }
  return variables;
}

/** A comment or a word of sh. */
const shellWord = /#[^\n]*|(?:[^\s;'"\\]|\\.|'[^']*'|"(?:[^"\\]|\\.)*")+/gs;

/** The assignments in a file that sh reads, in their order, whatever command or condition precedes them. Nothing is expanded. */
export function shellAssignments(text: string): readonly (readonly [name: string, value: string])[] {
  return (text.match(shellWord) ?? []).flatMap((word) => {
    const [, name, adds, value = ''] = /^([A-Za-z_]\w*)(\+?)=(.*)$/s.exec(word) ?? [];
    if (name === undefined) return [];
    return [[name, (adds === '' ? '' : `\${${name}}`) + (splitWords(value, 'sh')?.[0] ?? '')] as const];
  });
}

/**
 * Whether the install script of k3s copies a variable of its environment to the environment file of the service.
 * Source: `create_env_file` in install.sh; `KINE_` since June 2026.
 */
export function isKeptByInstallScript(name: string): boolean {
  return /^(?:K3S|CONTAINERD|KINE)_/.test(name) || /^(?:NO|HTTP|HTTPS)_PROXY/i.test(name);
}

/** Splits `NAME=value`, the form of `extra_service_envs`. */
export function splitAssignment(text: string): [name: string, value: string] | undefined {
  const match = /^([A-Za-z_][A-Za-z0-9_]*)=([\s\S]*)$/.exec(text);
  return match?.[1] === undefined ? undefined : [match[1], match[2] ?? ''];
}
