import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Version } from '@cyclonedx/cyclonedx-library/Spec';
import { JsonStrictValidator } from '@cyclonedx/cyclonedx-library/Validation';
import { build } from 'esbuild';
import { describe, expect, inject, test } from 'vitest';
import { parse } from 'yaml';
import lock from '../../package-lock.json' with { type: 'json' };
import { type BundledPackage, bundledFiles, packagesOf } from '../../scripts/licenses/bundled-packages.ts';
import { documentsOf, readDocuments, withNode } from '../../scripts/licenses/documents.ts';
import { emptyFolder, fleet } from '../cli/run-fleet.ts';

const validator = new JsonStrictValidator(Version.v1dot6);

describe('the build', () => {
  const built = readDocuments(dirname(inject('fleetCommand')));
  const { components }: { components: { group?: string; name: string; version: string }[] } = JSON.parse(
    built.sbom,
  );
  const listed = components.map(
    ({ group, name, version }) => `${group === undefined ? '' : `${group}/`}${name} ${version}`,
  );

  test('is what fleet licenses prints', () => {
    expect(fleet(['licenses'])).toEqual({ code: 0, out: built.text, err: '' });
    expect(fleet(['licenses', '--output', 'json']).out).toBe(built.sbom);
  });

  test('writes valid CycloneDX, also with Node', async () => {
    expect(await validator.validate(built.sbom)).toBeNull();
    expect(await validator.validate(withNode(built, '24.1.0', 'Text.').sbom)).toBeNull();
    expect(await validator.validate(built.sbom.replace('"MIT"', '"Mine"'))).not.toBeNull();
  });

  test('lists the bundled versions of the lock file, each with its text, and no tools', () => {
    const locked = Object.entries(lock.packages).map(
      ([path, { version }]) => `${path.replace(/.*node_modules\//, '')} ${version}`,
    );
    expect(locked).toEqual(expect.arrayContaining(listed));
    const names = components.map(({ name }) => name);
    expect(names).toEqual(expect.arrayContaining(['ssh2', 'yaml', 'typebox', 'tweetnacl']));
    expect(names.filter((name) => ['esbuild', 'vitest', 'typescript'].includes(name))).toEqual([]);
    for (const one of listed) expect(built.text).toContain(`\n${one} (`);
  });

  test.each([
    ['fleet', 'Apache License\n'],
    ['saxes, whose package has none', 'Copyright (c) Isaac Z. Schlueter'],
  ])('has the licence of %s', (_, text) => {
    expect(built.text).toContain(text);
  });
});

/** The packages that esbuild bundles for `main.js` among these files. */
async function packagesIn(files: Readonly<Record<string, string>>): Promise<BundledPackage[]> {
  const root = emptyFolder();
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  }
  const { metafile } = await build({
    absWorkingDir: root,
    entryPoints: ['main.js'],
    bundle: true,
    write: false,
    metafile: true,
  });
  return packagesOf(bundledFiles(metafile), root);
}

function fake(
  folder: string,
  version: string,
  code: string,
  license: unknown = 'MIT',
): Record<string, string> {
  const name = folder.replace(/.*node_modules\//, '');
  return {
    [`node_modules/${folder}/package.json`]: JSON.stringify({ name, version, license, sideEffects: false }),
    [`node_modules/${folder}/index.js`]: code,
    [`node_modules/${folder}/LICENSE.md`]: `Licence of ${name} ${version}`,
  };
}

const usesA = { 'main.js': "import { a } from 'a'; console.log(a);" };

test('nested versions and vendored code count, and removed code does not', async () => {
  const packages = await packagesIn({
    'main.js': "import { a } from 'a'; import { b } from '@s/b'; import { c } from 'c'; console.log(a, b);",
    ...fake(
      'a',
      '1.0.0',
      "import { b } from '@s/b'; import { v } from './vendor/v.js'; export const a = [b, v];",
      '(MIT OR ISC)',
    ),
    'node_modules/a/NOTICE': 'A notice',
    'node_modules/a/vendor/COPYING': 'Licence of v',
    'node_modules/a/vendor/v.js': '// Copyright V\nexport const v = {};',
    ...fake('a/node_modules/@s/b', '1.0.0', 'export const b = {};'),
    ...fake('@s/b', '2.0.0', 'export const b = {};'),
    ...fake('c', '1.0.0', 'export const c = {};'),
  });
  expect(packages.map(({ texts }) => texts.map(({ text }) => text))).toEqual([
    ['Licence of @s/b 1.0.0'],
    ['Licence of @s/b 2.0.0'],
    ['Licence of a 1.0.0', 'A notice', 'Licence of v', '// Copyright V'],
  ]);
  const { sbom } = documentsOf(packages, 'Own licence');
  expect(await validator.validate(sbom)).toBeNull();
  expect(sbom).toContain('"purl": "pkg:npm/%40s/b@2.0.0"');
});

test.each([
  [
    'has no licence text',
    { ...fake('a', '1.0.0', 'export const a = {};'), 'node_modules/a/LICENSE.md': '\n' },
  ],
  ['declares no licence', fake('a', '1.0.0', 'export const a = {};', null)],
])('the build fails for a package that %s', async (problem, files) => {
  await expect(packagesIn({ ...usesA, ...files })).rejects.toThrow(`a@1.0.0 is bundled, but ${problem}`);
});

test('the public workflow audits the devDependencies, which are the bundled ones', () => {
  const { jobs } = parse(readFileSync(join(import.meta.dirname, '../../.github/workflows/ci.yml'), 'utf8'));
  expect(jobs.audit.steps).toContainEqual({ run: 'npm audit --include=dev' });
});
