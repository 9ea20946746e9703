import { slowHostAdvice } from '../../core/timeout-factor.ts';
import { exampleMinor, exampleVersion } from '../../k3s/rules/example-version.ts';

export interface ErrorUse {
  readonly code: string;
  readonly message: string | undefined;
  readonly fix: string | undefined;
}

/** Values that are written out; all others become `…`. */
const constants = new Map(Object.entries({ slowHostAdvice, exampleMinor, exampleVersion }));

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

/** The codes in a source file: as properties of one object, or as arguments of a function that makes an error. */
export function usesIn(text: string): ErrorUse[] {
  const asProperties = [...text.matchAll(/\bcode: '([A-Z][A-Z0-9_]+)'/g)].map((match) => {
    // The object that the code stands in: as far as the next one, and no further than an error is ever long.
    const rest = text.slice(match.index + match[0].length, match.index + 900);
    const own = rest.slice(0, nextObject(rest));
    return { code: match[1] ?? '', message: literal(own, 'message'), fix: literal(own, 'fix') };
  });
  const asArguments = [...text.matchAll(codeFirst), ...text.matchAll(codeLast)].map(({ groups = {} }) => ({
    code: groups.code ?? '',
    message: textOf(groups.message ?? ''),
    fix: textOf(groups.fix ?? ''),
  }));
  // Some say it in words that are made elsewhere, or choose between two codes.
  const alone = [...text.matchAll(/\brefused\(([^,]*),/g)]
    .flatMap(([, first = '']) => first.match(/(?<=')[A-Z_]+(?=')/g) ?? [])
    .map((code) => ({ code, message: undefined, fix: undefined }));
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
    ? quoted
        .replace(/\$\{((?:[^{}]|\{[^{}]*\})*)\}/g, (_, name: string) => constants.get(name) ?? '…')
        .replace(/…+/g, '…')
    : quoted;
  return text
    ?.slice(1, -1)
    .replace(/\\(['"`\\])/g, '$1')
    .replaceAll('\\n', ' ')
    .replace(/\.…$/, '.');
}
