import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { emptyFolder, fleet } from './run-fleet.ts';

test('the plan of a playbook shows values and local files, and hides what its tasks hide', () => {
  const cwd = emptyFolder();
  const copy = (name: string, content: string, more = ''): string =>
    `    - {name: ${name}, copy: {dest: ${cwd}/${name}, mode: '0644', content: "${content}\\n"}${more}}`;
  const tasks = [
    copy('open', 'port=80\\npassword=hunter2-one'),
    copy('quiet', 'hunter2-two', ', no_log: true'),
    copy('plain', 'hunter2-three', ', diff: false'),
    `    - fetch: {src: ${cwd}/book.yml, dest: ${cwd}/fetched, flat: true}`,
  ];
  writeFileSync(
    join(cwd, 'book.yml'),
    `- hosts: all\n  gather_facts: false\n  tasks:\n${tasks.join('\n')}\n`,
  );
  const { out } = fleet(
    ['play', 'book.yml', '--check', '-i', 'a,', '-c', 'local', '-e', 'ansible_become=false'],
    { cwd },
  );
  expect(out).toContain('\n  + port=80\n  + password=[secret]\n');
  expect(out).not.toContain('hunter2');
  expect(out).toContain(`Write on the control node: ${cwd}/fetched; a journal in .fleet/journal.`);
});
