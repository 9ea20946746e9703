import { readdirSync, readFileSync } from 'node:fs';
import { join, relative, sep } from 'node:path';
import { slowHostAdvice } from '../../src/core/timeout-factor.ts';
import { errorTexts } from './error-texts.ts';
import { cell, code, page, table } from './markdown.ts';

interface ErrorUse {
  readonly code: string;
  readonly message: string | undefined;
  readonly fix: string | undefined;
  readonly room: string;
}

/** docs/reference/errors.md: every code that the sources give an error, with its message and fix as they are written there. */
export function errorsPage(root: string): string {
  const src = join(root, 'src');
  const uses = readdirSync(src, { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.ts'))
    .sort()
    .flatMap((path) =>
      usesIn(readFileSync(join(src, path), 'utf8'), relative(src, join(src, path)).split(sep)[0] ?? ''),
    );
  const byCode = new Map<string, ErrorUse[]>();
  for (const use of uses) byCode.set(use.code, [...(byCode.get(use.code) ?? []), use]);
  const rows = [...byCode]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, all]) => {
      return [
        `<a id="${name.toLowerCase()}"></a>${code(name)}`,
        ...(['message', 'fix'] as const).map((part) => {
          const written = [...new Set(all.flatMap((use) => use[part] ?? []))].slice(0, 4);
          const texts = written.length > 0 ? written : [errorTexts[name]?.[part] ?? missing(name, part)];
          return texts.map(cell).join('<br>');
        }),
      ];
    });
  return page('Errors', 'the errors in src/', [
    'Codes are stable; texts are not. `…` is a placeholder for a value.',
    table(['Code', 'Message', 'What to do'], rows),
  ]);
}

function missing(name: string, part: string): never {
  throw new Error(
    `the sources do not spell out the ${part} of ${name}: add it to scripts/reference/error-texts.ts`,
  );
}

/** A string as it is written in the sources. */
const anyText = /'(?:[^'\\\n]|\\.)*'|"(?:[^"\\\n]|\\.)*"|`(?:\$\{(?:[^{}]|\{[^{}]*\})*\}|[^`\\]|\\.)*`/
  .source;
const anyCode = "'(?<code>[A-Z][A-Z0-9]*(?:_[A-Z0-9]+)+)'";
const codeFirst = new RegExp(
  `\\(\\s*${anyCode},\\s*(?<message>${anyText}),(?:\\s*(?<fix>${anyText})[,\\s)])?`,
  'g',
);
const codeLast = new RegExp(
  `\\(\\s*(?<message>${anyText}),\\s*(?<fix>${anyText}),\\s*${anyCode},?\\s*\\)`,
  'g',
);

/** What the sources give a fault: as properties of one object, or as arguments of a function that makes it. */
function usesIn(text: string, room: string): ErrorUse[] {
  const asProperties = [...text.matchAll(/\bcode: '([A-Z][A-Z0-9_]+)'/g)].map((match) => {
    // The object that the code stands in: as far as the next one, and no further than a fault is ever long.
    const rest = text.slice(match.index + match[0].length, match.index + 900);
    const own = rest.slice(0, nextObject(rest));
    return { code: match[1] ?? '', message: literal(own, 'message'), fix: literal(own, 'fix'), room };
  });
  const asArguments = [...text.matchAll(codeFirst), ...text.matchAll(codeLast)].map(({ groups = {} }) => ({
    code: groups.code ?? '',
    message: textOf(groups.message ?? ''),
    fix: textOf(groups.fix ?? ''),
    room,
  }));
  // Some say it in words that are made elsewhere, or choose between two codes.
  const alone = [...text.matchAll(/\brefused\(([^,]*),/g)]
    .flatMap(([, first = '']) => first.match(/(?<=')[A-Z_]+(?=')/g) ?? [])
    .map((code) => ({ code, message: undefined, fix: undefined, room }));
  // ENOTFOUND and its like are Node's own, by which fleet tells one failure from another.
  return [...asProperties, ...asArguments, ...alone].filter(({ code }) => !/^E[A-Z]+$/.test(code));
}

function nextObject(text: string): number {
  const end = text.search(/\bcode: '|^\s*\}\s*[,)]|\n\s*\}\)?;/m);
  return end === -1 ? text.length : end;
}

/** The string that a property is given, with `…` for what is put into it; `undefined` where it is not written out. */
function literal(text: string, property: string): string | undefined {
  const start = new RegExp(`\\b${property}:\\s*`).exec(text);
  if (start === null) return undefined;
  return textOf(text.slice(start.index + start[0].length));
}

function textOf(value: string): string | undefined {
  const quoted = new RegExp(`^(?:${anyText})`).exec(value)?.[0];
  const text = quoted?.startsWith('`')
    ? quoted.replaceAll(/\$\{slowHostAdvice\}/g, slowHostAdvice).replace(/\$\{(?:[^{}]|\{[^{}]*\})*\}/g, '…')
    : quoted;
  return text
    ?.slice(1, -1)
    .replace(/\\(['"`\\])/g, '$1')
    .replaceAll('\\n', ' ');
}
