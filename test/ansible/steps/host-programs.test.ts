import { describe, expect, test } from 'vitest';
import { noFile, sha256Of } from '../../../src/ansible/facts/file.ts';
import { harnessOf } from '../../../src/ansible/kit/step-harness.ts';
import { alternativesStep } from '../../../src/ansible/steps/alternatives.ts';
import { debconfStep } from '../../../src/ansible/steps/debconf.ts';
import { dpkgSelectionsStep } from '../../../src/ansible/steps/dpkg-selections.ts';
import { localeGenStep } from '../../../src/ansible/steps/locale-gen.ts';
import { pipStep } from '../../../src/ansible/steps/pip.ts';
import { isSatisfied, joinedRequirements } from '../../../src/ansible/steps/pip-requirements.ts';
import { actionsOf, scriptsOf, writtenBy } from './planned.ts';

const me = { user: 'root', group: 'root', uid: 0, home: '/root' };
const stat = { type: 'file', mode: '0644', owner: 'root', group: 'root' } as const;
const file = { self: stat, followed: stat };

describe('pip', () => {
  const step = harnessOf(pipStep);
  const installed = new Map([['demo-py', '1.4.2']]);
  const planOf = (args: object, more: object = {}) => step.plan(args, { installed, me, ...more });

  test.each([
    ['Demo_Py', true],
    ['other', false],
    ['demo-py == 1.4.2.0', true],
    ['demo-py[extra]>=1.4,<1.10', true],
    ['demo-py>1.4.2', false],
    ['demo-py<=1.4.2', true],
    ['demo-py!=1.4.2', false],
    ['demo-py==1.4.*', true],
    ['demo-py!=1.*', false],
    ['demo-py~=1.3', true],
    ['demo-py~=1.3.0', false],
    ['demo-py==nonsense', false],
    ['demo-py @ https://a.invalid/a.whl', false],
  ])('%s is satisfied: %s', (requirement, expected) => {
    expect(isSatisfied(requirement, installed)).toBe(expected);
  });

  test('commas separate packages, versions and extras', () => {
    expect(joinedRequirements(['a>1', '<2', 'b[c', 'd]', 'e,f!=1,!=2'])).toEqual([
      'a>1,<2',
      'b[c,d]',
      'e',
      'f!=1,!=2',
    ]);
  });

  test.each([
    [{ name: 'demo-py' }, false, '"$@" install demo-py'],
    [{ name: 'demo-py', version: '2' }, true, 'install demo-py==2'],
    [
      { name: 'demo-py', version: '>=1', extra_args: "--user -f 'a b'" },
      false,
      "install --user -f 'a b' 'demo-py>=1'",
    ],
    [{ name: 'demo-py', extra_args: '--upgrade' }, true, 'install --upgrade demo-py'],
    [{ name: 'demo-py', state: 'absent' }, true, 'uninstall -y demo-py'],
    [{ name: 'other', state: 'absent', executable: 'pip3.9' }, false, 'command -v pip3.9'],
    [{ name: './src', editable: true, chdir: '/srv' }, true, 'install -e ./src'],
    [{ requirements: '/r.txt', break_system_packages: true }, true, 'PIP_BREAK_SYSTEM_PACKAGES=1'],
  ])('%j is expected to change: %s', (args, changes, script) => {
    const plan = planOf(args);
    expect(plan).toMatchObject({ verdict: 'change', changesNothing: changes ? undefined : true });
    expect(scriptsOf(plan)).toContain(script);
  });

  test.each([
    [{ virtualenv: 'v', chdir: '/srv' }, 'virtualenv  "-p$python" /srv/v'],
    [
      { virtualenv: '/v', virtualenv_command: 'python3 -m venv', virtualenv_site_packages: true },
      'python3 -m venv --system-site-packages  /v',
    ],
  ])('creates %j', (args, script) => {
    expect(scriptsOf(planOf({ name: 'demo-py', ...args }, { activateScript: noFile }))).toContain(script);
    expect(actionsOf(planOf({ name: 'demo-py', ...args }, { activateScript: file }))).toEqual([
      'pip install demo-py',
    ]);
  });

  test('uses ansible_python_interpreter', () => {
    const host = { vars: { ansible_python_interpreter: '/opt/py/bin/python' } };
    expect(scriptsOf(step.plan({ name: 'a' }, { installed, me }, host))).toContain('/opt/py/bin/python');
  });

  test('a plan does not show the password in a URL', () => {
    const plan = planOf({ name: 'git+https://ann:hunter22@a.invalid/a' });
    expect([plan.because, ...actionsOf(plan)].join()).not.toContain('hunter22');
  });

  test.each([
    {},
    { name: 'a', requirements: '/r.txt' },
    { name: 'a,b', version: '1' },
    { name: 'a>1', version: '2' },
    { name: 'a', version: '1', state: 'latest' },
    { name: 'a', virtualenv: '/v', executable: 'pip' },
    { name: 'a', extra_args: '"' },
  ])('refuses %j', (args) => expect(planOf(args).verdict).toBe('refuse'));
});

describe('alternatives', () => {
  const step = harnessOf(alternativesStep);
  const outputs = {
    unknown: '',
    debian: `editor - auto mode
  link best version is /bin/a
  link currently points to /bin/a
  link editor is /usr/bin/editor
  slave editor.1 is /man/editor.1
/bin/a - priority 40
  slave editor.1: /man/a.1
/bin/b - priority -100
`,
    rhel: `editor - status is manual.
 link currently points to /bin/a
/bin/a - family one priority 40
 follower editor.1: (null)
/bin/b - family two priority 10
Current \`best' version is /bin/a.
`,
  };
  const planOf = (system: keyof typeof outputs, args: object, program: object = file) => {
    const group = step.questions({ name: 'editor' }).group?.parse({ stdout: `=\n${outputs[system]}` });
    return step.plan({ name: 'editor', ...args }, { group, program });
  };
  const follower = { name: 'editor.1', path: '/man/a.1', link: '/man/editor.1' };

  test.each<[keyof typeof outputs, object, readonly string[]]>([
    ['debian', { path: '/bin/a', subcommands: [follower] }, []],
    ['debian', { path: '/bin/b' }, ['--set editor /bin/b']],
    ['debian', { path: '/bin/c', state: 'present' }, ['--install /usr/bin/editor editor /bin/c 50']],
    ['debian', { path: '/bin/a', slaves: [] }, ['--install /usr/bin/editor editor /bin/a 40']],
    [
      'debian',
      { path: '/bin/a', priority: -200 },
      [
        '--install /usr/bin/editor editor /bin/a -200 --slave /man/editor.1 editor.1 /man/a.1',
        '--set editor /bin/a',
      ],
    ],
    ['debian', { path: '/bin/b', state: 'absent' }, ['--remove editor /bin/b']],
    ['debian', { path: '/bin/b', state: 'auto' }, []],
    ['rhel', { path: '/bin/b', state: 'auto' }, ['--auto editor']],
    ['rhel', { family: 'one' }, []],
    ['rhel', { family: 'two' }, ['--set editor two']],
    ['unknown', { path: '/bin/a', state: 'absent' }, []],
  ])('%s: %j', (system, args, commands) => {
    const plan = planOf(system, args);
    expect(plan.verdict).not.toBe('refuse');
    expect(actionsOf(plan)).toEqual(commands.map((words) => `update-alternatives ${words}`));
  });

  test('refuses a missing program and an unknown link', () => {
    expect(planOf('debian', { path: '/bin/c' }, noFile).because).toBe('/bin/c does not exist');
    expect(planOf('unknown', { path: '/bin/c' }).because).toBe('the link of editor is not known');
  });
});

describe('locale_gen', () => {
  const step = harnessOf(localeGenStep);
  const text = '#  de_DE.UTF-8 UTF-8\n#de_DE.UTF-8 UTF-8  \n# de_DE ISO-8859-1\nen_US.UTF-8 UTF-8\n';
  const supported = ['de_DE.UTF-8 UTF-8', 'en_US.UTF-8 UTF-8', 'sr_RS@latin UTF-8'];
  const stdout = `generated C.utf8\ngenerated en_US.utf8\n${supported.map((line) => `supported ${line}\n`).join('')}`;
  const locales = step.questions({ name: 'a' }).locales?.parse({ stdout });
  const observed = { file, content: { text, sha256: sha256Of(text) }, parent: file, me, locales };

  test.each([
    [{ name: 'en_US.UTF-8,C.UTF-8,en_US.utf8' }, undefined],
    [{ name: 'de_DE.UTF-8' }, text.replace('\n#de', '\nde')],
    [{ name: 'sr_RS@latin' }, `${text}sr_RS@latin UTF-8\n`],
    [
      { name: 'en_US.UTF-8,de_DE.UTF-8', state: 'absent' },
      text.replace('\n#de', '\n# de').replace('en_', '# en_'),
    ],
    [{ name: 'C.UTF-8', state: 'absent' }, undefined],
  ])('%j', (args, written) => {
    expect(writtenBy(step.plan(args, observed))['/etc/locale.gen']).toBe(written);
    step.settles(args, observed);
  });

  test('refuses an unknown locale, and a host without the package', () => {
    expect(step.plan({ name: 'xx' }, observed).because).toBe('the host does not support xx');
    expect(step.plan({ name: 'xx' }, { ...observed, file: noFile }).because).toBe(
      '/etc/locale.gen does not exist',
    );
  });
});

describe('debconf', () => {
  const step = harnessOf(debconfStep);
  const stdout = '=\n* a/flag: true\n  a/list: y, x\n* a/word: (password omitted)\n';
  const settings = step.questions({ name: 'a' }).settings?.parse({ stdout });
  const observed = { settings, passwordDigest: sha256Of('0 hunter22\n') };

  test.each([
    [{ question: 'a/flag', vtype: 'boolean', value: 'True' }, ''],
    [{ question: 'a/flag', vtype: 'boolean', value: false }, 'a a/flag boolean false'],
    [{ question: 'a/list', vtype: 'multiselect', value: ['x', 'y'] }, ''],
    [{ question: 'a/new', vtype: 'string', value: 5 }, 'a a/new string 5'],
    [{ question: 'a/word', vtype: 'password', value: 'hunter22' }, ''],
    [{ question: 'a/word', vtype: 'password', value: 'hunter23' }, 'a a/word password hunter23'],
  ])('%j', (args, line) => {
    const plan = step.plan({ name: 'a', ...args }, observed);
    expect(/'(a a\/.*)'/.exec(scriptsOf(plan))?.[1] ?? '').toBe(line);
    if (plan.verdict === 'change')
      expect(JSON.stringify([plan.diff, plan.result?.([])])).not.toContain('hunter');
    step.settles({ name: 'a', ...args }, observed);
  });
});

test.each([
  ['install', 'change'],
  ['hold', 'unchanged'],
  [undefined, 'refuse'],
])('dpkg_selections holds a package whose selection is %s', (before, verdict) => {
  const plan = harnessOf(dpkgSelectionsStep).plan({ name: 'a', selection: 'hold' }, { before });
  expect(plan.verdict).toBe(verdict);
});
