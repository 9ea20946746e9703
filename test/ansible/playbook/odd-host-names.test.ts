import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { selectHosts } from '../../../src/ansible/inventory/host-selection.ts';
import { withLimitFiles } from '../../../src/ansible/inventory/limit-file.ts';
import type { LoadedFleet } from '../../../src/ansible/inventory/loaded-fleet.ts';
import { bundledPlaybook } from '../../../src/ansible/playbook/bundled.ts';
import { compilePlaybook } from '../../../src/ansible/playbook/compile.ts';
import { projectSteps } from '../../../src/k3s/all-steps/project-steps.ts';
import { defaultInTemplates } from '../../../src/k3s/inventory/variables.ts';
import { emptyFolder } from '../../cli/run-fleet.ts';
import { load } from '../inventory/files-in-memory.ts';

const names = [
  'pi 1',
  's1,s2',
  's1:s2',
  '!s1',
  '&s1',
  's*',
  '~s',
  's[0]',
  ' s1',
  'server',
  'agent',
  'all',
  'me@pi 1',
];

/** From a program, because in a file brackets mean a range. */
function fleetWith(odd: string): Promise<LoadedFleet> {
  const groups = { server: ['s1', odd, 's2'], agent: ['a1'], _meta: { hostvars: {} } };
  return load(
    { '/inv/hosts': () => JSON.stringify(groups) },
    { sources: ['/inv/hosts'], defaultOf: defaultInTemplates },
  );
}

async function hostsOfPlays(
  fleet: LoadedFleet,
  path: string,
  vars: Readonly<Record<string, unknown>>,
): Promise<readonly (readonly string[])[]> {
  const plays = await compilePlaybook(path, {
    fleet,
    scope: fleet.vars.with(vars),
    extraVars: vars,
    steps: await projectSteps(emptyFolder()),
    limit: new Set(fleet.hosts.keys()),
  });
  return plays.map(({ hosts }) => hosts.map(({ name }) => name));
}

function playbookOf(patterns: readonly string[]): string {
  const path = join(emptyFolder(), 'play.yml');
  writeFileSync(path, JSON.stringify(patterns.map((hosts) => ({ hosts, tasks: [] }))));
  return path;
}

describe.each(names)('a host named %j', (odd) => {
  test('is in the plays of its role, with all other nodes', async () => {
    const plays = await hostsOfPlays(await fleetWith(odd), bundledPlaybook('start'), {});
    expect(plays).toEqual([['s1', odd, 's2'], ['s1', odd, 's2'], ['a1']]);
  });

  test('is selected and excluded by a variable or a list', async () => {
    const path = playbookOf([
      '{{ one }}',
      '{{ list }}',
      '{{ list }}:!{{ one }}',
      '{{ nobody }}',
      '{{ nobody }}:!{{ one }}',
    ]);
    const plays = await hostsOfPlays(await fleetWith(odd), path, { one: odd, list: [odd, 'a1'], nobody: [] });
    expect(plays).toEqual([[odd], [odd, 'a1'], ['a1'], [], []]);
  });

  test('is selected by --limit, and by nothing that means no host', async () => {
    const fleet = await fleetWith(odd);
    expect(selectHosts(fleet, await withLimitFiles(odd))).toMatchObject([{ name: odd }]);
    expect(selectHosts(fleet, '!all')).toEqual([]);
  });
});

test('each line of a limit file may be the name of a host', async () => {
  const path = join(emptyFolder(), 'limit');
  writeFileSync(path, 's1,s2\na1\n');
  const hosts = selectHosts(await fleetWith('s1,s2'), await withLimitFiles(`@${path}`));
  expect(hosts.map(({ name }) => name)).toEqual(['s1,s2', 'a1']);
});
