import { SaxesParser } from 'saxes';
import { sha256Of } from '../ansible/facts/file.ts';
import { unpacked } from '../core/archives/unpacked.ts';
import { FleetError } from '../core/errors.ts';
import { whyFailed } from '../core/system-failure.ts';
import type { Web } from '../engine/http/web.ts';
import { HttpStatusError } from '../engine/http/web-failure.ts';
import { invalidRpmMetadata, type MetadataFlaw } from './error-codes.ts';
import { packagesInDatabase } from './rpm-database.ts';
import { algorithmOf, isSumOf, type Mirror, mirrorsIn } from './rpm-mirrors.ts';
import {
  type Checksum,
  type ListedPackage,
  type Location,
  PrimaryReader,
  type RpmHeader,
  type RpmRelation,
} from './rpm-primary.ts';
import { compareRpmVersions, type RpmVersion } from './rpm-version.ts';

/** A package that can be fetched. */
export interface RpmPackage extends RpmHeader {
  readonly url: string;
  readonly sha256: string;
}

/** Compressed. A whole distribution has about 30 MB. */
const largestMetadataBytes = 256 * 1024 * 1024;
/** Only packages without a sha256 are read into the memory. Policies have up to 10 MB. */
const largestPackageBytes = 128 * 1024 * 1024;

/**
 * The packages of a repository with one of these names. The metadata is checked against the checksums in repomd.xml.
 * @param repository the URL above `repodata`, or the URL of a mirror list (dnf's `mirrorlist` or `metalink`)
 * @throws FleetError DOWNLOAD_FAILED, RPM_METADATA
 * @see https://rpm-software-management.github.io/createrepo_c/
 */
export async function packagesOf(
  web: Web,
  repository: string,
  names: ReadonlySet<string>,
): Promise<readonly RpmPackage[]> {
  const base = `${repository.replace(/\/+$/, '')}/`;
  let failure: unknown;
  // A URL with a query string can only be a mirror list.
  if (new URL(repository).search === '') {
    try {
      return await packagesAt(web, { base }, names);
    } catch (error) {
      if (!(error instanceof FleetError && error.cause instanceof HttpStatusError)) throw error;
      failure = error;
    }
  }
  const mirrors = await web.text(repository).then(mirrorsIn, (error: unknown) => {
    throw failure ?? error;
  });
  if (mirrors === undefined) throw failure ?? metadataError(repository, { kind: 'not-mirror-list' });
  for (const mirror of mirrors) {
    try {
      return await packagesAt(web, mirror, names);
    } catch (error) {
      failure = error;
    }
  }
  throw failure ?? metadataError(repository, { kind: 'no-mirror' });
}

async function packagesAt(
  web: Web,
  { base, repomd }: Mirror,
  names: ReadonlySet<string>,
): Promise<readonly RpmPackage[]> {
  const repomdUrl = new URL('repodata/repomd.xml', base).href;
  const { bytes: index } = await web.answer(repomdUrl);
  if (repomd !== undefined && !repomd.some((sum) => isSumOf(sum, index)))
    throw metadataError(repomdUrl, { kind: 'not-as-metalink' });
  const { location, checksum, isDatabase } = listIn(index.toString('utf8'), repomdUrl);
  const url = addressOf(location, base, repomdUrl);
  const { bytes } = await web.answer(url, { largestBytes: largestMetadataBytes });
  if (!isSumOf(checksum, bytes)) throw metadataError(url, { kind: 'list-checksum', ...checksum });
  let listed: readonly ListedPackage[];
  try {
    listed = await (isDatabase ? packagesInDatabase(bytes, names) : packagesInXml(bytes, names));
  } catch (error) {
    throw metadataError(url, { kind: 'unparsable', reason: whyFailed(error) });
  }
  const newest = newestOf(listed.map((each) => ({ ...each, name: `${each.name}.${each.arch}` })));
  const packages = listed.map(async ({ location: at, checksum: sum, ...each }) => {
    const address = addressOf(at, base, url);
    if (sum.type === 'sha256' && !/^[0-9a-f]{64}$/.test(sum.hex))
      throw metadataError(url, { kind: 'invalid-sha256', name: each.name });
    if (sum.type === 'sha256') return { ...each, url: address, sha256: sum.hex };
    // A bundle needs the sha256, so compute it, but only for the newest package: older ones are never used.
    const { version, release } = newest.get(`${each.name}.${each.arch}`) ?? {};
    if (version !== each.version || release !== each.release) return undefined;
    const file = await web.answer(address, { largestBytes: largestPackageBytes });
    if (!isSumOf(sum, file.bytes)) throw metadataError(address, { kind: 'package-checksum', ...sum });
    return { ...each, url: address, sha256: sha256Of(file.bytes) };
  });
  return (await Promise.all(packages)).filter((each) => each !== undefined);
}

async function packagesInXml(bytes: Buffer, names: ReadonlySet<string>): Promise<readonly ListedPackage[]> {
  const reader = new PrimaryReader(names);
  const decoder = new TextDecoder();
  for await (const chunk of unpacked(bytes)) reader.write(decoder.decode(chunk, { stream: true }));
  reader.write(decoder.decode());
  return reader.end();
}

/** @param list the URL of the metadata that has the location */
function addressOf({ href, base }: Location, repository: string, list: string): string {
  try {
    const folder = base === undefined ? repository : new URL(`${base.replace(/\/+$/, '')}/`, repository);
    return new URL(href, folder).href;
  } catch {
    throw metadataError(list, { kind: 'invalid-location', base, href });
  }
}

/** The newest package of each name. */
export function newestOf<Package extends RpmVersion & { readonly name: string }>(
  packages: readonly Package[],
): ReadonlyMap<string, Package> {
  const newest = new Map<string, Package>();
  for (const each of packages) {
    const other = newest.get(each.name);
    if (other === undefined || compareRpmVersions(each, other) > 0) newest.set(each.name, each);
  }
  return newest;
}

/** Whether a package fulfils a requirement; `undefined` if it provides nothing of that name. */
export function satisfies(found: RpmPackage, requirement: RpmRelation): boolean | undefined {
  const offers = found.provides.filter(({ name }) => name === requirement.name);
  if (offers.length === 0) return undefined;
  const { comparison } = requirement;
  if (comparison === undefined) return true;
  return offers.some((offer) => {
    if (offer.comparison === undefined) return true;
    const order = compareRpmVersions(offer.version, requirement.version);
    if (order === 0) return comparison === 'EQ' || comparison === 'GE' || comparison === 'LE';
    return order > 0
      ? comparison === 'GE' || comparison === 'GT'
      : comparison === 'LE' || comparison === 'LT';
  });
}

/** The package list that repomd.xml references: the XML, or the SQLite database if there is no XML. */
function listIn(
  text: string,
  url: string,
): { readonly location: Location; readonly checksum: Checksum; readonly isDatabase: boolean } {
  const lists = new Map<string, { location?: Location; type?: string; hex: string }>();
  let list: { location?: Location; type?: string; hex: string } = { hex: '' };
  let within = '';
  const parser = new SaxesParser();
  parser.on('opentag', ({ name, attributes }) => {
    within = name;
    if (name === 'data') {
      list = { hex: '' };
      lists.set(attributes.type ?? '', list);
    }
    if (name === 'checksum') list.type = attributes.type;
    if (name === 'location') list.location = { href: attributes.href ?? '', base: attributes['xml:base'] };
  });
  parser.on('text', (piece) => {
    if (within === 'checksum') list.hex += piece.trim().toLowerCase();
  });
  parser.on('closetag', () => {
    within = '';
  });
  try {
    parser.write(text).close();
  } catch (error) {
    throw metadataError(url, { kind: 'unparsable', reason: whyFailed(error) });
  }
  const { location, type = '', hex } = lists.get('primary') ?? lists.get('primary_db') ?? { hex: '' };
  if (location === undefined) throw metadataError(url, { kind: 'no-package-list' });
  if (algorithmOf(type) === undefined) throw metadataError(url, { kind: 'checksum-type', type });
  return { location, checksum: { type, hex }, isDatabase: !lists.has('primary') };
}

function metadataError(url: string, flaw: MetadataFlaw): FleetError {
  return new FleetError(invalidRpmMetadata({ url, flaw }));
}
