import {
  Composer,
  type CST,
  type Document,
  Lexer,
  LineCounter,
  type Node,
  Parser,
  visit,
  type YAMLError,
} from 'yaml';
import type { SyntaxFinding } from './yaml-finding.ts';
import { lenientLexer } from './yaml-lenient.ts';
import { exceededLimit, MAX_DEPTH, tooDeep, tooManyEntries } from './yaml-limits.ts';
import { explainedSyntax, misleadingCharacter } from './yaml-look-alikes.ts';

export interface YamlReading {
  /** The first document that could be read; `null` beyond a limit. */
  readonly root: Node | null;
  /** All documents. Findings are about the first. */
  readonly roots: readonly (Node | null)[];
  readonly findings: readonly SyntaxFinding[];
  readonly lines: LineCounter;
}

/**
 * What becomes of look-alike characters in valid YAML. They are `ignored` in data that the user did not write for fleet. With
 * `refused-in-syntax` the caller warns of those at the ends of values.
 */
export type LookAlikes = 'refused' | 'refused-in-syntax' | 'ignored';

/** Errors for syntax that the standard forbids but libyaml accepts, such as `"text"#comment`. */
const isTolerated = /^Comments must be separated/;

const OPTIONS = {
  version: '1.1',
  schema: 'failsafe',
  uniqueKeys: false,
  strict: true,
  logLevel: 'silent',
  stringKeys: false,
  prettyErrors: false,
} as const;

function firstError(document: Document | undefined): YAMLError | undefined {
  return document?.errors.find(({ message }) => !isTolerated.test(message));
}

/** Parses YAML text into nodes with offsets. Errors are collected, not thrown. */
export function readYaml(text: string, lookAlikes: LookAlikes = 'refused'): YamlReading {
  const { documents, lines, limit: early } = parsed(text);
  const roots = documents.map(({ contents }) => contents);
  const [root = null] = roots;
  const limit = early ?? exceededLimit(root);
  if (limit !== undefined) return { root: null, roots: [], findings: [limit], lines };
  const [document, second] = documents;
  // Errors after the first are mostly caused by it.
  const error = firstError(document);
  const misleading =
    lookAlikes === 'ignored'
      ? undefined
      : misleadingCharacter(root, text, lookAlikes === 'refused-in-syntax');
  const findings: SyntaxFinding[] = [];
  if (document !== undefined && error !== undefined) {
    const isCause = misleading !== undefined && misleading.offset <= error.pos[1];
    findings.push(
      isCause ? { ...misleading, kind: 'syntax' } : explainedSyntax(syntaxFinding(document, error), text),
    );
  } else if (misleading !== undefined) findings.push(misleading);
  if (second !== undefined) {
    const offset = second.range[0];
    findings.push({ kind: 'documents', message: 'there is more than one YAML document', offset });
  }
  return { root, roots, findings, lines };
}

interface Parsed {
  readonly documents: readonly Document.Parsed[];
  readonly lines: LineCounter;
  /** The limit at which parsing has stopped. */
  readonly limit?: SyntaxFinding;
}

function parsed(text: string): Parsed {
  const limit = tooManyEntries(text);
  if (limit !== undefined) return { ...parsedBy(new Lexer(), ''), limit };
  // The strict rules come first, because they report an unclosed quote or bracket near its place.
  const strict = parsedBy(new Lexer(), text);
  if (firstError(strict.documents[0]) === undefined) return strict;
  const lenient = parsedBy(lenientLexer(), text);
  return firstError(lenient.documents[0]) === undefined ? lenient : strict;
}

/** Like `parseAllDocuments`, but stops at deep nesting, which would exhaust the stack of the composer. */
function parsedBy(lexer: Lexer, text: string): Parsed {
  const lines = new LineCounter();
  const parser = new Parser(lines.addNewLine);
  let limit: SyntaxFinding | undefined;
  function* tokens(): Generator<CST.Token> {
    lines.addNewLine(0);
    for (const lexeme of lexer.lex(text)) {
      const { offset } = parser;
      yield* parser.next(lexeme);
      // The stack also has the document.
      if (parser.stack.length > MAX_DEPTH + 1) {
        limit = tooDeep(offset);
        return;
      }
    }
    yield* parser.end();
  }
  const documents = [...new Composer(OPTIONS).compose(tokens())];
  return limit === undefined ? { documents, lines } : { documents: [], lines, limit };
}

function syntaxFinding(document: Document, { message, pos: [offset] }: YAMLError): SyntaxFinding {
  if (!/^Missing closing .quote/.test(message))
    return { kind: 'syntax', message: message.split('\n', 1)[0] ?? message, offset };
  // The parser reports the end of the file; the opening quote is the place to correct.
  let begin = offset;
  visit(document, {
    Scalar: (_key, { range }) => {
      if (range && range[0] < offset && range[1] >= offset) [begin] = range;
    },
  });
  return { kind: 'syntax', message: 'the quote that opens here is never closed', offset: begin };
}

/** The text of each document of a YAML stream. */
export function splitDocuments(text: string): readonly string[] {
  const documents: string[] = [];
  let current: string[] = [];
  let isMarked = false;
  const close = (): void => {
    const body = current.join('\n');
    if (isMarked || body.replace(/^\s*#.*$/gm, '').trim() !== '') documents.push(body);
    current = [];
  };
  for (const line of text.split('\n')) {
    if (/^---(?:\s|$)/.test(line)) {
      close();
      isMarked = true;
      current.push(line.slice(3));
    } else if (/^\.\.\.\s*$/.test(line)) {
      close();
      isMarked = false;
    } else current.push(line);
  }
  close();
  return documents;
}
