import { expect, test } from 'vitest';
import { hasOnlyVariants, kindOf, testFiles, textOf } from './test-files.ts';
import { testsOfTier } from './tiers.ts';

const files = testFiles().filter((file) => kindOf(file) !== 'real');
const filesOf = (tier: string) => testsOfTier(tier, files).files;

test('.ci/run has each file once, unless it has only variants', () => {
  expect([...filesOf('1'), ...filesOf('2'), ...files.filter(hasOnlyVariants)].sort()).toEqual(files);
});

test('the third tier has the variants of all files, and the others have none', () => {
  const marks = /, variant[,)]|^ +variant,$|withVariants[<(]|^\/\/ @module-tag/m;
  const marked = files.filter((file) => !file.endsWith('/tiers.test.ts') && marks.test(textOf(file)));
  expect(marked.length).toBeGreaterThan(50);
  expect(filesOf('3')).toEqual(expect.arrayContaining(marked));
  const filters = ['1', '2', '3', undefined].map((tier) => testsOfTier(tier, []).tagsFilter);
  expect(filters).toEqual([['!variant'], ['!variant'], ['variant'], undefined]);
});

test('a file that has only variants names a test of .ci/run, and is the test of no promise', () => {
  const promises = textOf('test/README.md').split('## Promises')[1] ?? '';
  expect(promises).toContain('`up/day2.e2e.test.ts`');
  const inCi = [...filesOf('1'), ...filesOf('2')];
  for (const file of files.filter(hasOnlyVariants)) {
    expect(inCi, file).toContain(/further cases of (\S+)/.exec(textOf(file))?.[1]);
    expect(promises).not.toContain(`\`${file.replace('test/', '')}\``);
  }
});

test('an unknown tier is refused', () => {
  expect(() => testsOfTier('4', files)).toThrow('1, 2 or 3, not 4');
});
