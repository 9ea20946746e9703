/**
 * Environment files of the k3s service (`k3s.service.env`). systemd reads them, and with OpenRC sh sources them, so fleet writes
 * only what both understand in the same way.
 * @see https://www.freedesktop.org/software/systemd/man/latest/systemd.exec.html#EnvironmentFile=
 */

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

/**
 * Reads an environment file; later lines override earlier ones, as in systemd and sh. The install script quotes like
 * `sh -c export`, so a value can have several quoted parts, and a quoted part several lines.
 */
export function parseEnvFile(text: string): Map<string, string> {
  const variables = new Map<string, string>();
  const assignment = /[ \t]*(?:export[ \t]+)?([A-Za-z_][A-Za-z0-9_]*)=[ \t]*/y;
  for (let index = 0; index < text.length; ) {
    assignment.lastIndex = index;
    const match = assignment.exec(text);
    if (match?.[1] === undefined) {
      const end = text.indexOf('\n', index);
      index = end < 0 ? text.length : end + 1;
      continue;
    }
    const { value, end } = valueFrom(text, assignment.lastIndex);
    variables.set(match[1], value);
    index = end + 1;
  }
  return variables;
}

/** The value from `start` on, and the end of its line. Trailing unquoted whitespace is dropped. */
function valueFrom(text: string, start: number): { readonly value: string; readonly end: number } {
  let value = '';
  let kept = 0;
  let quote = '';
  let index = start;
  for (; index < text.length; index += 1) {
    const character = text.charAt(index);
    const next = text.charAt(index + 1);
    if (quote === '' && character === '\n') break;
    if (character === quote) quote = '';
    else if (quote === '' && (character === "'" || character === '"')) quote = character;
    else if (
      character === '\\' &&
      next !== '' &&
      (quote === '' || (quote === '"' && /["\\$`\n]/.test(next)))
    ) {
      index += 1;
      value += next === '\n' ? '' : next;
    } else {
      value += character;
      if (quote === '' && /\s/.test(character)) continue;
    }
    kept = value.length;
  }
  return { value: value.slice(0, kept), end: index };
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
