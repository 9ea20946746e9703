import { existsSync, readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';

const root = path.resolve(import.meta.dirname, '../..');
const read = (file: string): string => readFileSync(path.join(root, file), 'utf8');

function filesIn(directory: string, name: RegExp): readonly string[] {
  const names = readdirSync(path.join(root, directory), { recursive: true, encoding: 'utf8' });
  return names.filter((each) => name.test(each)).map((each) => path.join(directory, each));
}

const proseOf = (page: string): string => read(page).replace(/^```.*?^```/gms, '');

/** GitHub makes the anchor of a heading in lower case, without punctuation, and with hyphens for blanks. */
function anchorsOf(page: string): readonly string[] {
  const prose = proseOf(page);
  const headings = [...prose.matchAll(/^#+ (.*)/gm)].map(([, heading = '']) =>
    heading
      .toLowerCase()
      .replace(/[^\w -]/g, '')
      .replaceAll(' ', '-'),
  );
  return [...headings, ...[...prose.matchAll(/<a id="(.*?)"/g)].map(([, id = '']) => id)];
}

/** @param target a path from the root of the project, with an optional `#anchor` */
function exists(target: string): boolean {
  const [file = '', anchor] = target.split('#');
  return existsSync(path.join(root, file)) && (anchor === undefined || anchorsOf(file).includes(anchor));
}

/** The files and directories of the npm package. npm always adds the first two. */
const packed: readonly string[] = ['README.md', 'LICENSE', ...JSON.parse(read('package.json')).files];

test('every link between pages leads to a file and its heading, also in the installed package', () => {
  const pages = [...packed.filter((entry) => entry.endsWith('.md')), ...filesIn('docs', /\.md$/)];
  expect(pages).toContain('CHANGELOG.md');
  const links = pages.flatMap((page) =>
    [...proseOf(page).matchAll(/\]\((?!https?:)([^)\s]+)\)/g)].map(([, link = '']) => ({
      page,
      target: link.startsWith('#') ? page + link : path.join(path.dirname(page), link),
    })),
  );
  const isPacked = (target: string): boolean =>
    packed.some((entry) => `${target.replace(/#.*/, '')}/`.startsWith(`${entry}/`));
  expect(links.length).toBeGreaterThan(100);
  expect(links.filter(({ target }) => !exists(target) || !isPacked(target))).toEqual([]);
});

test('every page that a message or comment names exists, with its heading', () => {
  const sources = ['src', 'pipelines', 'playbooks', 'probes'].flatMap((each) =>
    filesIn(each, /\.(ts|yml|sh)$/),
  );
  const named = ['inventory-sample.yml', ...sources].flatMap(
    (file) => read(file).match(/(?<![\w/])docs\/[\w/-]+\.md(?:#[\w-]+)?/g) ?? [],
  );
  expect(named.length).toBeGreaterThan(20);
  expect(named.filter((target) => !exists(target))).toEqual([]);
});

test('the index of the manual leads to every page', () => {
  const pages = filesIn('docs', /\.md$/).map((page) => path.relative('docs', page));
  // The steps have an index of their own.
  const listed = pages.filter((page) => page !== 'README.md' && !/^reference\/steps\/(?!README)/.test(page));
  expect(listed.filter((page) => !read('docs/README.md').includes(`](${page})`))).toEqual([]);
});
