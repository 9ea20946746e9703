import { createHash, createHmac, randomBytes } from 'node:crypto';
import { appendFileSync, readFileSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { FleetError } from '../core/errors.ts';
import { makeFolder } from '../core/make-folder.ts';
import { kept, oncePer } from '../core/once-per.ts';
import { whyFailed } from '../core/system-failure.ts';
import { knownHostsUnreadable } from './error-codes.ts';
import { matchesGlob } from './ssh-config-scan.ts';

/** One line of a known_hosts file; see sshd(8), "SSH_KNOWN_HOSTS FILE FORMAT". */
export interface KnownHost {
  readonly file: string;
  /** 1-based. */
  readonly line: number;
  readonly marker?: 'revoked' | 'cert-authority';
  readonly patterns: readonly string[];
  readonly keyType: string;
  /** base64, as written. */
  readonly key: string;
}

/** How a host's key compares with known_hosts. */
export type HostKeyVerdict =
  | { readonly kind: 'known'; readonly entry: KnownHost }
  | { readonly kind: 'unknown' }
  /** known_hosts has another key. */
  | { readonly kind: 'changed'; readonly entry: KnownHost }
  | { readonly kind: 'revoked'; readonly entry: KnownHost }
  /** known_hosts has only a certificate authority for the host. */
  | { readonly kind: 'authority-only'; readonly entry: KnownHost };

/** Reads the text of a known_hosts file. Invalid lines are skipped, as by ssh. */
export function parseKnownHosts(text: string, file: string): readonly KnownHost[] {
  const entries: KnownHost[] = [];
  text.split(/\r?\n/).forEach((line, index) => {
    const fields = line.trim().split(/[ \t]+/);
    if (fields[0] === undefined || fields[0] === '' || fields[0].startsWith('#')) return;
    const marker = fields[0].startsWith('@') ? fields.shift()?.slice(1) : undefined;
    if (marker !== undefined && marker !== 'revoked' && marker !== 'cert-authority') return;
    const [hosts, keyType, key] = fields;
    if (hosts === undefined || keyType === undefined || key === undefined) return;
    entries.push({
      file,
      line: index + 1,
      marker,
      patterns: hosts.split(','),
      keyType,
      key,
    });
  });
  return entries;
}

/** A host's name in known_hosts: in lower case, and `[host]:port` for any port but 22. */
export function knownName(host: string, port: number): string {
  const name = host.toLowerCase();
  return port === 22 ? name : `[${name}]:${port}`;
}

export function isHashed({ patterns: [first = ''] }: KnownHost): boolean {
  return first.startsWith('|1|');
}

/** A name as `HashKnownHosts` writes it. */
export function hashedName(name: string, salt: Buffer): string {
  return `|1|${salt.toString('base64')}|${createHmac('sha1', salt).update(name).digest('base64')}`;
}

/** Whether an entry applies to `name`, by its hash or its patterns. A matching pattern with `!` excludes the name. */
export function namesHost(entry: KnownHost, name: string): boolean {
  if (isHashed(entry)) {
    const [written = ''] = entry.patterns;
    const [, , salt = '', hash = ''] = written.split('|');
    return hash !== '' && hashedName(name, Buffer.from(salt, 'base64')).endsWith(`|${hash}`);
  }
  let named = false;
  for (const pattern of entry.patterns) {
    if (!/[*?!]/.test(pattern)) named ||= pattern.toLowerCase() === name;
    else if (matchesGlob(pattern, name)) {
      if (pattern.startsWith('!')) return false;
      named = true;
    }
  }
  return named;
}

/**
 * Compares `key` (base64) with the entries of its host. As in ssh, the entry of a host on another port may lack the port.
 * Unlike ssh, a key of a new type is `changed`, not `unknown`, if the host has a key of another type: an attacker can choose the type.
 */
export function verifyHostKey(
  entries: readonly KnownHost[],
  host: string,
  port: number,
  key: string,
): HostKeyVerdict {
  const name = knownName(host, port);
  const here = entries.filter((entry) => namesHost(entry, name));
  const withoutPort = port === 22 ? [] : entries.filter((entry) => namesHost(entry, knownName(host, 22)));
  const revoked = [...here, ...withoutPort].find((entry) => entry.marker === 'revoked' && entry.key === key);
  if (revoked !== undefined) return { kind: 'revoked', entry: revoked };
  const plain = here.filter((entry) => entry.marker === undefined);
  const known = [...plain, ...withoutPort.filter((entry) => entry.marker === undefined)].find(
    (entry) => entry.key === key,
  );
  if (known !== undefined) return { kind: 'known', entry: known };
  const [other] = plain;
  if (other !== undefined) {
    const type = keyTypeOf(key);
    return { kind: 'changed', entry: plain.find((entry) => entry.keyType === type) ?? other };
  }
  const authority = here.find((entry) => entry.marker === 'cert-authority');
  return authority === undefined ? { kind: 'unknown' } : { kind: 'authority-only', entry: authority };
}

/** The algorithms to offer, those of the known keys first, so that a host with several keys presents a known one. */
export function hostKeyAlgorithms(
  entries: readonly KnownHost[],
  host: string,
  port: number,
  supported: readonly string[],
): readonly string[] {
  const names = [knownName(host, port), ...(port === 22 ? [] : [knownName(host, 22)])];
  const types = new Set(
    entries
      .filter((entry) => entry.marker === undefined && names.some((name) => namesHost(entry, name)))
      .map((entry) => entry.keyType),
  );
  const known = supported.filter((algorithm) =>
    types.has(algorithm.startsWith('rsa-') ? 'ssh-rsa' : algorithm),
  );
  return [...known, ...supported.filter((algorithm) => !known.includes(algorithm))];
}

/** The type of a public key, read from its bytes, e.g. `ssh-ed25519`. */
export function keyTypeOf(key: string): string {
  const bytes = Buffer.from(key, 'base64');
  return bytes.length < 4 ? '' : bytes.toString('latin1', 4, 4 + Math.min(bytes.readUInt32BE(0), 64));
}

/** `SHA256:…`, as ssh-keygen -l prints it. */
export function fingerprint(key: string): string {
  return `SHA256:${createHash('sha256').update(Buffer.from(key, 'base64')).digest('base64').replace(/=+$/, '')}`;
}

/** The known_hosts line of a newly accepted key, with its newline. */
export function knownHostLine(host: string, port: number, key: string, hashed: boolean): string {
  const name = knownName(host, port);
  return `${hashed ? hashedName(name, randomBytes(20)) : name} ${keyTypeOf(key)} ${key}\n`;
}

interface ReadFile {
  readonly stamp: string;
  readonly entries: readonly KnownHost[];
}

/** The key in `positionsByName` of the patterns that must be tried on every host. */
const anyName = '*';

const positionsByName = oncePer((entries: readonly KnownHost[]): ReadonlyMap<string, readonly number[]> => {
  const positions = new Map<string, number[]>();
  entries.forEach(({ patterns }, position) => {
    for (const pattern of patterns)
      kept(positions, /[*?!|]/.test(pattern) ? anyName : pattern.toLowerCase(), () => []).push(position);
  });
  return positions;
});

/** The known_hosts files of a run. A file is read again only if another process has changed it. */
export class KnownHosts {
  readonly #files = new Map<string, ReadFile>();

  /** The entries of all these files; a missing file has none. */
  entries(files: readonly string[]): readonly KnownHost[] {
    return files.flatMap((file) => this.#file(file).entries);
  }

  /** Those entries that may apply to a host, in their order: all with its name, a wildcard or a hash. */
  candidates(files: readonly string[], host: string, port: number): readonly KnownHost[] {
    const names = new Set([knownName(host, port), knownName(host, 22), anyName]);
    return files.flatMap((file) => {
      const { entries } = this.#file(file);
      const positions = [...names].flatMap((name) => positionsByName(entries).get(name) ?? []);
      return [...new Set(positions)].sort((a, b) => a - b).flatMap((position) => entries[position] ?? []);
    });
  }

  /**
   * Writes a new key by a single append, so that two runs cannot mix their lines. A new file gets mode 0600.
   * @throws the system's error when the file cannot be written.
   */
  accept(file: string, host: string, port: number, key: string, hashed: boolean): void {
    const known = this.#file(file);
    const line = knownHostLine(host, port, key, hashed);
    if (file !== '/dev/null') {
      makeFolder(dirname(file), 0o700);
      // A file that was edited by hand may lack the last newline; the new line would then continue the last one.
      const start = /[^\n]$/.test(readIfThere(file)) ? '\n' : '';
      appendFileSync(file, start + line, { mode: 0o600 });
    }
    this.#files.set(file, {
      stamp: stampOf(file),
      entries: [...known.entries, ...parseKnownHosts(line, file)],
    });
  }

  #file(file: string): ReadFile {
    const stamp = stampOf(file);
    const before = this.#files.get(file);
    if (before?.stamp === stamp) return before;
    const entries = file === 'none' ? [] : parseKnownHosts(readIfThere(file), file);
    const now = { stamp, entries };
    this.#files.set(file, now);
    return now;
  }
}

/** Changes whenever the file is modified or replaced. */
function stampOf(file: string): string {
  try {
    const stat = statSync(file, { throwIfNoEntry: false });
    return stat?.isFile() ? `${stat.mtimeMs} ${stat.size} ${stat.ino}` : '';
  } catch {
    return '';
  }
}

function readIfThere(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return '';
    throw new FleetError({
      ...knownHostsUnreadable({ file, reason: whyFailed(error) }),
      where: { file },
      cause: error,
    });
  }
}
