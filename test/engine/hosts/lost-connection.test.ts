import { describe, expect, it } from 'vitest';
import { applied, here, onHost, play } from '../run-here.ts';

describe('a connection that is lost in the middle of a trip', () => {
  const files = ['one', 'two', 'three'];
  const copies = files
    .map((name) => `- copy: {dest: "{{ playbook_dir }}/${name}", content: "${name}-text"}`)
    .join('\n');

  it.each(files)('before the file %s: every change is made and reported once', async (name) => {
    const where = await here();
    const { result, tasks } = await applied(where, play(copies), { lostBefore: `${name}-text` });
    expect(onHost(where, `cd ${where.folder} && cat one two three`)).toBe('one-texttwo-textthree-text');
    expect(tasks).toEqual(files.map(() => 'a copy changed'));
    expect(result).toMatchObject({ status: 'changed', changed: 3 });
  });
});
