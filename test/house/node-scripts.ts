/**
 * Renders the shell scripts in src/ from its syntax tree, so that every branch of every step is rendered without a host in the state
 * that leads to it. Constants and functions that make scripts are inlined, also across files. A value that only a run knows becomes one
 * quoted word, as `sh` would write it.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseAst } from 'vitest/node';
import { quote } from '../../src/core/shell.ts';

/** The fields of ESTree nodes that are read here. Each type of node has only some of them. */
interface Node {
  readonly type: string;
  readonly start: number;
  readonly end: number;
  readonly name: string;
  readonly value: unknown;
  readonly id: Node | null;
  readonly init: Node | null;
  readonly argument: Node | null;
  readonly tag: Node;
  readonly quasi: Node;
  readonly callee: Node;
  readonly object: Node;
  readonly property: Node;
  readonly body: Node;
  readonly consequent: Node;
  readonly alternate: Node;
  readonly source: Node;
  readonly imported: Node;
  readonly local: Node;
  readonly arguments: readonly Node[];
  readonly elements: readonly Node[];
  readonly expressions: readonly Node[];
  readonly quasis: readonly Node[];
  readonly params: readonly Node[];
  readonly specifiers: readonly Node[];
}

/** An expression or a function, with the arguments of the calls that led to it. */
interface Located {
  readonly node: Node;
  readonly file: string;
  readonly bound: ReadonlyMap<string, Located>;
}

export interface NodeScript {
  readonly text: string;
  /** For each line, `file:line` of the template that it begins in. */
  readonly origins: readonly string[];
  /** `file:offset` of each `sh` template in it. */
  readonly templates: ReadonlySet<string>;
}

const unknownWord = '"$UNKNOWN"';
const isFunction = ({ type }: Node): boolean => /^(?:Arrow)?Function/.test(type);
const isCallOf = (node: Node, name: string): boolean =>
  node.type === 'CallExpression' && node.callee.name === name;
const isTemplate = (node: Node): boolean =>
  node.type === 'TaggedTemplateExpression' && node.tag.name === 'sh';
const contains = (outer: Node, inner: Node): boolean => outer.start <= inner.start && inner.end <= outer.end;

function descendants(node: Node, enters: (node: Node) => boolean = () => true): readonly Node[] {
  const children = Object.values(node)
    .flat()
    .filter((child): child is Node => typeof child?.type === 'string');
  return children.flatMap((child) => [child, ...(enters(child) ? descendants(child, enters) : [])]);
}

class SourceFile {
  readonly nodes: readonly Node[];
  readonly #scopes: readonly Node[];

  constructor(readonly text: string) {
    this.nodes = descendants(parseAst(text, { lang: 'ts' }) as unknown as Node);
    this.#scopes = this.nodes.filter(isFunction);
  }

  /** The innermost declaration of a name that is visible at a node. */
  declaration(name: string, at?: Node): Node | undefined {
    return this.nodes.findLast((node) => {
      if (node.id?.name !== name) return false;
      const scope = this.#scopes.findLast((each) => each !== node && contains(each, node));
      return scope === undefined || (at !== undefined && contains(scope, at) && !contains(node, at));
    });
  }

  isParameter({ name }: Node, at: Node): boolean {
    return this.#scopes.some(
      (scope) =>
        contains(scope, at) &&
        scope.params.some((param) => [param, ...descendants(param)].some((part) => part.name === name)),
    );
  }

  lineOf(node: Node): number {
    return this.text.slice(0, node.start).split('\n').length;
  }
}

class Renderer {
  readonly templates = new Set<string>();
  readonly #active = new Set<Node>();

  /** @param branch 0 takes the first of several alternatives everywhere, -1 the last */
  constructor(
    private readonly fileOf: (file: string) => SourceFile,
    private readonly branch: 0 | -1,
  ) {}

  /** The scripts or words that an expression stands for; `undefined` if only a run knows. */
  parts(at: Located): readonly string[] | undefined {
    if (this.#active.has(at.node)) return undefined;
    this.#active.add(at.node);
    const parts = this.#parts(at);
    this.#active.delete(at.node);
    return parts;
  }

  #parts(at: Located): readonly string[] | undefined {
    const { node } = at;
    const partsOf = (inner: Node): readonly string[] | undefined => this.parts({ ...at, node: inner });
    const words = (inner: Node): string => partsOf(inner)?.join(' ') ?? unknownWord;
    if (isTemplate(node)) {
      this.templates.add(`${at.file}:${node.start}`);
      return [this.#template({ ...at, node: node.quasi }, words)];
    }
    if (isCallOf(node, 'raw')) return node.arguments.map((text) => this.#rawText({ ...at, node: text }));
    if (isCallOf(node, 'lines')) return [node.arguments.flatMap((each) => partsOf(each) ?? []).join('\n')];
    if (isCallOf(node, 'scaled')) return ['30'];
    if (node.type === 'Literal') return [quote(String(node.value))];
    if (node.type === 'ArrayExpression')
      return node.elements.flatMap((each) => partsOf(each) ?? [unknownWord]);
    if (node.type === 'SpreadElement' && node.argument !== null) return partsOf(node.argument);
    if (node.type === 'ConditionalExpression') return this.#oneOf(at, [node.consequent, node.alternate]);
    if (node.type === 'Identifier') {
      const found = this.#resolve(at);
      return found && this.parts(found);
    }
    return node.type === 'CallExpression' ? this.#call(at) : undefined;
  }

  #oneOf(at: Located, alternatives: readonly Node[]): readonly string[] | undefined {
    const node = alternatives.at(this.branch);
    return node && this.parts({ ...at, node });
  }

  #call(at: Located): readonly string[] | undefined {
    const { callee, arguments: args } = at.node;
    const isMap = callee.type === 'MemberExpression' && /^(?:map|flatMap)$/.test(callee.property.name);
    const named = { ...at, node: (isMap ? args[0] : callee) ?? callee };
    const called = named.node.type === 'Identifier' ? this.#resolve(named) : named;
    if (called === undefined || !isFunction(called.node)) return undefined;
    const { params, body } = called.node;
    const bound = new Map(called.bound);
    for (const [index, param] of params.entries()) {
      const { name } = param.argument ?? param;
      if (param.type === 'RestElement') {
        bound.set(name, {
          ...at,
          node: { ...at.node, type: 'ArrayExpression', elements: args.slice(index) },
        });
        continue;
      }
      const node = isMap ? undefined : args[index];
      if (node === undefined) bound.delete(name);
      else bound.set(name, { ...at, node });
    }
    const results =
      body.type === 'BlockStatement'
        ? descendants(body, (node) => !isFunction(node)).flatMap((node) =>
            node.type === 'ReturnStatement' ? (node.argument ?? []) : [],
          )
        : [body];
    return this.#oneOf({ ...called, bound }, results);
  }

  #resolve({ node, file, bound }: Located): Located | undefined {
    const source = this.fileOf(file);
    if (source.isParameter(node, node)) return bound.get(node.name);
    const declared = source.declaration(node.name, node);
    if (declared !== undefined) return { node: declared.init ?? declared, file, bound };
    const from = source.nodes.find(
      ({ type, specifiers }) =>
        type === 'ImportDeclaration' && specifiers.some(({ local }) => local.name === node.name),
    )?.source.value;
    if (typeof from !== 'string' || !/^\..*\.ts$/.test(from)) return undefined;
    const other = join(file, '..', from);
    const exported = this.fileOf(other).declaration(node.name);
    return exported && { node: exported.init ?? exported, file: other, bound: new Map() };
  }

  #rawText(at: Located): string {
    if (at.node.type === 'Literal') return `${this.#origin(at)}${at.node.value}`;
    if (at.node.type === 'TemplateLiteral')
      return this.#template(at, (node) => this.#rawText({ ...at, node }));
    if (at.node.type === 'Identifier') {
      const found = this.#resolve(at);
      return found === undefined ? 'word' : this.#rawText(found);
    }
    // `items.map((item) => text).join(…)` stands for one item.
    const mapped = at.node.callee?.object?.arguments?.[0];
    return mapped !== undefined && isFunction(mapped) ? this.#rawText({ ...at, node: mapped.body }) : 'word';
  }

  #template(at: Located, interpolate: (node: Node) => string): string {
    const { quasis, expressions } = at.node;
    const parts = quasis.map((node, index) => {
      const lines = (node.value as { cooked: string }).cooked.split('\n');
      const expression = expressions[index];
      const text = lines.map((line, offset) => `${this.#origin({ ...at, node }, offset)}${line}`).join('\n');
      return expression === undefined ? text : text + interpolate(expression);
    });
    return parts.join('');
  }

  /** Between NUL bytes, which no script has. */
  #origin({ file, node }: Located, offset = 0): string {
    return `\0${file}:${this.fileOf(file).lineOf(node) + offset}\0`;
  }
}

/** The scripts that are not part of another one, and the number of `sh` templates in the directory. */
export function nodeScripts(directory: string): {
  readonly scripts: readonly NodeScript[];
  readonly templateCount: number;
} {
  const files = new Map<string, SourceFile>();
  const read = (file: string): string => readFileSync(join(directory, file), 'utf8');
  const fileOf = (file: string): SourceFile => {
    const source = files.get(file) ?? new SourceFile(read(file));
    files.set(file, source);
    return source;
  };
  const roots = readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.ts') && read(file).includes("/shell.ts'"))
    .flatMap((file) =>
      fileOf(file)
        .nodes.filter(
          (node) =>
            isTemplate(node) ||
            isCallOf(node, 'lines') ||
            isCallOf(node, 'raw') ||
            isCallOf(node, 'stagedScript'),
        )
        .map((node): Located => ({ node, file, bound: new Map() })),
    );
  const rendered = roots.flatMap((root) =>
    ([0, -1] as const).map((branch): NodeScript => {
      const renderer = new Renderer(fileOf, branch);
      const lines = (renderer.parts(root) ?? []).join('\n').split('\n');
      return {
        text: lines.map((line) => line.replace(/\0[^\0]*\0/g, '')).join('\n'),
        origins: lines.map((line) => /\0([^\0]*)\0/.exec(line)?.[1] ?? root.file),
        templates: renderer.templates,
      };
    }),
  );
  // Longest first: a script that adds no line of the sources is a part of one that was chosen.
  const covered = new Set<string>();
  const scripts = rendered
    .sort((a, b) => b.text.length - a.text.length)
    .filter(({ origins, templates }) => {
      const before = covered.size;
      for (const each of [...origins, ...templates]) covered.add(`${templates.has(each)} ${each}`);
      return covered.size > before;
    });
  return { scripts, templateCount: roots.filter(({ node }) => isTemplate(node)).length };
}

/** The shell scripts that are files of their own. Their origins begin with `probes/`. */
export function probeScripts(root: string): readonly NodeScript[] {
  return readdirSync(join(root, 'probes'), { recursive: true, encoding: 'utf8' })
    .filter((file) => /\.(?:ba)?sh$/.test(file))
    .map((file) => {
      const text = readFileSync(join(root, 'probes', file), 'utf8');
      const origins = text.split('\n').map((_line, index) => `probes/${file}:${index + 1}`);
      return { text, origins, templates: new Set() };
    });
}
