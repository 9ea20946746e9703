import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { emptyFolder, fleet } from './run-fleet.ts';

/** Files of format 1 as fleet wrote them, without most of their unchanged tasks. They must open for good. */
const stored = join(import.meta.dirname, 'saved-plans');

/** A folder with a stored plan of one cluster, after an edit. */
function folderWith(edit: (text: string) => string = (text) => text): string {
  const cwd = emptyFolder();
  writeFileSync(join(cwd, 'lab.plan'), edit(readFileSync(join(stored, 'one-cluster.plan'), 'utf8')));
  return cwd;
}

describe('fleet show', () => {
  test('opens a plan of format 1, and prints what plan printed', () => {
    const { code, out, err } = fleet(['show', 'lab.plan', '--diff'], { cwd: folderWith() });
    expect(code).toBe(0);
    expect(err).toContain('Saved at 2026-12-20T15:52:06.846Z by fleet 0.1.0.');
    expect(out).toMatch(/restart +server-1/);
    expect(out).toContain('+ write-kubeconfig-mode: "0640"');
    expect(out).toContain('Plan: 6 to change on 3 hosts');
  });

  test('prints the events of the plan as JSON', () => {
    const { out } = fleet(['show', 'lab.plan', '--output', 'json'], { cwd: folderWith() });
    const kinds = out
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line).kind);
    expect([kinds[0], kinds.at(-1)]).toEqual(['run-started', 'run-finished']);
  });

  test('opens a plan of several clusters of format 1, with their order', () => {
    const cwd = emptyFolder();
    copyFileSync(join(stored, 'several-clusters.plan'), join(cwd, 'all.plan'));
    const { code, out } = fleet(['show', 'all.plan'], { cwd });
    expect(code).toBe(0);
    expect(out).toContain('wave 1 of 2 (lab): lab');
    expect(out).toMatch(/lab +7 to change/);
    expect(fleet(['show', 'all.plan', '--diff'], { cwd }).out).toContain('+ site=north');
  });
});

describe.each(['show', 'up'])('fleet %s refuses', (command) => {
  const refused = (cwd: string, name = 'lab.plan'): string => {
    const { code, out, err } = fleet([command, name], { cwd });
    expect({ code, out }).toEqual({ code: 64, out: '' });
    return err;
  };

  test('a plan of a later format, and names the fleet that reads it', () => {
    const cwd = folderWith((text) =>
      text.replace('"format":1,"fleet":"0.1.0"', '"format":3,"fleet":"9.8.7"'),
    );
    expect(refused(cwd)).toMatch(/PLAN_FORMAT.*saved by fleet 9\.8\.7 in format 3.*reads up to format 2/);
  });

  test('a plan that was cut off', () => {
    expect(refused(folderWith((text) => text.slice(0, 5000)))).toMatch(
      /PLAN_UNREADABLE.*damaged: it is truncated/,
    );
  });

  test('a plan with an event that is none', () => {
    const cwd = folderWith((text) => text.replace('"status":"would-change"', '"status":"perhaps"'));
    expect(refused(cwd)).toMatch(/PLAN_UNREADABLE.*damaged: event \d+ of k3s-ansible: \/status/);
  });

  test('an inventory, and says how to name one', () => {
    const cwd = emptyFolder();
    writeFileSync(join(cwd, 'inventory.yml'), 'server: {hosts: {a: }}\n');
    const err = refused(cwd, 'inventory.yml');
    expect(err).toContain('inventory.yml is not a saved plan');
    expect(err).toContain('-i');
  });

  test('a file that is not there', () => {
    expect(refused(emptyFolder(), 'agent-1')).toMatch(/FILE_UNREADABLE.*agent-1[\s\S]*--limit/);
  });
});

describe('fleet up with a saved plan', () => {
  test.each([
    ['--limit', ['--limit', 'agent']],
    ['--all', ['--all']],
    ['--tags', ['--tags', 'x']],
    ['--prune', ['--prune']],
    ['--tolerate-down', ['--tolerate-down']],
    ['--list-steps', ['--list-steps']],
  ])('refuses %s, which would change the plan', (flag, args) => {
    const { code, err } = fleet(['up', 'lab.plan', ...args], { cwd: folderWith() });
    expect(code).toBe(64);
    expect(err).toContain(`PLAN_FIXED] ${flag} `);
  });

  test('wants the values of -e again, because they are not saved, and no others', () => {
    const cwd = folderWith();
    expect(fleet(['up', 'lab.plan'], { cwd }).err).toMatch(/PLAN_VARIABLES.*-e hidden_password/);
    const other = fleet(['up', 'lab.plan', '-e', 'hidden_password=x k3s_version=v1.2.3+k3s1'], { cwd });
    expect({ code: other.code, err: other.err }).toMatchObject({
      code: 64,
      err: expect.stringContaining('PLAN_FIXED] the plan was made without -e k3s_version'),
    });
    const login = fleet(['up', 'lab.plan', '-e', 'hidden_password=x ansible_user=me'], { cwd });
    expect(login.err).not.toContain('PLAN_');
  });

  test('reads the inventory of the plan, or the one that -i names', () => {
    const cwd = folderWith();
    const up = (...args: string[]): string =>
      fleet(['up', 'lab.plan', '-e', 'hidden_password=x', ...args], { cwd }).err;
    expect(up()).toMatch(/inventory\.yml/);
    expect(up('-i', 'moved/inventory.yml')).toMatch(/moved\/inventory\.yml/);
  });
});
