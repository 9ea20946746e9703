import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import about from '../../package.json' with { type: 'json' };
import { licenseFiles } from '../../src/core/license-files.ts';
import type { BundledPackage, LicenseText } from './bundled-packages.ts';

/** The contents of `licenseFiles`. They have no dates, so that a build can be repeated. */
export type Documents = Readonly<Record<keyof typeof licenseFiles, string>>;

/** @see https://cyclonedx.org/docs/1.6/json/ */
interface Component {
  readonly type: 'application' | 'library';
  readonly 'bom-ref': string;
  readonly group?: string;
  readonly name: string;
  readonly version: string;
  readonly licenses: readonly (
    | { readonly license: { readonly id: string } }
    | { readonly expression: string }
  )[];
  readonly purl: string;
  readonly cpe?: string;
}

/** @param ownLicense the text of fleet's licence */
export function documentsOf(packages: readonly BundledPackage[], ownLicense: string): Documents {
  const fleet = { ...about, texts: [{ source: 'LICENSE', text: ownLicense.trim() }] };
  return {
    text: [
      `The licences of fleet and of the software that is bundled with it.\n`,
      ...[fleet, ...packages].map(section),
    ].join('\n'),
    sbom: sbomOf(packages.map((one) => npmComponent(one, 'library'))),
  };
}

/** For the single file and the image, which contain Node. @param license the LICENSE of that Node, which covers its dependencies too */
export function withNode({ text, sbom }: Documents, version: string, license: string): Documents {
  const texts: LicenseText[] = [{ source: 'LICENSE', text: license.trim() }];
  const purl = `pkg:generic/node@${version}`;
  const node: Component = {
    type: 'application',
    'bom-ref': purl,
    name: 'node',
    version,
    licenses: [{ license: { id: 'MIT' } }],
    purl,
    // Scanners find the advisories of Node by this name.
    cpe: `cpe:2.3:a:nodejs:node.js:${version}:*:*:*:*:*:*:*`,
  };
  const { components }: { components: readonly Component[] } = JSON.parse(sbom);
  return {
    text: `${text}\n${section({ name: 'Node.js', version, license: 'MIT', texts })}`,
    sbom: sbomOf([...components, node]),
  };
}

export function readDocuments(dist: string): Documents {
  const read = (name: string): string => readFileSync(join(dist, name), 'utf8');
  return { text: read(licenseFiles.text), sbom: read(licenseFiles.sbom) };
}

export function writeDocuments(dist: string, { text, sbom }: Documents): void {
  writeFileSync(join(dist, licenseFiles.text), text);
  writeFileSync(join(dist, licenseFiles.sbom), sbom);
}

function section({ name, version, license, texts }: BundledPackage): string {
  const rule = '='.repeat(80);
  const parts = texts.map(({ source, text }) => `--- ${source}\n\n${text.replaceAll('\r\n', '\n')}\n`);
  return [`${rule}\n${name} ${version} (${license})\n${rule}\n`, ...parts].join('\n');
}

function npmComponent(
  { name, version, license }: Omit<BundledPackage, 'texts'>,
  type: Component['type'],
): Component {
  const purl = `pkg:npm/${name.replace('@', '%40')}@${encodeURIComponent(version)}`;
  const [, group, shortName = name] = /^(@[^/]+)\/(.+)$/.exec(name) ?? [];
  const licenses = [license.includes(' ') ? { expression: license } : { license: { id: license } }];
  return {
    type,
    'bom-ref': purl,
    ...(group === undefined ? {} : { group }),
    name: shortName,
    version,
    licenses,
    purl,
  };
}

function sbomOf(components: readonly Component[]): string {
  const fleet = npmComponent(about, 'application');
  const sbom = {
    $schema: 'http://cyclonedx.org/schema/bom-1.6.schema.json',
    bomFormat: 'CycloneDX',
    specVersion: '1.6',
    version: 1,
    metadata: { component: fleet },
    components,
    dependencies: [{ ref: fleet['bom-ref'], dependsOn: components.map((one) => one['bom-ref']) }],
  };
  return `${JSON.stringify(sbom, null, 2)}\n`;
}
