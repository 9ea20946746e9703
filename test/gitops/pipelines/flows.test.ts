import { readFile, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { variant } from '../../fleet/variants.ts';
import { newKey, PipelineLab } from './lab.ts';
import { git } from './repository.ts';

/** The shell commands of the pipelines, with a real git repository and a stand-in for fleet that writes down what it is asked. */
const fleetStandIn = `#!/bin/sh
command=$1
echo "$*" | sed "s|$HOME|~|; s|--private-key [^ ]*|KEY|" >> "$FLEET_LOG"
case $1 in
  plan)
    while [ "$1" != --out ]; do shift; done
    cat clusters/*.yml > "$2"
    printf '<!-- fleet plan -->\\n%s\\n' "$(cat clusters/*.yml)" ;;
  up) cat "$2" >> "$FLEET_LOG" ;;
  drift)
    [ ! -f drift.json ] || sed 's/^/last: /' drift.json >> "$FLEET_LOG"
    echo "report $CODE_drift" > drift.json ;;
esac
eval "exit \\\${CODE_$command:-0}"
`;

let lab: PipelineLab;

afterEach(() => lab[Symbol.asyncDispose]());

async function start(platform: 'github' | 'gitlab' | 'gitea'): Promise<void> {
  lab = await PipelineLab.start(platform, {
    files: { 'clusters/a.yml': 'version: 1\n', known_hosts: '' },
    programs: { fleet: fleetStandIn, npm: '#!/bin/sh\n', 'apt-get': '#!/bin/sh\n' },
  });
  lab.runner.env.FLEET_LOG = path.join(lab.folder, 'log');
  endsWith('plan', 2);
}

/** How a command of the stand-in ends from now on. */
function endsWith(command: string, code: number): void {
  lab.runner.env[`CODE_${command}`] = String(code);
}

/** What fleet was asked since the last time. */
async function asked(): Promise<readonly string[]> {
  const file = path.join(lab.folder, 'log');
  const lines = (await readFile(file, 'utf8').catch(() => '')).split('\n').filter((line) => line !== '');
  await rm(file, { force: true });
  return lines;
}

const change = (version: number) =>
  lab.repository.commit('change', { 'clusters/a.yml': `version: ${version}\n` });
const commentText = () => lab.host.comments[0]?.body ?? '';

describe.each(['github', 'gitlab', 'gitea'] as const)('on %s', (platform) => {
  beforeEach(() => start(platform));
  const further = platform === 'github' ? {} : variant;

  test('the plan of the approved commit is shown once, and runs after the merge', async () => {
    const first = await change(2);
    expect(await lab.ask(`fleet plan ${first}`)).toMatchObject({ outcome: 'success' });
    const main = await git(lab.repository.clone, 'rev-parse', 'main');
    expect(await asked()).toEqual([
      `plan --all --since ${main} --skip-tags kubeconfig KEY --out plan.json --output markdown`,
    ]);
    const second = await change(3);
    await lab.ask(`fleet plan ${second}`);
    expect(lab.host.comments).toMatchObject([{ author: 'bot', body: expect.stringContaining('version: 3') }]);
    expect(commentText()).toContain(`Planned: ${second}. The merge runs this plan.`);
    await asked();
    expect(await lab.merge('change', 'squash')).toMatchObject({ outcome: 'success' });
    expect(await asked()).toEqual(['up plan.json --refuse-older-commit KEY', 'version: 3']);
  });

  test(
    'what was pushed after the approval does not run, until a maintainer approves its plan',
    further,
    async () => {
      await lab.ask(`fleet plan ${await change(2)}`);
      await change(666);
      await asked();
      const before = await git(lab.repository.clone, 'rev-parse', 'main');
      expect(await lab.merge('change')).toMatchObject({ outcome: 'failure' });
      expect(await asked()).toEqual([
        `plan --all --since ${before} --skip-tags kubeconfig KEY --out plan.json --output markdown`,
      ]);
      const [, command = ''] = /`(fleet up .*?)`/.exec(commentText()) ?? [];
      endsWith('up', 4);
      expect(await lab.ask(command)).toMatchObject({ outcome: 'failure' });
      // Nobody knows any more since when to look: all clusters are planned.
      const again = 'plan --all --skip-tags kubeconfig KEY --out plan.json --output markdown';
      expect(await asked()).toEqual(['up plan.json --refuse-older-commit KEY', 'version: 666', again]);
      endsWith('up', 0);
      expect(await lab.ask(command)).toMatchObject({ outcome: 'success' });
      expect(await asked()).toEqual(['up plan.json --refuse-older-commit KEY', 'version: 666']);
    },
  );

  test('its own comment is found among hundreds, and nobody else’s is changed', further, async () => {
    const others = Array.from(
      { length: 150 },
      (_, n) => lab.host.write('mallory', `<!-- fleet plan -->\n${n}`).body,
    );
    const own = lab.host.write('bot', '<!-- fleet plan -->\nold');
    await lab.ask(`fleet plan ${await change(2)}`);
    expect(own.body).toContain('version: 2');
    expect(lab.host.comments.map(({ body }) => body)).toEqual([...others, own.body]);
  });

  test(
    'drift is compared with the report of the last night, and known drift is no failure',
    further,
    async () => {
      endsWith('drift', 2);
      expect(await lab.night()).toMatchObject({ outcome: 'failure' });
      endsWith('drift', 5);
      expect(await lab.night()).toMatchObject({ outcome: 'success' });
      const command = 'drift --all --report drift.json --output line KEY';
      expect(await asked()).toEqual([command, command, 'last: report 2']);
    },
  );
});

test.each(['github', 'gitea'] as const)('on %s only maintainers give the keys', async (platform) => {
  await start(platform);
  const result = await lab.ask(`fleet plan ${await change(2)}`, 'mallory');
  expect(result?.outcome).toBe(platform === 'github' ? 'failure' : undefined);
  expect([await asked(), lab.host.comments]).toEqual([[], []]);
});

describe.each(['github', 'gitlab'] as const)('on %s a run without a pull request', (platform) => {
  test.each([
    ['there is no previous commit', '0'.repeat(40)],
    ['a forced push has removed the previous commit', 'c'.repeat(40)],
  ])('plans all clusters and shows the plan in its log if %s', async (_, before) => {
    await start(platform);
    const result = await lab.pushed(before);
    expect(await asked()).toEqual([
      'plan --all --skip-tags kubeconfig KEY --out plan.json --output markdown',
    ]);
    expect(result).toMatchObject({ outcome: 'failure', log: expect.stringContaining('with `fleet up ') });
    expect(lab.host.comments).toEqual([]);
  });
});

describe('everywhere', () => {
  beforeEach(() => start('github'));

  test.each([
    ['of a fork', 'refs/pull/7/head', 'No branch of this repository has the commit'],
    ['with conflicts', 'refs/heads/conflict', 'has conflicts with the default branch'],
  ])('a commit %s is not planned', async (_, ref, why) => {
    const commit = await change(2);
    await lab.repository.commit('main', { 'clusters/a.yml': 'version: 3\n' });
    await git(lab.repository.clone, 'push', '--quiet', 'origin', `${commit}:${ref}`, ':refs/heads/change');
    expect(await lab.ask(`fleet plan ${commit}`)).toMatchObject({ outcome: 'failure' });
    expect([await asked(), lab.host.comments.length]).toEqual([[], 1]);
    expect(commentText()).toContain(why);
  });

  test.each(['fleet plan 1a2b3c4', 'fleet up main', 'fleet plan $(id)'])(
    '%j gets an explanation',
    async (text) => {
      expect(await lab.ask(text)).toMatchObject({ outcome: 'failure' });
      expect([await asked(), commentText()]).toEqual([[], expect.stringContaining('all 40 characters')]);
    },
  );

  test('a secret that is missing is named', async () => {
    const { secrets } = lab.runner;
    Object.assign(secrets, { FLEET_SSH_KEY: '' });
    const result = await lab.ask(`fleet plan ${await change(2)}`);
    expect(result).toMatchObject({
      outcome: 'failure',
      log: expect.stringContaining('FLEET_SSH_KEY is missing'),
    });
  });

  test('a stale plan is made anew', async () => {
    await lab.ask(`fleet plan ${await change(2)}`);
    endsWith('up', 4);
    expect(await lab.merge('change')).toMatchObject({ outcome: 'failure' });
    expect(lab.host.comments).toHaveLength(1);
    expect(commentText()).toContain('Nothing was changed, because the approved plan is stale');
  });

  test('a plan that another key has signed does not run', async () => {
    const commit = await change(2);
    const { clone } = lab.repository;
    await writeFile(path.join(lab.folder, 'forged.json'), 'version: 666\n');
    const blob = await git(clone, 'hash-object', '-w', path.join(lab.folder, 'forged.json'));
    const key = path.join(lab.folder, 'other');
    await newKey(key);
    const signing = ['-c', 'gpg.format=ssh', '-c', `user.signingKey=${key}`];
    await git(clone, ...signing, 'tag', '--sign', '--message=x', `plan-${commit}`, blob);
    await git(clone, 'push', '--quiet', 'origin', `refs/tags/plan-${commit}:refs/fleet/plan-${commit}`);
    await lab.merge('change');
    expect(await asked()).toEqual([expect.stringMatching(/^plan /)]);
    expect(commentText()).toContain('no plan of this change was approved');
  });

  test('the plan of one commit does not run for another', async () => {
    const harmless = await lab.repository.commit('harmless', { 'clusters/b.yml': 'version: 1\n' });
    await lab.ask(`fleet plan ${harmless}`);
    const { bare } = lab.repository;
    const tag = await git(bare, 'rev-parse', `refs/fleet/plan-${harmless}`);
    await git(bare, 'update-ref', `refs/fleet/plan-${await change(2)}`, tag);
    await asked();
    await lab.merge('change');
    expect(await asked()).toEqual([expect.stringMatching(/^plan /)]);
  });

  test('a merge that concerns no cluster says nothing', async () => {
    endsWith('plan', 0);
    await lab.repository.commit('words', { 'README.md': 'Hello\n' });
    expect(await lab.merge('words')).toMatchObject({ outcome: 'success' });
    expect(lab.host.comments).toEqual([]);
  });

  test('a plan that fails is shown, and not kept', async () => {
    endsWith('plan', 1);
    expect(await lab.ask(`fleet plan ${await change(2)}`)).toMatchObject({ outcome: 'failure' });
    expect(lab.host.comments).toHaveLength(1);
    expect(await git(lab.repository.bare, 'for-each-ref', 'refs/fleet')).toBe('');
  });
});
