import { createHash } from 'node:crypto';
import { SaxesParser } from 'saxes';
import type { Checksum } from './rpm-primary.ts';

export interface Mirror {
  /** The URL above `repodata`, with a trailing slash. */
  readonly base: string;
  /** The valid checksums of repomd.xml, if a metalink lists them. */
  readonly repomd?: readonly Checksum[];
}

/** Lists have some hundred mirrors, the nearest first. */
const maxMirrors = 5;

/**
 * The mirrors in a list; `undefined` if the text is neither a mirrorlist nor a metalink.
 * @see https://dnf.readthedocs.io/en/latest/conf_ref.html#repo-options
 */
export function mirrorsIn(text: string): readonly Mirror[] | undefined {
  if (/^\s*<(\?xml|metalink)/.test(text)) return inMetalink(text);
  const lines = text.split('\n').map((line) => line.trim());
  const written = lines.filter((line) => line !== '' && !line.startsWith('#'));
  if (written.length === 0 || !written.every((line) => URL.canParse(line))) return undefined;
  return written
    .filter(isHttpUrl)
    .slice(0, maxMirrors)
    .map((line) => ({ base: `${new URL(line).href.replace(/\/+$/, '')}/` }));
}

/** @see https://www.rfc-editor.org/rfc/rfc5854 */
function inMetalink(text: string): readonly Mirror[] | undefined {
  const sums: Checksum[] = [];
  const urls: { readonly url: string; readonly rank: number }[] = [];
  let attributes: Readonly<Record<string, string>> = {};
  let content = '';
  let isMetalink = false;
  const parser = new SaxesParser();
  parser.on('opentag', (tag) => {
    isMetalink ||= tag.name === 'metalink';
    attributes = tag.attributes as Record<string, string>;
    content = '';
  });
  parser.on('text', (piece) => {
    content += piece;
  });
  parser.on('closetag', ({ name }) => {
    const value = content.trim();
    content = '';
    if (name === 'hash' && value !== '')
      sums.push({ type: (attributes.type ?? '').replace('-', ''), hex: value.toLowerCase() });
    // Version 3 has preferences up to 100, and version 4 priorities from 1.
    const rank =
      attributes.priority === undefined ? Number(attributes.preference ?? 0) : -attributes.priority;
    if (name === 'url' && isHttpUrl(value)) urls.push({ url: value, rank });
  });
  try {
    parser.write(text).close();
  } catch {
    return undefined;
  }
  if (!isMetalink) return undefined;
  const strong = sums.filter(({ type }) => /^sha(256|384|512)$/.test(type));
  return urls
    .sort((one, other) => other.rank - one.rank)
    .slice(0, maxMirrors)
    .map(({ url }) => ({
      base: url.replace(/repodata\/repomd\.xml$/, ''),
      ...(strong.length === 0 ? {} : { repomd: strong }),
    }));
}

function isHttpUrl(address: string): boolean {
  return /^https?:\/\//i.test(address) && URL.canParse(address);
}

/** Node's name for a checksum algorithm; `undefined` if fleet does not accept it. */
export function algorithmOf(type: string): string | undefined {
  if (type === 'sha') return 'sha1';
  return /^sha(1|224|256|384|512)$/.test(type) ? type : undefined;
}

export function isSumOf({ type, hex }: Checksum, bytes: Buffer): boolean {
  const algorithm = algorithmOf(type);
  return algorithm !== undefined && createHash(algorithm).update(bytes).digest('hex') === hex;
}
