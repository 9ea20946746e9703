import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { emptyFolder, fleet } from '../cli/run-fleet.ts';
import { gitIn } from '../gitops/since/repository.ts';

/** Nothing listens on the port of its server. */
const inventory = `server:
  hosts:
    one: {ansible_host: 127.0.0.1, ansible_port: 1}
  vars: {k3s_version: v1.33.4+k3s1, artifact_url: 'https://releases.invalid', k3s_install_url: 'https://releases.invalid'}
`;

function repository(files: Readonly<Record<string, string>> = {}): string {
  const cwd = emptyFolder();
  gitIn(cwd, 'init');
  writeFileSync(join(cwd, 'inventory.yml'), inventory);
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(join(cwd, '.fleet'), { recursive: true });
    writeFileSync(join(cwd, '.fleet', name), text);
  }
  return cwd;
}

test.each<[string, string[], Record<string, string>, RegExp]>([
  ['a journal', ['up', '--yes'], {}, /journal\/.*\.jsonl/],
  ['a drift report', ['drift'], {}, /drift\/.*\.json/],
  ['a token from an earlier version', ['plan'], { 'lab.token': 'a' }, /lab\.token/],
  ['an empty .gitignore', ['plan'], { 'lab.token': 'a', '.gitignore': '' }, /lab\.token/],
])('git ignores .fleet with %s', (_what, args, files, file) => {
  const cwd = repository(files);
  fleet([...args, '-i', 'inventory.yml'], { cwd });
  expect(gitIn(cwd, 'ls-files', '--others', '--ignored', '--exclude-standard')).toMatch(file);
  expect(gitIn(cwd, 'status', '--porcelain')).toBe('?? inventory.yml\n');
});

test("the user's .gitignore in .fleet stays", () => {
  const cwd = repository({ '.gitignore': '*.token\n' });
  fleet(['drift', '-i', 'inventory.yml'], { cwd });
  expect(readFileSync(join(cwd, '.fleet', '.gitignore'), 'utf8')).toBe('*.token\n');
});
