import { SaxesParser } from 'saxes';
import type { RpmVersion } from './rpm-version.ts';

/** `href` is relative to `base`, which defaults to the repository URL. */
export interface Location {
  readonly href: string;
  readonly base: string | undefined;
}

export interface Checksum {
  /** `sha256`; SHA-1 is `sha` or `sha1`. */
  readonly type: string;
  readonly hex: string;
}

/** `container-selinux >= 3:2.191`. */
export interface RpmRelation {
  readonly name: string;
  readonly comparison: 'EQ' | 'GE' | 'GT' | 'LE' | 'LT' | undefined;
  readonly version: RpmVersion;
}

export interface RpmHeader extends RpmVersion {
  readonly name: string;
  readonly arch: string;
  readonly provides: readonly RpmRelation[];
  readonly requires: readonly RpmRelation[];
}

/** A package entry in the repository metadata. */
export interface ListedPackage extends RpmHeader {
  readonly location: Location;
  readonly checksum: Checksum;
}

/** Reads primary.xml as a stream and keeps only the requested packages, because the file can have 100 MB. */
export class PrimaryReader {
  readonly #parser = new SaxesParser();
  readonly #found: ListedPackage[] = [];
  #text = '';
  #name = '';
  #arch = '';
  #version: RpmVersion = { epoch: 0, version: '', release: '' };
  #sum = '';
  #algorithm = '';
  #href = '';
  #base: string | undefined;
  #provides: RpmRelation[] = [];
  #requires: RpmRelation[] = [];
  #list: 'provides' | 'requires' | undefined;

  constructor(names: ReadonlySet<string>) {
    this.#parser.on('opentag', ({ name, attributes }) => this.#open(name, attributes));
    this.#parser.on('text', (piece) => {
      this.#text += piece;
    });
    this.#parser.on('closetag', ({ name }) => this.#close(name, names));
  }

  write(text: string): void {
    this.#parser.write(text);
  }

  end(): readonly ListedPackage[] {
    this.#parser.close();
    return this.#found;
  }

  #open(tag: string, attributes: Readonly<Record<string, string>>): void {
    this.#text = '';
    switch (tag) {
      case 'package':
        this.#name = '';
        this.#provides = [];
        this.#requires = [];
        break;
      case 'version':
        this.#version = versionIn(attributes);
        break;
      case 'checksum':
        this.#algorithm = attributes.type ?? '';
        break;
      case 'location':
        this.#href = attributes.href ?? '';
        this.#base = attributes['xml:base'];
        break;
      case 'rpm:provides':
        this.#list = 'provides';
        break;
      case 'rpm:requires':
        this.#list = 'requires';
        break;
      case 'rpm:entry':
        this.#relation(attributes);
        break;
    }
  }

  #relation(attributes: Readonly<Record<string, string>>): void {
    if (this.#list === undefined) return;
    const flags = attributes.flags ?? '';
    const comparison = (['EQ', 'GE', 'GT', 'LE', 'LT'] as const).find((each) => each === flags);
    const relation = { name: attributes.name ?? '', comparison, version: versionIn(attributes) };
    (this.#list === 'provides' ? this.#provides : this.#requires).push(relation);
  }

  #close(tag: string, names: ReadonlySet<string>): void {
    const text = this.#text.trim();
    this.#text = '';
    // The first name is that of the package itself; files and relations follow.
    if (tag === 'name' && this.#name === '') this.#name = text;
    if (tag === 'arch') this.#arch = text;
    if (tag === 'checksum') this.#sum = text.toLowerCase();
    if (tag === 'rpm:provides' || tag === 'rpm:requires') this.#list = undefined;
    if (tag !== 'package' || !names.has(this.#name)) return;
    this.#found.push({
      ...this.#version,
      name: this.#name,
      arch: this.#arch,
      location: { href: this.#href, base: this.#base },
      checksum: { type: this.#algorithm, hex: this.#sum },
      provides: this.#provides,
      requires: this.#requires,
    });
  }
}

function versionIn({ epoch, ver, rel }: Readonly<Record<string, string>>): RpmVersion {
  return { epoch: Number(epoch ?? 0), version: ver ?? '', release: rel ?? '' };
}
