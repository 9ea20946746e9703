import {
  type Document,
  LineCounter,
  type Node,
  type ParsedNode,
  parseAllDocuments,
  visit,
  type YAMLError,
} from 'yaml';
import { parseLeniently } from './yaml-lenient.ts';

/** Why a text is not one YAML document. The offset counts characters from 0. */
export interface SyntaxFinding {
  readonly kind: 'syntax' | 'documents';
  readonly message: string;
  readonly offset: number;
}

export interface YamlReading {
  /** The first document that could be read. */
  readonly root: Node | null;
  readonly findings: readonly SyntaxFinding[];
  readonly lines: LineCounter;
}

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
export function readYaml(text: string): YamlReading {
  let lines = new LineCounter();
  const findings: SyntaxFinding[] = [];
  let documents: readonly Document.Parsed<ParsedNode>[] = [];
  try {
    const parsed = parseAllDocuments(text, { ...OPTIONS, lineCounter: lines });
    documents = Array.isArray(parsed) ? parsed : [];
    // The strict rules come first, because they report an unclosed quote or bracket near its place.
    if (firstError(documents[0]) !== undefined) {
      const counted = new LineCounter();
      const lenient = parseLeniently(text, OPTIONS, counted);
      if (firstError(lenient[0]) === undefined) [documents, lines] = [lenient, counted];
    }
  } catch (error) {
    // The parser recurses, so very deep nesting exhausts the stack.
    const message = error instanceof RangeError ? 'it is nested too deeply' : String(error);
    findings.push({ kind: 'syntax', message, offset: 0 });
  }
  const [document, second] = documents;
  // Errors after the first are mostly caused by it.
  const error = firstError(document);
  if (document !== undefined && error !== undefined) findings.push(syntaxFinding(document, error));
  if (second !== undefined) {
    const offset = second.range[0];
    findings.push({ kind: 'documents', message: 'there is more than one YAML document', offset });
  }
  return { root: document?.contents ?? null, findings, lines };
}

function syntaxFinding(document: Document, { message, pos: [offset] }: YAMLError): SyntaxFinding {
  if (/call stack/.test(message)) return { kind: 'syntax', message: 'it is nested too deeply', offset };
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
