import { parseIni } from '../../core/ini.ts';
import { orElse } from '../../core/or-else.ts';
import { lines, sh } from '../../core/shell.ts';
import { readJson } from '../../core/whole-number.ts';
import type { Fact } from '../../engine/fact.ts';
import { expansionScript } from './expanded-path.ts';

/** The content of `ansible_local`. */
export interface LocalFacts {
  /** Keyed by file name without `.fact`. As in Ansible, the value of an unreadable file is the error message. */
  readonly values: Readonly<Record<string, unknown>>;
  readonly errors: readonly string[];
}

/** The files `*.fact` of a directory, as JSON or INI. Executable ones are run, as in Ansible. */
export function localFacts(directory: string): Fact<LocalFacts> {
  return {
    key: `host:local facts ${directory}`,
    sh: lines(
      expansionScript(directory),
      sh`for f in "$p"/*.fact; do
  [ -e "$f" ] || continue
  if [ -x "$f" ]; then text=$("$f" 2>/dev/null); else text=$(cat "$f" 2>/dev/null || true); fi
  printf '%s %s %s\\n' "$?" "$(printf %s "$text" | base64 | tr -d '\\n')" "$f"
done`,
    ),
    parse: ({ stdout }) => parseLocalFacts(stdout),
  };
}

/** @param stdout a line for each file: exit status, content in Base64, path */
function parseLocalFacts(stdout: string): LocalFacts {
  const errors: string[] = [];
  const entries = [...stdout.matchAll(/^(\d+) (\S*) (.*\/(.*)\.fact)$/gm)].map(
    ([, code, content = '', path, name]) => {
      const value = code === '0' ? parseFactFile(Buffer.from(content, 'base64').toString('utf8')) : undefined;
      if (value !== undefined) return [name, value];
      errors.push(
        code === '0' ? `${path} is neither JSON nor INI` : `${path} failed with exit status ${code}`,
      );
      return [name, errors.at(-1)];
    },
  );
  return { values: Object.fromEntries(entries), errors };
}

function parseFactFile(text: string): unknown {
  try {
    return readJson(text);
  } catch {
    return orElse(() => iniFacts(text), undefined);
  }
}

function iniFacts(text: string): Readonly<Record<string, unknown>> {
  return Object.fromEntries(
    [...parseIni(text)]
      .filter(([name]) => name !== 'DEFAULT')
      .map(([name, values]) => [
        name,
        Object.fromEntries([...values].map(([key, value]) => [key, value.text])),
      ]),
  );
}
