import { expect, it } from 'vitest';
import { applied, here, play } from '../../engine/run-here.ts';

it('does not render a template in the output of a host', async () => {
  const playbook = play(`
- {shell: "echo '{''{ 6 * 7 }}'", register: output}
- assert: {that: "'7' in '{{ output.stdout }}'"}`);
  expect((await applied(await here(), playbook)).tasks.at(-1)).toMatch(/assert.* unchanged$/);
});
