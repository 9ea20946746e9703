import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { featureOf, features, testsOfFeatures } from './features.ts';
import { hasOnlyVariants, kindOf, testFiles, textOf } from './test-files.ts';

const files = testFiles();

test('each test file has a feature, and each path of a feature a file', () => {
  expect(files.filter((file) => featureOf(file) === undefined)).toEqual([]);
  const paths = Object.values(features).flatMap(({ tests }) => tests);
  expect(paths.filter((path) => !files.some((file) => file.startsWith(`test/${path}`)))).toEqual([]);
});

test('each page of the manual belongs to a feature that has a test in .ci/run', () => {
  const ofNoFeature = ['README', 'architecture', 'internals'];
  const tested = new Set(
    files.filter((file) => kindOf(file) !== 'real' && !hasOnlyVariants(file)).map(featureOf),
  );
  const covered = Object.entries(features).flatMap(([name, { pages }]) => (tested.has(name) ? pages : []));
  const pages = readdirSync(join(import.meta.dirname, '../../docs')).filter((name) => name.endsWith('.md'));
  expect([...covered, ...ofNoFeature].map((name) => `${name}.md`).sort()).toEqual(pages.sort());
});

test('a name chooses the tests of all kinds, and the longest path decides', () => {
  const some = [
    'test/k3s/host/firewall.e2e.test.ts',
    'test/k3s/host/cgroups.test.ts',
    'test/up/firewalls.real.test.ts',
  ];
  expect(testsOfFeatures(['firewalls'], some)).toEqual([some[0], some[2]]);
  expect(testsOfFeatures(['machines', 'ssh'], some)).toEqual([some[1]]);
  expect(testsOfFeatures([], some)).toEqual(some);
});

test.each(['recovery', 'constructor'])('the unknown name %s is refused with the known ones', (name) => {
  expect(() => testsOfFeatures([name], files)).toThrow(new RegExp(`no feature ${name}\\..* recover, `));
});

test('test/README.md lists the features', () => {
  const [, section = ''] = /^## Features\n(.*?)^## /ms.exec(textOf('test/README.md')) ?? [];
  expect(Object.keys(features).filter((name) => !section.includes(`\`${name}\``))).toEqual([]);
});
