import { readdirSync, readFileSync } from 'node:fs';
import { basename, dirname, isAbsolute, join } from 'node:path';
import { wildcardRegExp } from '../core/glob.ts';
import { portablePath } from '../core/local-system.ts';
import { kept } from '../core/once-per.ts';
import { splitWords } from '../core/words.ts';
import { type ControlNode, localPath, systemSshDirectory } from './control-node.ts';

/** Keywords without an effect on fleet. Debian's default file has no others. */
const HARMLESS = new Set([
  'sendenv',
  'setenv',
  'hashknownhosts',
  'gssapiauthentication',
  'gssapidelegatecredentials',
  'forwardx11',
  'forwardx11trusted',
  'xauthlocation',
  'visualhostkey',
  'loglevel',
  'include',
]);

/**
 * Keywords besides HostName whose %-tokens `ssh -G` replaces itself. It prints all other values as written.
 * Versions: docs/reference/other-programs.md.
 */
const EXPANDED_BY_SSH = new Set(['user', 'userknownhostsfile', 'identityagent']);

/** Stops include cycles, at the same depth as ssh. */
const DEEPEST_INCLUDE = 16;

/**
 * Groups hosts by how an ssh config treats them. Hosts of one group get the same settings, so one `ssh -G` serves all of them:
 * the same `Host` and `Match` lines name them, and nothing but a HostName depends on a host's name or its DNS entry.
 */
export class ConfigScan {
  /** False if the config has a setting that affects fleet. */
  isIrrelevant = true;
  /** Whether settings may depend on the login user and port. */
  dependsOnLogin = false;
  /** The values of HostName, with their tokens. */
  readonly hostNames = new Set<string>();
  /** The paths and texts of the files. */
  readonly #sources: string[] = [];
  /** A second scan of a file tells no more hosts apart, and files that include each other would multiply. */
  readonly #scanned = new Set<string>();
  #dependsOnName = false;
  #hasMatch = false;
  /** The numbers of the lines that name a host, by its name. */
  readonly #names = new Map<string, Set<number>>();
  readonly #patterns: { readonly glob: RegExp; readonly line: number }[] = [];
  #line = 0;

  constructor(
    files: readonly string[],
    private readonly machine: ControlNode,
  ) {
    for (const file of files) this.#scan(file, 0);
  }

  /** Equal for configs that give the same settings. `undefined` if they may depend on more than the files: a command, DNS, a variable. */
  get identity(): string | undefined {
    const all = this.#sources.join('\0');
    return this.#hasMatch || this.#dependsOnName || all.includes('${') ? undefined : all;
  }

  /** A key that is the same for all hosts of a group. */
  groupOf(host: string): string {
    // `Match` may test a name that HostName has expanded.
    const isMatched = this.#hasMatch && [...this.hostNames].some((name) => name.includes('%'));
    // ssh compares some names case-sensitively, and others not.
    const isMixed = host !== host.toLowerCase();
    if (this.#dependsOnName || isMatched || isMixed) return `the host ${host}`;
    const lines = new Set(this.#names.get(host));
    for (const { glob, line } of this.#patterns) if (glob.test(host)) lines.add(line);
    return [...lines].sort((one, other) => one - other).join(' ');
  }

  #scan(file: string, depth: number): void {
    if (this.#scanned.has(file)) return;
    this.#scanned.add(file);
    let text: string;
    try {
      text = readFileSync(file, 'utf8');
    } catch {
      return;
    }
    this.#sources.push(file, text);
    for (const line of text.split('\n')) {
      const match = /^\s*([A-Za-z0-9]+)(?:\s*=\s*|\s+)(.*?)\s*$/.exec(line);
      if (match === null) continue;
      const [, keyword = '', value = ''] = match;
      this.#line += 1;
      this.#read(keyword.toLowerCase(), splitWords(value, 'ssh_config') ?? [value], file, depth);
    }
  }

  #read(keyword: string, words: readonly string[], file: string, depth: number): void {
    if (keyword === 'host') {
      for (const word of words) this.#distinguish(word);
      return;
    }
    if (keyword === 'match') {
      this.#match(words);
      return;
    }
    if (keyword === 'include')
      for (const word of words) this.#include(portablePath(word, this.machine.platform), file, depth);
    const [first = ''] = words;
    if (/^canonicalize(hostname|permittedcnames)$/.test(keyword) && !/^(no|none)$/i.test(first)) {
      this.#dependsOnName = true;
    }
    // When run for one of these hosts itself, `ssh -G` prints its name as if nothing were set, and refuses the jump.
    if (keyword === 'hostname') {
      this.#distinguish(first);
      this.hostNames.add(first);
    }
    if (keyword === 'proxyjump') {
      for (const hop of first.split(','))
        this.#distinguish(hop.replace(/^(ssh:\/\/)?([^@]*@)?\[?|\]?(:\d+)?\/?$/g, ''));
    }
    if (EXPANDED_BY_SSH.has(keyword)) for (const word of words) this.#expand(word);
    if (!HARMLESS.has(keyword)) this.isIrrelevant = false;
  }

  #match(words: readonly string[]): void {
    this.dependsOnLogin = true;
    this.#hasMatch = true;
    for (let at = 0; at < words.length; at += 1) {
      const [, criterion = '', joined] = /^!?([^=]*)(?:=(.*))?$/.exec(words[at] ?? '') ?? [];
      if (/^(all|canonical|final)$/i.test(criterion)) continue;
      if (joined === undefined) at += 1;
      // Each criterion counts as a separate line.
      this.#line += 1;
      const value = joined ?? words[at] ?? '';
      if (/^(original)?host$/i.test(criterion)) for (const name of value.split(',')) this.#distinguish(name);
      if (/^exec$/i.test(criterion)) this.#expand(value);
    }
  }

  /** Notes that this line treats some hosts differently. */
  #distinguish(pattern: string): void {
    // A `!` excludes the host from a line, so it must give a different group than a match.
    const isNegated = pattern.startsWith('!');
    const line = isNegated ? -this.#line : this.#line;
    const plain = (isNegated ? pattern.slice(1) : pattern).toLowerCase();
    if (plain === '*') return;
    if (/[*?]/.test(plain)) this.#patterns.push({ glob: wildcardRegExp(plain, 'i'), line });
    else kept(this.#names, plain, () => new Set()).add(line);
  }

  #expand(value: string): void {
    const tokens = value.replaceAll('%%', '');
    if (/%[Chkn]/.test(tokens)) this.#dependsOnName = true;
    if (/%[Chknpr]/.test(tokens)) this.dependsOnLogin = true;
  }

  #include(word: string, from: string, depth: number): void {
    if (/%|\$\{|^~[^/]|\[|[*?].*\//.test(word)) {
      // Tokens, other users' home directories and directory globs: only ssh can resolve them.
      this.#dependsOnName = true;
      this.dependsOnLogin = true;
      this.isIrrelevant = false;
    } else if (depth < DEEPEST_INCLUDE) {
      for (const included of includedFiles(word, from, this.machine)) this.#scan(included, depth + 1);
    }
  }
}

function includedFiles(word: string, from: string, machine: ControlNode): readonly string[] {
  const shared = systemSshDirectory(machine);
  const base = from.startsWith(dirname(shared)) ? shared : join(machine.home, '.ssh');
  const named = localPath(word, machine);
  const path = isAbsolute(named) ? named : join(base, named);
  if (!/[*?]/.test(path)) return [path];
  try {
    return readdirSync(dirname(path))
      .filter((name) => matchesGlob(basename(path), name))
      .map((name) => join(dirname(path), name));
  } catch {
    return [];
  }
}

/** Matches ssh's patterns with `*` and `?`. A leading `!` is ignored: the caller excludes the host. */
export function matchesGlob(pattern: string, text: string): boolean {
  return wildcardRegExp(pattern.startsWith('!') ? pattern.slice(1) : pattern, 'i').test(text);
}
