import { expect, test } from 'vitest';
import {
  type ExtendedAttributes,
  extendedAttributes,
} from '../../../src/ansible/facts/extended-attributes.ts';
import { type FileStat, noFile } from '../../../src/ansible/facts/file.ts';
import { harnessOf } from '../../../src/ansible/kit/step-harness.ts';
import { copyStep } from '../../../src/ansible/steps/copy.ts';
import { fileStep } from '../../../src/ansible/steps/file.ts';

const me = { user: 'root', group: 'root', uid: 0, gid: 0, home: '/root' };
const stat: FileStat = { type: 'directory', mode: '0755', owner: 'root', group: 'root' };
const directory = { self: stat, followed: stat };
const etc = 'system_u:object_r:etc_t:s0:c1';

test.each<[Record<string, unknown>, Partial<ExtendedAttributes>, string]>([
  [{ attributes: '+i' }, { flags: 'ie' }, 'unchanged'],
  [{ attributes: '+i' }, { flags: 'e' }, 'chattr +i "$p"'],
  [{ attr: '-i' }, { flags: 'e' }, 'unchanged'],
  [{ attr: '-i' }, { flags: 'ie' }, 'chattr -i "$p"'],
  [{ attributes: 'i' }, { flags: 'ie' }, 'unchanged'],
  [{ attributes: 'i' }, { flags: 'iAe' }, 'chattr =i "$p"'],
  [{ attributes: '+i', recurse: true }, {}, 'refuse'],
  [{ setype: 'var_t' }, { contexts: undefined }, 'unchanged'],
  [{ setype: 'etc_t', selevel: 's0:c1' }, { contexts: [etc] }, 'unchanged'],
  [{ seuser: 'a_u', setype: 'etc_t' }, { contexts: [etc] }, '-u a_u -t etc_t -- "$p"'],
  [{ setype: 'etc_t', recurse: true }, { contexts: [etc, 'a:b:c:d'] }, 'chcon -h -R -t etc_t'],
])('file with %j on %j: %s', (args, extended, expected) => {
  const plan = harnessOf(fileStep).plan(
    { path: '/d', state: 'directory', ...args },
    { me, file: directory, extended },
  );
  const [action] = plan.verdict === 'change' ? plan.actions : [];
  expect(action?.kind === 'run' ? action.script.text.replaceAll("'", '') : plan.verdict).toContain(expected);
});

test('a file that is written gets its attributes afterwards', () => {
  const observed = { me, file: noFile, content: {}, parent: directory, extended: { contexts: [] } };
  const plan = harnessOf(copyStep).plan({ dest: '/f', content: 'x', setype: 'etc_t', attr: '+A' }, observed);
  expect(plan.verdict === 'change' && plan.actions.at(-1)).toMatchObject({
    what: 'set the SELinux context and the attributes +A of /f',
  });
});

test('reads the output of lsattr and stat', () => {
  const { parse } = extendedAttributes({ path: '/a b', follow: true, recurse: false });
  const stdout = `flags ----i---------e------- /a b\nselinux enabled\ncontext ${etc}\n`;
  expect(parse({ stdout, stderr: '', code: 0 })).toEqual({ flags: 'ie', contexts: [etc] });
  expect(parse({ stdout: '', stderr: '', code: 0 })).toEqual({ flags: undefined, contexts: undefined });
});
